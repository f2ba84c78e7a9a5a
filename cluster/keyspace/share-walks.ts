// The leader's side of `LeaderWalks`. Each job has passed the barrier of its slots, the leader's *share*.

import type { LiveCounts } from '../../storage/indexes/index.js';
import { HASHES, type RecordStore } from '../../storage/records/index.js';
import { SLOTS, type VersionType } from '../../storage/values/index.js';
import { type ReadJob, WALK } from '../consensus/index.js';
import type { Clock } from '../environment.js';
import type { Holds } from '../replication/index.js';
import type { Topology } from '../ring/index.js';
import { KeysOfMoment } from './keys-of-moment.js';
import { foundText } from './keyspace-questions.js';
import { containsAll } from './listed-scan.js';
import type { LocalKeyspace } from './local-keyspace.js';
import { type Scanned, scanRuns } from './slot-runs.js';
import { KEYS_PER_SCAN } from './walks.js';

/** What a leader is asked. It travels as JSON, so the names must not change. */
export interface ShareQuestion {
  readonly walk: 'scan' | 'list' | 'size';
  readonly db: number;
  /** A scan covers one run of slots, from this cursor to before the slot `end`. */
  readonly from?: number;
  readonly end?: number;
  readonly count?: number;
  readonly type?: VersionType | undefined;
  readonly texts?: readonly string[] | undefined;
  /** See `Walker`. */
  readonly isEnclosed?: boolean;
  readonly now?: number | undefined;
}

/** The result of a leader whose disk cannot be read. Other results are a number or a `foundText`. */
export const UNREADABLE = 'unreadable';

interface ShareWorld {
  readonly store: RecordStore;
  readonly counts: LiveCounts;
  readonly local: LocalKeyspace;
  readonly clock: Pick<Clock, 'now' | 'defer'>;
  topology(): Topology;
  readonly holds: Pick<Holds, 'current'>;
}

/**
 * Promise: a `list` or `size` shows the share at one moment, at which no step or long command is half done.
 */
export class ShareWalks {
  constructor(private readonly world: ShareWorld) {}

  run(job: ReadJob): void {
    const question = JSON.parse(job.request.slice(WALK.length)) as ShareQuestion;
    if (question.walk === 'scan') this.scan(job, question);
    else if (question.walk === 'list') this.whenWhole(question, () => this.list(job, question));
    else this.world.local.whenCounted(() => this.whenWhole(question, () => this.size(job, question)));
  }

  /** A step is merged in one turn, but a long command on a single node writes its keys piece by piece. */
  private whenWhole(question: ShareQuestion, run: () => void): void {
    const hold = this.world.holds.current;
    if (hold?.isWrite && !question.isEnclosed) hold.waiting.push(() => this.whenWhole(question, run));
    else run();
  }

  private scan(
    job: ReadJob,
    { db, from = 0, end = SLOTS, count = 1, type, texts = [], now }: ShareQuestion,
  ): void {
    this.world.local.scan({ db, from, end, count, type, texts, now }, (failure, next, keys) =>
      job.done(failure === null ? foundText(next, keys) : UNREADABLE),
    );
  }

  private size(job: ReadJob, question: ShareQuestion): void {
    const { local } = this.world;
    local.size(question.db, job.slots!.list, (keys) => this.end(job, question, String(keys)), question.now);
  }

  private list(job: ReadJob, question: ShareQuestion): void {
    const { store, counts, local, clock } = this.world;
    const { db, texts = [], now = clock.now() } = question;
    const { marks } = job.slots!;
    const flushedUpTo = store.flushedUpTo(db);
    const isWanted = (slot: number, key: string): boolean => marks[slot] === 1 && containsAll(key, texts);
    const moment = new KeysOfMoment(counts, db, local.thereIn(db, undefined, now), isWanted);
    const scanRun = (from: number, end: number, count: number, done: Scanned): void =>
      local.scan({ db, from, end, count, texts, now }, done);
    const scanned: Scanned = (failure, next, keys) => {
      // A flush changes the records without telling of each key.
      const isBroken = job.isAbandoned || store.flushedUpTo(db) !== flushedUpTo;
      if (isBroken || failure !== null) {
        moment.close();
        return isBroken ? job.giveUp() : job.done(UNREADABLE);
      }
      const page = moment.pass(next || SLOTS * HASHES, keys);
      if (next === 0) return this.sendRest(job, question, page.concat(moment.close()));
      const goOn = (): void => clock.defer(() => scanRuns(marks, next, KEYS_PER_SCAN, scanRun, scanned));
      if (page.length === 0) goOn();
      else job.send(foundText(0, page), goOn);
    };
    scanRuns(marks, 0, KEYS_PER_SCAN, scanRun, scanned);
  }

  private sendRest(job: ReadJob, question: ShareQuestion, keys: string[]): void {
    const piece = foundText(0, keys.splice(0, 2 * KEYS_PER_SCAN));
    if (keys.length === 0 || job.isAbandoned) this.end(job, question, piece);
    else job.send(piece, () => this.sendRest(job, question, keys));
  }

  /** A single node shows only what it has logged. A script or transaction waits for that itself. */
  private end(job: ReadJob, { isEnclosed }: ShareQuestion, result: string): void {
    if (isEnclosed || !this.world.topology().alone) job.done(result);
    else this.world.store.whenSettled(() => job.done(result));
  }
}
