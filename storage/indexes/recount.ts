import { isClosed } from '../engine/index.js';
import {
  DATABASES,
  type DataKey,
  dataKeyFrom,
  isPartlyFlushed,
  type RecordEntry,
  type RecordStore,
} from '../records/index.js';
import { bytesByHead, headOf, SLOTS } from '../values/index.js';
import { BodyWalk } from './live-bytes.js';
import { listRange } from './range-list.js';
import { walkRows } from './row-walk.js';
import { leafOf, leafRange } from './slot-trees.js';
import type { SavedSummaries, Summaries } from './summaries.js';

/** After a recount that could not read the disk. */
const RETRY_MS = 60_000;
/** So long a recount waits for what is being deleted, ms: in a large database that takes hours, and all that goes by the trees waits too. */
const PATIENCE_MS = 10_000;
/** More damaged records than this, and everything is counted again instead of leaf by leaf. */
const MAX_DOUBTS = 1000;

/** What the summaries of a database go by: all its rows, or a flush that left nothing but what was cached. */
type Ground = 'nothing' | 'flush' | 'rows';

/**
 * Keeps the summaries true: takes those of a clean stop, or counts all records again in the background while the node already
 * serves; counts again after a flush that may have left more than the cache holds; and sums the leaves of damaged records anew.
 *
 * A recount is exact although writes go on: at a moment when it is known what the cache is ahead of the disk (`aheadOfDisk`) the
 * summaries are copied and a snapshot of the rows is taken; what the snapshot adds up to is put in, the copy taken out. Every
 * change since is a difference and stays as it is, in whichever order it came.
 *
 * The bytes of large collections are measured by a second recount, which reads their elements too and which nobody waits for.
 */
export class Recounter {
  /** Recounts of everything, and leaves summed again. */
  readonly counters = { recounts: 0, leaves: 0 };
  private counted = false;
  private readonly grounds: Ground[] = Array(DATABASES).fill('nothing');
  private busy = false;
  /** The last recount was begun only for the bytes. */
  private isMeasuring = false;
  private retryAt = 0;
  /** When a recount begins that waits; null: none does. */
  private patientUntil: number | null = null;
  private readonly waiting: (() => void)[] = [];
  private readonly doubts = new Map<string, { db: number; slot: number; leaf: number }>();

  constructor(
    private readonly store: RecordStore,
    readonly summaries: Summaries,
    private readonly failed: (error: Error) => void,
  ) {
    summaries.knownKeys = () => store.uncached.saveKeys();
    summaries.onDoubt = (db, slot, hash) => this.doubt(db, slot, leafOf(hash));
    summaries.onClear = (db, isAll) => {
      if (isAll) this.grounds[db] = 'flush';
      // Of one in which there was nothing as much is known as before.
      else if (summaries.trees.databases.includes(db)) this.grounds[db] = 'nothing';
    };
  }

  /** Before anything is put. */
  start(saved: SavedSummaries | undefined): void {
    if (saved !== undefined && this.summaries.restore(saved)) {
      if (saved.keys !== undefined) this.store.uncached.restoreKeys(saved.keys);
      this.grounds.fill('rows');
      this.ended();
    } else {
      this.recount(0);
    }
  }

  /** Runs it once the keys have been counted. */
  whenCounted(run: () => void): void {
    if (this.counted) run();
    else this.waiting.push(run);
  }

  /** The trees tell of all records; those of damaged ones may still be in them. */
  get known(): boolean {
    return !this.grounds.includes('nothing');
  }

  /** Nothing in the summaries is known to be wrong. */
  get isRight(): boolean {
    return this.known && (!this.busy || this.isMeasuring) && this.doubts.size === 0;
  }

  /** They also tell of the rows on the disk, and may be kept over a clean stop. */
  get exact(): boolean {
    return this.isRight && this.store.aheadOfDisk?.length === 0;
  }

  /** `now`: ms of a clock that only goes on. `calm`: nothing is being deleted that a recount would have to walk over, and leave out. */
  tick(now: number, calm: boolean): void {
    if (this.busy || now < this.retryAt) return;
    if (!this.known) {
      this.patientUntil ??= now + PATIENCE_MS;
      if (calm || now >= this.patientUntil) this.recount(now);
    } else if (this.doubts.size > 0) {
      this.sumNextDoubt(now);
    } else if (!this.summaries.counts.isMeasured && calm) {
      this.recount(now, true);
    }
  }

  private doubt(db: number, slot: number, leaf: number): void {
    this.doubts.set(`${db} ${slot} ${leaf}`, { db, slot, leaf });
    this.store.uncached.doubt(db);
    if (this.doubts.size > MAX_DOUBTS) this.grounds.fill('nothing');
    // It was there before the flush, and was not counted since.
    if (this.grounds[db] === 'flush') this.grounds[db] = 'nothing';
  }

  private sumNextDoubt(now: number): void {
    const [name, { db, slot, leaf }] = [...this.doubts].at(0)!;
    this.busy = true;
    this.isMeasuring = false;
    this.doubts.delete(name);
    listRange(
      this.store,
      this.summaries,
      { db, slot, ...leafRange(leaf) },
      Number.POSITIVE_INFINITY,
      (error, _list, isSummed) => {
        this.busy = false;
        this.counters.leaves++;
        if (!isSummed) this.doubt(db, slot, leaf);
        if (error !== null) this.retry(error, now);
      },
    );
  }

  private recount(now: number, withBodies = false): void {
    this.busy = true;
    this.isMeasuring = withBodies;
    this.patientUntil = null;
    this.store.whenSettled(() => {
      const ahead = this.store.aheadOfDisk;
      if (ahead === undefined) {
        // Tried again with the next tick: a write has just failed.
        this.busy = false;
        return;
      }
      this.count(ahead, now, withBodies);
    });
  }

  private count(ahead: readonly RecordEntry[], now: number, withBodies: boolean): void {
    const { uncached } = this.store;
    const { counts } = this.summaries;
    const rectified = [...this.summaries.rectified];
    for (const { db } of this.doubts.values()) this.grounds[db] = 'nothing';
    this.doubts.clear();
    uncached.begin();
    // The flag is cleared here, so that a record which is replaced during the walk sets it again.
    counts.measureIfInDoubt();
    counts.mayBeTooHigh = false;
    const before = this.summaries.copy();
    const found = this.summaries.blank();
    const newer = new Set<string>();
    for (const { db, slot, hash, key, record } of ahead) {
      newer.add(`${db} ${key}`);
      found.changed(db, slot, hash, null, record ?? null, key);
    }
    const bodies = withBodies ? new BodyWalk(this.store, (db, n) => found.counts.addBytes(db, n)) : undefined;
    const visit = (row: DataKey, value: Buffer): boolean => {
      uncached.tell(row);
      // A damaged record still counts as a key, until something takes its place.
      const record = this.store.readRow(row, value);
      if (record !== null) uncached.add(row.db, record);
      if (record === null || newer.has(`${row.db} ${row.key}`)) return true;
      found.changed(row.db, row.slot, row.hash, null, record, row.key);
      const head = headOf(record);
      if (head === undefined) return true;
      // The head tells of flushed elements too, until the sweeper has written what is left.
      if (bodies === undefined && isPartlyFlushed(record, this.store.flushedUpTo(row.db)))
        found.counts.isMeasured = false;
      if (bytesByHead(head) !== undefined) return true;
      if (bodies === undefined) found.counts.isMeasured = false;
      else bodies.add(row, head);
      return true;
    };
    const end = (error: Error | null): void => {
      this.busy = false;
      this.counters.recounts++;
      if (error !== null) this.retry(error, now);
      else {
        uncached.end();
        this.take(before, found, rectified);
      }
      this.ended();
    };
    const range = { from: dataKeyFrom(0), to: dataKeyFrom(SLOTS) };
    if (bodies === undefined) return walkRows(this.store, range, visit, end);
    walkRows(
      this.store,
      range,
      visit,
      (error) => bodies.close(() => end(error)),
      (goOn) => bodies.catchUp(goOn),
    );
  }

  /** But for databases that were flushed meanwhile, or put right by somebody else. */
  private take(before: Summaries, found: Summaries, rectified: readonly number[]): void {
    const { summaries, grounds } = this;
    for (let db = 0; db < DATABASES; db++) {
      if (summaries.rectified[db] === rectified[db]) {
        summaries.rectified[db]++;
        grounds[db] = 'rows';
      } else {
        before.cleared(db);
        found.cleared(db);
      }
    }
    summaries.addAll(before, -1);
    summaries.addAll(found, 1);
    summaries.counts.isMeasured = found.counts.isMeasured;
  }

  private retry(error: Error, now: number): void {
    // Tried again with the next tick, should it be open by then.
    if (isClosed(error)) return;
    this.retryAt = now + RETRY_MS;
    this.failed(error);
  }

  /** Also when it failed, or a flush has made it worthless: who asks for the number of keys shall not wait for ever. */
  private ended(): void {
    this.counted = true;
    for (const run of this.waiting.splice(0)) run();
  }
}
