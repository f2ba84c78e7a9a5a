import { dirname } from 'node:path';
import { Faces, importsBackUp } from './components.js';
import { namedTypes } from './data-types.js';
import { importsIn, isProgram, type SourceFile } from './sources.js';

/**
 * Matches the simulator's command-line programs, which start runs and print results. They run outside the
 * simulated world.
 */
const SIMULATOR_PROGRAM = /^compat-tests\/sim\/main\.ts$|^compat-tests\/sim\/cli\//;

/** The protocol's components. Their code is driven only by the messages and time that are passed in. */
const PROTOCOL =
  'cluster/(change-feed|consensus|handover|healing|keyspace|membership|paxos|rebalance|replication|ring|rpc|versions)/';

/**
 * Import restrictions in addition to the order of `COMPONENTS`: the packages and files that each component
 * can import. The first matching entry applies.
 */
const MAY_IMPORT: readonly (readonly [component: RegExp, allowed: RegExp])[] = [
  // Code for values must not depend on the disk.
  [/^storage\/values\/bytes\/native-crc\.ts$/, /^(@node-rs\/crc32|node:module)$/],
  [/^storage\/values\//, /^(storage\/values\/|murmurhash$|node:(zlib|buffer)$)/],
  [
    /^storage\//,
    /^(storage\/|rocksdb$|detect-libc$|murmurhash$|node:(fs|fs\/promises|path|zlib|buffer|module|os|url|worker_threads)$)/,
  ],
  // A socket's descriptor is written like a file's.
  [/^cluster\/transport\/direct-socket\.ts$/, /^node:(net|fs)$/],
  [
    /^cluster\/transport\//,
    /^(cluster\/(transport\/|rpc\/(transport|frame-writer|gathered-links)\.ts$|environment\.ts$)|storage\/values\/spare-buffers\.ts$|node:(net|dns|tls|crypto|buffer|events|worker_threads)$)/,
  ],
  [SIMULATOR_PROGRAM, /^(compat-tests\/sim\/|cluster\/|node:(child_process|os|url)$|commander$)/],
  // Simulated nodes run the server's own sessions and commands.
  [
    /^compat-tests\/sim\/(commands\/|mutants\/(command|unsharded|load)-)/,
    /^(compat-tests\/sim\/|cluster\/|server\/|node:events$|redis-parser$)/,
  ],
  [
    /^compat-tests\/sim\/(large-values|queries|search|series|short-reads|transactions)\//,
    /^(compat-tests\/sim|cluster|server|storage)\//,
  ],
  // Simulated clients use the server's own stream commands.
  [
    /^compat-tests\/sim\/clients\/stream-commands\.ts$/,
    /^(compat-tests\/sim\/|cluster\/|storage\/|server\/(commands\/streams\/streams|command-table\/collection-view|call\/server-call|protocol\/resp\/reply)\.ts$)/,
  ],
  [/^compat-tests\/sim\//, /^(compat-tests\/sim\/|cluster\/|storage\/|murmurhash$|node:buffer$)/],
  [/^cluster\//, /^(cluster\/|storage\/|murmurhash$|node:buffer$)/],
  [/^server\/values\/json\/pattern\.ts$/, /^(server\/|re2js$|node:module$)/],
  [/^server\/search\/query\/languages\.ts$/, /^(server\/|porter2$|node:module$)/],
  [/^server\/protocol\/resp\//, /^(server\/protocol\/|node:buffer$)/],
  // Replies from a connection are parsed in one place.
  [/^server\/protocol\/link\//, /^(server\/protocol\/|node:stream$|redis-parser$)/],
  [
    /^server\/(commands|types)\//,
    new RegExp(`^(server/|${PROTOCOL}|storage/values/|node:(crypto|buffer|module|zlib)$|@node-rs/xxhash$)`),
  ],
  // This command parses dumps, so it needs the RDB code.
  [
    /^server\/tools\/operator\/restore-commands\.ts$/,
    /^(server\/(tools\/operator|protocol\/(formats|link)|rdb|types)\/|node:buffer$)/,
  ],
  // The backup command verifies the RDB file and stores it.
  [
    /^server\/tools\/operator\/backup\.ts$/,
    /^(server\/(tools\/operator|protocol\/(formats|link)|rdb)\/|storage\/folder\/|node:)/,
  ],
  // The export needs the names of the value types.
  [
    /^server\/tools\/operator\/export-source\.ts$/,
    /^(server\/(tools\/operator|protocol\/(formats|link))\/|storage\/values\/version-type\.ts$|node:)/,
  ],
  // `ringkv config` needs to know which settings are shared or secret.
  [/^server\/tools\/operator\/config\.ts$/, /^server\/(tools\/operator|protocol\/link|settings\/config)\//],
  // The status page shows what `ringkv status` does, so they share the types.
  [/^server\/tools\/operator\/ring-view\.ts$/, /^server\/(protocol\/link\/|tools\/page\/cluster-view\.ts$)/],
  // Operator commands are only clients of a running node.
  [
    /^server\/tools\/operator\//,
    /^(server\/(tools\/operator|protocol\/(formats|link))\/|cluster\/transport\/host-names\.ts$|node:|commander$)/,
  ],
  [
    /^server\/tools\/plan\//,
    /^(server\/tools\/plan\/|server\/protocol\/formats\/units\.ts$|cluster\/ring\/ring-state\.ts$|commander$)/,
  ],
  // The page runs in browsers, so it cannot import code that needs Node.js.
  [
    /^server\/tools\/page\//,
    /^(server\/tools\/page\/|server\/protocol\/formats\/units\.ts$|server\/tools\/plan\/|cluster\/ring\/(ring[\w-]*|shard-table|slot)\.ts$|preact$)/,
  ],
  [/^server\/tools\/http\//, /^(server\/|cluster\/|node:|hono(\/|$)|@hono\/node-server$|prom-client$)/],
  [/^server\/scripts\/lua\/build-binary\.ts$/, /^(server\/scripts\/lua\/|node:|binaryen$)/],
  [/^server\/tools\/history\/typed-time\.ts$/, /^(server\/tools\/history\/|chrono-node\/en$)/],
  [/^server\/bundle\/(build|young-closures)\.ts$/, /^(server\/bundle\/|node:|rolldown(\/utils)?$)/],
  [/^server\//, /^(server\/|cluster\/|storage\/|node:|pino|zod$|commander$)/],
  [
    /^bench\//,
    /^(bench\/|compat-tests\/(harness|programs|workload)\/|compat-tests\/sim\/linearizability\/|cluster\/ring\/|storage\/values\/collections\/element\.ts$|server\/(protocol\/(resp|formats|link)|tools\/operator)\/|node:|redis-parser$|commander$|ioredis$|redis$)/,
  ],
  // Examples import only what a user's program would, plus the harness that gives them a cluster to test
  // against.
  [/^examples\//, /^(examples\/|compat-tests\/harness\/|ringkv$|ioredis$|node:)/],
];

/**
 * The files that may rename by themselves. Builds can be repeated after a power loss, and a continuous
 * backup syncs its folder itself.
 */
const MAY_RENAME = /\/(durable-names|build|build-binary|copy-binaries|history-folder)\.ts$/;

/** Words that have one meaning, each with the files that may have it in their names. */
const RESERVED_WORDS: readonly (readonly [word: RegExp, meaning: string, files: RegExp])[] = [
  [/\bbacklogs?\b/, "Redis's replication backlog", /^server\/execution\/psync\//],
  [/\bjournals?\b/, "a large value's journal", /^storage\/records\//],
  [/\bmarks?\b/, 'flush marks', /flush/],
  [/\bgroups?\b/, 'consumer groups, GROUPBY and group commits', /\/stream|\/time-series\/|\/group-commit/],
];

/** The formatter's width. It does not wrap comments itself. */
const MAX_WIDTH = 110;
/** The maximum number of source files directly in one folder. Tests and their fixtures do not count. */
const MAX_LOOSE_FILES = 30;

/** Returns every violation of the rules, formatted as `path: problem`. */
export function breaches(files: readonly SourceFile[]): string[] {
  const program = files.filter(isProgram);
  const faces = new Faces(program);
  return [
    ...program.flatMap(importsBackUp),
    ...program.flatMap((file) => wrongImports(file, faces)),
    ...faces.breaches(),
    ...program.flatMap(namedTypes),
    ...program.filter(hasWideComment).map(({ path }) => `${path}: a comment is over ${MAX_WIDTH} columns`),
    ...program.filter(renamesUnsynced).map(({ path }) => `${path}: must rename with durable-names.ts`),
    ...crowdedFolders(program),
    ...files.flatMap(misusedWords),
  ];
}

/** The examples begin with commands to copy, and the linter's directives have to stay on one line. */
function hasWideComment({ path, text }: SourceFile): boolean {
  const comments = text.match(/^ *(\/\/(?! biome-ignore)|\/\*\*| \*).*/gm) ?? [];
  return !path.startsWith('examples/') && comments.some((line) => line.length > MAX_WIDTH);
}

function misusedWords({ path }: SourceFile): string[] {
  return RESERVED_WORDS.filter(([word, , files]) => word.test(path) && !files.test(path)).map(
    ([, meaning]) => `${path}: its name has a word that is reserved for ${meaning}`,
  );
}

function renamesUnsynced(file: SourceFile): boolean {
  if (!/^(server|storage)\//.test(file.path) || MAY_RENAME.test(file.path)) return false;
  return importsIn(file).some(
    ({ target, names }) => target.startsWith('node:fs') && names.some((name) => name.startsWith('rename')),
  );
}

function crowdedFolders(program: readonly SourceFile[]): string[] {
  const counts = new Map<string, number>();
  for (const { path } of program) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count > MAX_LOOSE_FILES)
    .map(([folder, count]) => `${folder}/: ${count} source files, at most ${MAX_LOOSE_FILES}`);
}

function wrongImports(file: SourceFile, faces: Faces): string[] {
  const rule = MAY_IMPORT.find(([component]) => component.test(file.path));
  if (rule === undefined) return [];
  return faces
    .knownTo(file)
    .filter((target) => !rule[1].test(target))
    .map((target) => `${file.path}: must not know ${target}`);
}
