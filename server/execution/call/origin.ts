import type { Log } from '../../../cluster/environment.js';
import { type FactWorld, SharedFact } from '../../../cluster/facts/index.js';
import type { PeerId } from '../../../cluster/rpc/index.js';
import { metaKey } from '../../../storage/records/index.js';
import type { Settings } from '../../settings/config/index.js';

/** The question's number on the wire: frozen. It carries an `OriginFacts` as JSON, and so does its answer. */
export const ORIGIN = 90;
export const ORIGIN_ROW = metaKey('origin');

export const LOADING_FILES = 'LOADING RingKV is loading the files of a Redis';

/** Each field only grows, so nodes can merge in any order. */
export interface OriginFacts {
  /** Ids of the founders that have files of a Redis to load, sorted. The first one loads. */
  readonly loaders: readonly string[];
  readonly isLoaded: boolean;
  /** The data came from a Redis without cluster support. */
  readonly isStandalone: boolean;
}

const NONE: OriginFacts = { loaders: [], isLoaded: false, isStandalone: false };

type Done = (failure: string | null) => void;

export interface OriginWorld extends FactWorld {
  readonly settings: Settings;
  /** Ids of the connected founders, this node too, that say they have files to load. */
  readonly loaders: () => readonly string[];
}

/**
 * Where a cluster's first data came from, as a shared fact.
 *
 * Promise: from the founding until the files are loaded no member serves keys, also while the member that loads is down. So a load can begin anew
 * without deleting a client's write.
 */
export class Origin {
  readonly fact: SharedFact<OriginFacts>;
  /** This node has files, and has yet to find out whether it loads them. */
  isUndecided = false;
  private wasStuck = false;

  constructor(
    saved: OriginFacts | undefined,
    private readonly world: OriginWorld,
  ) {
    const { node } = world;
    this.fact = new SharedFact(
      world,
      {
        row: ORIGIN_ROW,
        merge,
        isWorthTelling: (facts) => facts !== NONE && node.ready,
        tell: (peer, facts, done) =>
          node.query(peer, ORIGIN, JSON.stringify(facts), (answer) => {
            const told = parseOrigin(answer ?? '');
            if (told === undefined) done(false);
            else this.fact.take(told, (failure) => done(failure === null));
          }),
      },
      saved ?? NONE,
    );
    this.fact.onChange = () => this.apply();
    this.apply();
  }

  /** Clients get `LOADING_FILES`. */
  get isLoading(): boolean {
    const { loaders, isLoaded } = this.fact.value;
    if (isLoaded) return false;
    // A node that is about to be ready holds commands, and runs them when it is.
    return (
      loaders.length > 0 || this.isUndecided || (!this.world.node.ready && this.world.loaders().length > 0)
    );
  }

  /** As a part of the node: before the first command is served. */
  formed(): void {
    const loaders = this.world.loaders();
    if (loaders.length > 0) this.fact.take({ ...NONE, loaders }, () => {});
  }

  /** To be called now and then. Warns when the member that has to load is down or gone, or is this node and knows of no files. */
  look(log: Log): void {
    const { node } = this.world;
    const { loaders, isLoaded } = this.fact.value;
    const [loader] = loaders;
    if (isLoaded || loader === undefined || !node.ready) return;
    const { peers, members, self } = node.topology;
    const isStuck =
      loader === members[self].nodeId
        ? !this.isUndecided
        : !peers.some((peer) => members[peer].nodeId === loader && node.isUp(peer));
    if (isStuck && !this.wasStuck)
      log.warn(
        {},
        `clients get LOADING until node ${loader.slice(0, 8)} has loaded the files of a Redis: start it with its data folder. If that is lost, and all other members answer LOADING, no client has written yet: stop all nodes, and start them with new data folders and those files`,
      );
    this.wasStuck = isStuck;
  }

  /** `done` gets an error line, or null when a majority has the change on disk. */
  change(news: Partial<OriginFacts>, done: Done): void {
    if (this.world.node.ready) this.fact.change({ ...NONE, ...news }, done);
    else done('CLUSTERDOWN the cluster has not formed yet; nothing was changed');
  }

  /** `isDone`: both have on their disks what the other knew. */
  compareWith(peer: PeerId, done: (isDone: boolean) => void): void {
    this.fact.spreader.tell(peer, done);
  }

  answer(question: string, reply: (answer: string) => void): void {
    const told = parseOrigin(question);
    if (told === undefined) reply('');
    else this.fact.take(told, (failure) => reply(failure === null ? JSON.stringify(this.fact.value) : ''));
  }

  private apply(): void {
    if (this.fact.value.isStandalone) this.world.settings.changeDefault('cluster-redirects', 'no');
  }
}

function merge(own: OriginFacts, told: OriginFacts): OriginFacts {
  const loaders = [...new Set([...own.loaders, ...told.loaders])].sort();
  const isLoaded = own.isLoaded || told.isLoaded;
  const isStandalone = own.isStandalone || told.isStandalone;
  const isSame =
    loaders.length === own.loaders.length && isLoaded === own.isLoaded && isStandalone === own.isStandalone;
  return isSame ? own : { loaders, isLoaded, isStandalone };
}

function parseOrigin(text: string): OriginFacts | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isOrigin(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function isOrigin(value: unknown): value is OriginFacts {
  const { loaders, isLoaded, isStandalone } = (value ?? {}) as Partial<OriginFacts>;
  const areIds = Array.isArray(loaders) && loaders.every((id) => typeof id === 'string');
  return areIds && typeof isLoaded === 'boolean' && typeof isStandalone === 'boolean';
}
