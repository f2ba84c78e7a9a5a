import { type Import, importsIn, type SourceFile } from './sources.js';

const under = (folder: string, names: string): string[] =>
  names
    .trim()
    .split(/\s+/)
    .map((name) => `${folder}/${name}`);

/** The rooms, and the files that lie between them, from the inner to the outer: each may import only those before it. */
export const ROOMS: readonly string[] = [
  ...under('storage', 'buffer-latin1.d.ts values/ engine/ folder/ records/ indexes/'),
  ...under(
    'cluster',
    `environment.ts long-work.ts ring/ rpc/ settings.ts node-part.ts
     membership/ versions/ replication/ healing/ consensus/ paxos/ facts/ keyspace/ change-feed/ pubsub/
     rebalance/ handover/ eviction/ snapshot/ turn.ts blocking/ node/ transport/`,
  ),
  ...under(
    'server',
    `version.ts start-node.ts connections/resp/ formats/ cli/plan/ page/ settings/config/ connections/tls/
     execution/table/ streams/ transfer/rdb/ settings/acl/ connections/client/ execution/hot-keys/
     execution/policies/ messaging/pubsub/ messaging/tracking/ scripts/ monitoring/observe/ execution/sharding/
     execution/call/ monitoring/info/ messaging/notifications/ transfer/migration/ commands/ execution/node/
     execution/exec/ transfer/backup/ connections/net/ connections/sentinel/ cli/operator/ transfer/import/
     transfer/follow/ monitoring/http/ cli/docs/ process/
     frontend.ts assembly.ts ringkv.ts run-server.ts child-node.ts main.ts`,
  ),
];

/** Imports that pass by a room's face, since a face loads all that it shows. So does `await import`, which is there to load little. */
const PAST_THE_FACE: readonly (readonly [from: RegExp, to: RegExp])[] = [
  // Browsers fetch each file that the page imports, the ring's too, and cannot run what needs Node.js.
  [/^server\/(page|cli\/plan)\//, /./],
  [/^cluster\/ring\/[^/]*$/, /^storage\/values\/(slots|writers)\.ts$/],
  // Probes run `ringkv health` every few seconds: it loads no server.
  [/^server\/main\.ts$/, /^server\/process\//],
  // Every other command reads the table of settings, and most of them start no node.
  [/^server\/(settings\/config\/|process\/cluster-launcher\.ts$)/, /^cluster\/(ring|transport)\/[^/]*$/],
  // The pulse thread loads only what a connection needs.
  [/^cluster\/transport\//, /^cluster\/rpc\/frame-writer\.ts$/],
  [/^cluster\/(transport\/|rpc\/frame-writer)/, /^storage\/values\/spare-buffers\.ts$/],
  // Only who opens the disk loads the code for RocksDB and files.
  [/^(server\/process|storage\/folder)\//, /^storage\/engine\//],
];

/** undefined: outside of the program's three folders, or not in `ROOMS`. */
export function roomOf(path: string): string | undefined {
  return ROOMS.find((room) => path.startsWith(room));
}

export const faceOf = (room: string): string => `${room}index.ts`;

/** The face that the import has to go through; undefined: it may name the file itself. */
export function faceFor(path: string, { target, isLazy }: Import): string | undefined {
  const [own, room] = [roomOf(path), roomOf(target)];
  if (own === undefined || room === undefined || room === own || !room.endsWith('/') || isLazy)
    return undefined;
  return PAST_THE_FACE.some(([from, to]) => from.test(path) && to.test(target)) ? undefined : faceOf(room);
}

export function importsBackUp(file: SourceFile): string[] {
  const { path } = file;
  if (!/^(server|cluster|storage)\//.test(path)) return [];
  const own = roomOf(path);
  if (own === undefined) return [`${path}: has no place in ROOMS (compat-tests/tidy/rooms.ts)`];
  return importsIn(file)
    .filter(({ target }) => ROOMS.indexOf(roomOf(target) ?? '') > ROOMS.indexOf(own))
    .map(({ target }) => `${path}: imports back up, ${target} comes after ${own} in ROOMS`);
}

/** What the faces show: by each face's path, the file behind each name. */
export class Faces {
  private readonly shown = new Map<string, ReadonlyMap<string, string>>();

  constructor(private readonly program: readonly SourceFile[]) {
    for (const file of program) {
      if (file.path !== faceOf(roomOf(file.path) ?? '')) continue;
      const pairs = importsIn(file).flatMap(({ target, names }) =>
        names.map((name) => [name, target] as const),
      );
      this.shown.set(file.path, new Map(pairs));
    }
  }

  /** The files and packages that a file knows, be it through a face. */
  knownTo(file: SourceFile): string[] {
    return importsIn(file).flatMap(({ target, names }) => {
      const face = this.shown.get(target);
      return face === undefined ? [target] : names.map((name) => face.get(name) ?? target);
    });
  }

  breaches(): string[] {
    return [...this.program.flatMap((file) => this.passedBy(file)), ...this.shownInVain()];
  }

  private passedBy(file: SourceFile): string[] {
    return importsIn(file).flatMap((one) => {
      const face = faceFor(file.path, one);
      if (face === undefined || face === one.target) return [];
      return `${file.path}: reaches for ${one.target}, past ${face}`;
    });
  }

  private shownInVain(): string[] {
    const used = new Set(
      this.program
        .flatMap(importsIn)
        .flatMap(({ target, names }) => names.map((name) => `${target} ${name}`)),
    );
    return [...this.shown].flatMap(([face, names]) =>
      [...names.keys()]
        .filter((name) => !used.has(`${face} ${name}`))
        .map((name) => `${face}: no other room uses ${name}`),
    );
  }
}
