// The leader's side of SCAN, KEYS and DBSIZE (`LeaderKeyspaceReader`). It lists or counts the keys in the
// slots that this node leads, its *share*. Each job has passed the read barrier of those slots.

import type { LiveKeyCounts } from '../../storage/indexes/index.js';
import { KEY_HASHES_PER_SLOT, type RecordStore } from '../../storage/records/index.js';
import { SLOTS, type VersionType } from '../../storage/values/index.js';
import { KEYSPACE_READ_REQUEST_PREFIX, type LeaderReadJob } from '../consensus/index.js';
import type { Clock } from '../environment.js';
import type { LongRunKeyLocks } from '../replication/index.js';
import type { Topology } from '../ring/index.js';
import { PointInTimeKeyScan } from './keys-of-moment.js';
import { encodeScanAnswer } from './keyspace-questions.js';
import { containsAllSubstrings } from './listed-scan.js';
import type { LocalKeyspace } from './local-keyspace.js';
import type { PointInTimeReadValidator } from './moments/share-watches.js';
import { SLOT_PREFIX_MISMATCH_SCAN_FAILURE } from './rehashed-walks.js';
import { type ScanPageCallback, scanKeysInSelectedSlots } from './slot-runs.js';
import { KEYS_PER_SCAN } from './walks.js';

/** What a leader is asked. It travels as JSON, so the names must not change. */
export interface LeaderKeyspaceReadRequest {
  readonly walk: 'scan' | 'list' | 'size';
  readonly db: number;
  /** A scan covers one run of slots, from this cursor to before the slot `end`. */
  readonly from?: number;
  readonly end?: number;
  readonly count?: number;
  readonly type?: VersionType | undefined;
  readonly texts?: readonly string[] | undefined;
  /** True if a scan must wait for the queued parts of transactions, which other clients may have seen. */
  readonly isBehindParts?: boolean | undefined;
  /** See `ScanFilter`. */
  readonly prefixesVersion?: number | undefined;
  /** See `KeyspaceReadCaller`. */
  readonly isEnclosed?: boolean;
  readonly now?: number | undefined;
}

/** The result of a leader that cannot read a record. Other results are numbers or from `encodeScanAnswer`. */
export const KEYSPACE_READ_RECORD_UNREADABLE = 'unreadable';
/** The result of a scan that would wait for a part that cannot end. */
export const KEYSPACE_READ_BLOCKED_BY_TXN = 'stuck';

interface ShareWorld {
  readonly store: RecordStore;
  readonly counts: LiveKeyCounts;
  readonly local: LocalKeyspace;
  readonly clock: Pick<Clock, 'now' | 'defer'>;
  topology(): Topology;
  /** See `RehashSafeKeyspaceReaderWorld`. */
  version(): number | undefined;
  readonly holds: Pick<LongRunKeyLocks, 'current'>;
  readonly watches: Pick<PointInTimeReadValidator, 'behindParts'>;
}

/** A job from the moment at which it begins to read. */
interface Walk extends LeaderKeyspaceReadRequest {
  readonly job: LeaderReadJob;
  readonly now: number;
  /** Whether a failed commit has taken back records that the walk may have seen. */
  isUndone(): boolean;
}

/** Gets a page of keys, and calls `goOn` for the next one. */
type TakePage = (keys: readonly string[], goOn: () => void) => void;

/**
 * Promise: a `list` or `size` shows the share at one moment, at which no step or long command is half done.
 * No walk guesses at a damaged record, or shows a write whose commit fails.
 */
export class LeaderKeyspaceReadJobs {
  constructor(private readonly world: ShareWorld) {}

  run(job: LeaderReadJob): void {
    const question = JSON.parse(
      job.request.slice(KEYSPACE_READ_REQUEST_PREFIX.length),
    ) as LeaderKeyspaceReadRequest;
    const begin = (): void => this.begin(job, question);
    if (question.isBehindParts)
      this.world.watches.behindParts(job, begin, () => job.done(KEYSPACE_READ_BLOCKED_BY_TXN));
    else if (question.walk === 'scan') begin();
    else if (question.walk === 'list') this.whenWhole(question, begin);
    else this.world.local.whenCounted(() => this.whenWhole(question, begin));
  }

  /** A step is merged in one turn, but a long command on a single node writes its keys piece by piece. */
  private whenWhole(question: LeaderKeyspaceReadRequest, run: () => void): void {
    const hold = this.world.holds.current;
    if (hold?.isWrite && !question.isEnclosed) hold.waiting.push(() => this.whenWhole(question, run));
    else run();
  }

  private begin(job: LeaderReadJob, question: LeaderKeyspaceReadRequest): void {
    const { store, clock, topology } = this.world;
    // Give up while the records of a failed commit are being reloaded. Until then the key counts still
    // include them.
    if (store.reloading > 0) return job.giveUp();
    const { failedPuts } = store.counters;
    const isUndone = (): boolean => store.counters.failedPuts !== failedPuts;
    // On a single node, use the current time. It has no steps in flight, and the walk may have waited for a
    // long command since the barrier.
    const now = question.now ?? (topology().alone ? clock.now() : job.now);
    this[question.walk]({ ...question, job, now, isUndone });
  }

  private scan(walk: Walk): void {
    const { from = 0, end = SLOTS, count = 1, prefixesVersion } = walk;
    const isInOrder = (): boolean =>
      prefixesVersion === undefined || this.world.version() === prefixesVersion;
    if (!isInOrder()) return walk.job.done(SLOT_PREFIX_MISMATCH_SCAN_FAILURE);
    this.scanRun(walk, from, end, count, (failure, next, keys) =>
      this.end(
        walk,
        failure !== null
          ? KEYSPACE_READ_RECORD_UNREADABLE
          : isInOrder()
            ? encodeScanAnswer(next, keys)
            : SLOT_PREFIX_MISMATCH_SCAN_FAILURE,
      ),
    );
  }

  /** Fails if a record stays damaged, because only the other replicas know whether its key exists. */
  private scanRun(
    { db, type, texts = [], now }: Walk,
    from: number,
    end: number,
    count: number,
    done: ScanPageCallback,
  ): void {
    let damage: string | null = null;
    const onDamaged = (): void => {
      damage = KEYSPACE_READ_RECORD_UNREADABLE;
    };
    this.world.local.scan({ db, from, end, count, type, texts, now, onDamaged }, (failure, next, keys) =>
      done(failure ?? damage, next, keys),
    );
  }

  /** Adds up the counters of the slots, and lists the slots whose counters may be wrong. */
  private size(walk: Walk): void {
    const { local } = this.world;
    const { job, db, now } = walk;
    const { trusted, doubted } = local.splitByDoubt(db, job.slots!.list);
    let [total, parts, isExact] = [0, doubted === undefined ? 1 : 2, true];
    const add = (keys: number, areLive = true): void => {
      total += keys;
      isExact &&= areLive;
      if (--parts > 0) return;
      if (isExact) this.end(walk, String(total));
      else
        this.whenWhole(walk, () => this.count(walk, job.slots!.marks, (all) => this.end(walk, String(all))));
    };
    if (doubted === undefined) return local.size(db, trusted, add, now);
    // A read that needs all shards at one moment can open this leader's slots only once. So count all keys by
    // a scan: an inexact counter would need a second look, at a later moment.
    if (job.opened) return this.count(walk, job.slots!.marks, (all) => this.end(walk, String(all)));
    local.size(db, trusted, add, now);
    this.count(walk, doubted, add);
  }

  /** Counts the keys of the marked slots by their names. */
  private count(walk: Walk, marks: Uint8Array, done: (keys: number) => void): void {
    let total = 0;
    const take: TakePage = (keys, goOn) => {
      total += keys.length;
      goOn();
    };
    this.listMoment(walk, marks, take, (rest) => done(total + rest.length));
  }

  private list(walk: Walk): void {
    const { job } = walk;
    const send: TakePage = (keys, goOn) =>
      keys.length === 0 ? goOn() : job.send(encodeScanAnswer(0, keys), goOn);
    this.listMoment(walk, job.slots!.marks, send, (rest) => this.sendRest(walk, rest));
  }

  /** Lists the marked slots as they are at this call. If that fails, it ends the job in place of `done`. */
  private listMoment(walk: Walk, marks: Uint8Array, take: TakePage, done: (rest: string[]) => void): void {
    const { store, counts, local, clock } = this.world;
    const { job, db, type, texts = [], now } = walk;
    const flushedUpTo = store.flushedUpTo(db);
    const isWanted = (slot: number, key: string): boolean =>
      marks[slot] === 1 && containsAllSubstrings(key, texts);
    const moment = new PointInTimeKeyScan(counts, db, local.thereIn(db, type, now), isWanted);
    const scanRun = (from: number, end: number, count: number, ended: ScanPageCallback): void =>
      this.scanRun(walk, from, end, count, ended);
    const scanned: ScanPageCallback = (failure, next, keys) => {
      // Give up after a flush, which changes the records without reporting each key.
      const isBroken = job.isAbandoned || walk.isUndone() || store.flushedUpTo(db) !== flushedUpTo;
      if (isBroken || failure !== null) {
        moment.close();
        return isBroken ? job.giveUp() : job.done(KEYSPACE_READ_RECORD_UNREADABLE);
      }
      const page = moment.pass(next || SLOTS * KEY_HASHES_PER_SLOT, keys);
      const goOn = (): void =>
        clock.defer(() => scanKeysInSelectedSlots(marks, next, KEYS_PER_SCAN, scanRun, scanned));
      // If the scan no longer shows one moment, its keys are dropped, but it still runs to the end. That
      // repairs all damaged records before the next attempt.
      if (next !== 0) return take(moment.isKnown ? page : [], goOn);
      const rest = page.concat(moment.close());
      if (moment.isKnown) done(rest);
      else job.giveUp();
    };
    const begin = (): void => scanKeysInSelectedSlots(marks, 0, KEYS_PER_SCAN, scanRun, scanned);
    if (job.opened) job.opened(begin);
    else begin();
  }

  private sendRest(walk: Walk, keys: string[]): void {
    const piece = encodeScanAnswer(0, keys.splice(0, 2 * KEYS_PER_SCAN));
    if (keys.length === 0 || walk.job.isAbandoned) this.end(walk, piece);
    else walk.job.send(piece, () => this.sendRest(walk, keys));
  }

  /** A single node shows only what it has logged. */
  private end({ job, isUndone }: Walk, result: string): void {
    const answer = (): void => (isUndone() ? job.giveUp() : job.done(result));
    if (this.world.topology().alone) this.world.store.whenSettled(answer);
    else answer();
  }
}
