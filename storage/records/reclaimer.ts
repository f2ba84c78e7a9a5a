import {
  type CompletionCallback,
  type EngineRow,
  type ScanRange,
  type StorageEngine,
  visitIteratorRows,
} from '../engine/index.js';
import { verifyAndStripCrc, withCrcPrefix } from './checked-row.js';
import { largeValueRowRange, pageKey, parsePendingDeletionKey, pendingDeletionRange } from './key-layout.js';

/** The grace period before freed rows are deleted. Tests shorten it. */
export const PAGE_RECLAIM_GRACE_PERIOD = {
  /**
   * Freed rows stay for at least this many ticks, because running requests may still read older versions of a
   * collection.
   */
  ticks: 300,
};
/** The reclaimer deletes this many rows before it waits for their commit, or so many for each free list. */
const ROWS_AT_ONCE = 1024;
const ROWS_PER_LIST = 8;
/**
 * A round reads `min` free lists, plus `times` the number queued since the last round, up to `max`. Writes of
 * long elements queue one list for each key of a commit, and must not outrun the deletions.
 */
const LISTS_AT_ONCE = { min: 64, max: 4096, times: 2 };
/**
 * The scan for free lists left by an earlier run starts after this many ticks, or earlier when this run
 * first writes a free list.
 */
const SCAN_TICK = 1200;
/**
 * A failed scan is not resumed once this run has written more free lists than this. The free lists of earlier
 * runs then wait for the next start.
 */
const MOST_OWN_LISTS = 100_000;
const HELD_TICKS = 20;
const ALL = -1;
const ROW_BYTES = 6;
const EMPTY = Buffer.alloc(0);

/** The part of the record store that the reclaimer needs. */
export interface PageReclaimerHost {
  putRow(key: Buffer, value: null): void;
  whenSettled(run: CompletionCallback): void;
}

/**
 * A free list: a row that says which rows of a body are to be deleted. It is written in the batch that
 * frees them, and deleted with the last of them.
 */
export interface PageFreeListRow {
  /** The row's key, in latin1. A waiting `Buffer` from Node's pool would keep a slab of 64 KB in memory. */
  readonly key: string;
  readonly body: number;
  /** The tick at which the free list's grace period began. It is -Infinity if it has none. */
  readonly since: number;
  /**
   * `begun`: the rows are being deleted. `taken back`: the deletion is cancelled, because a record uses the
   * body again.
   */
  state: 'waiting' | 'begun' | 'taken back';
}

const rowKeyOf = ({ key }: PageFreeListRow): Buffer => Buffer.from(key, 'latin1');

interface Hold {
  readonly since: number;
}

/** Encodes the value of a free list for these rows. Without `rows`, the free list covers the whole body. */
export function encodePendingRowDeletion(rows?: readonly number[]): Buffer {
  if (rows === undefined) return EMPTY;
  const bytes = Buffer.allocUnsafe(rows.length * ROW_BYTES);
  for (const [i, row] of rows.entries()) bytes.writeUIntBE(row, i * ROW_BYTES, ROW_BYTES);
  return withCrcPrefix(bytes);
}

/**
 * Deletes freed pages and dropped bodies, a few rows per group commit, so that even a million rows do not
 * delay requests.
 *
 * Promise: a replaced version of a collection stays readable for `PAGE_RECLAIM_GRACE_PERIOD.ticks`, and until
 * every `hold` taken in that time is released.
 */
export class PageReclaimer {
  /**
   * True if the disk should be searched for fork intents (`LargeValuePageStore.putForkIntent`).
   * `indexes/fork-rows.ts` clears it when a search starts.
   */
  hasForkIntents = false;
  /** The number of free lists that were queued, and of those that are done with. */
  readonly freeLists = { queued: 0, ended: 0 };
  private ticks = 0;
  /** The tick at which the scan for the free lists of earlier runs starts, or resumes after a failure. */
  private scanTick = SCAN_TICK;
  /** The part of the free lists that the scan has not reached. Undefined until the scan starts. */
  private unscanned: ScanRange | undefined = undefined;
  /** The keys of the free lists that this run writes. Undefined once the scan is over. */
  private ownLists: Set<string> | undefined = new Set();
  private isBusy = false;
  /** `freeLists.queued` when the last round began. */
  private queuedBefore = 0;
  /** The free lists that are in their grace period, in the order in which they were queued. */
  private readonly queue = new Set<PageFreeListRow>();
  /** The free lists whose grace period is over, but whose rows a `hold` still protects. */
  private readonly held: PageFreeListRow[] = [];
  private readonly due: PageFreeListRow[] = [];
  private readonly holds = new Map<number, Set<Hold>>();

  constructor(
    private readonly engine: StorageEngine,
    private readonly host: PageReclaimerHost,
  ) {}

  /** The number of free lists that wait to be processed. */
  get size(): number {
    return this.queue.size + this.held.length + this.due.length;
  }

  /**
   * Queues a free list that is in the log. Pass `isRead` false if no code reads the rows. The free list then
   * ignores holds and has no grace period of its own, but still waits for the free lists queued before it.
   */
  add(key: Buffer, body: number, isRead = true): PageFreeListRow {
    const freeList: PageFreeListRow = {
      key: key.latin1Slice(),
      body,
      since: isRead ? this.ticks : Number.NEGATIVE_INFINITY,
      state: 'waiting',
    };
    this.queue.add(freeList);
    this.freeLists.queued++;
    return freeList;
  }

  /**
   * Keeps the currently readable versions of one body, or by default of all bodies, from being deleted until
   * the returned function is called.
   */
  hold(body = ALL): () => void {
    const hold = { since: this.ticks };
    const holds = this.holds.get(body) ?? new Set();
    this.holds.set(body, holds.add(hold));
    return () => {
      if (holds.delete(hold) && holds.size === 0) this.holds.delete(body);
    };
  }

  tick(): void {
    if (++this.ticks >= this.scanTick) this.scan();
    // While any `hold` exists, recheck the blocked free lists only every `HELD_TICKS` ticks, because a
    // long hold can block many.
    if (this.holds.size === 0 || this.ticks % HELD_TICKS === 0)
      for (const freeList of this.held.splice(0)) this.classify(freeList);
    for (const freeList of this.queue) {
      if (freeList.since + PAGE_RECLAIM_GRACE_PERIOD.ticks > this.ticks) break;
      this.queue.delete(freeList);
      this.classify(freeList);
    }
    if (!this.isBusy) this.next();
  }

  /**
   * Must be called before this run writes a free list. The scan must not queue that free list, because it may
   * belong to a body that is still being filled.
   */
  willWrite(freeList: Buffer): void {
    this.ownLists?.add(freeList.latin1Slice());
    if (this.unscanned === undefined) this.scan();
  }

  /** Queues the free lists left by earlier runs. If a read fails, it resumes after a grace period. */
  scan(): void {
    const { ownLists } = this;
    if (ownLists === undefined) return;
    this.scanTick = Number.POSITIVE_INFINITY;
    this.unscanned ??= pendingDeletionRange();
    const range = this.unscanned;
    const found = ({ key }: EngineRow): void => {
      this.unscanned = { ...range, from: Buffer.concat([key, Buffer.alloc(1)]) };
      if (!ownLists.has(key.latin1Slice())) this.add(key, parsePendingDeletionKey(key).body);
    };
    const end = (error: Error | null): void => {
      if (error === null || ownLists.size > MOST_OWN_LISTS) this.ownLists = undefined;
      else this.scanTick = this.ticks + PAGE_RECLAIM_GRACE_PERIOD.ticks;
    };
    visitIteratorRows(this.engine.iterate({ ...range, keysOnly: true }), ROWS_AT_ONCE, found, end);
  }

  private classify(freeList: PageFreeListRow): void {
    if (freeList.state !== 'taken back') (this.isHeld(freeList) ? this.held : this.due).push(freeList);
  }

  private next(): void {
    this.freeLists.ended = this.freeLists.queued - this.size;
    const { min, max, times } = LISTS_AT_ONCE;
    const due = this.due.splice(-Math.min(max, min + times * (this.freeLists.queued - this.queuedBefore)));
    this.queuedBefore = this.freeLists.queued;
    this.isBusy = due.length > 0;
    if (!this.isBusy) return;
    // Wait for pending commits first, because one may carry a record that uses the body again.
    this.host.whenSettled((failure) => {
      if (failure !== null) return this.retry(due);
      const keys = due.map(rowKeyOf);
      this.engine.getMany(keys, (error, values) => (error ? this.retry(due) : this.clear(due, values, 0, 0)));
    });
  }

  private isHeld({ body, since }: PageFreeListRow): boolean {
    return [body, ALL].some((one) => {
      const oldest = this.holds.get(one)?.values().next().value;
      return oldest !== undefined && oldest.since <= since + PAGE_RECLAIM_GRACE_PERIOD.ticks;
    });
  }

  private retry(freeLists: readonly PageFreeListRow[]): void {
    for (const freeList of freeLists) this.queue.add(Object.assign(freeList, { since: this.ticks }));
    this.isBusy = false;
  }

  /**
   * Deletes the rows that the free lists name, resuming with the list at index `at` and byte `from` of
   * its list.
   */
  private clear(
    freeLists: readonly PageFreeListRow[],
    values: readonly (Buffer | undefined)[],
    at: number,
    from: number,
  ): void {
    const goOn = (freeList: number, offset: number) => (error: Error | null) =>
      error === null ? this.clear(freeLists, values, freeList, offset) : this.retry(freeLists.slice(at));
    let room = Math.max(ROWS_AT_ONCE, ROWS_PER_LIST * freeLists.length);
    for (let i = at, done = from; i < freeLists.length; i++, done = 0) {
      const [freeList, value] = [freeLists[i], values[i]];
      if (freeList.state === 'taken back' || value === undefined) continue;
      freeList.state = 'begun';
      const key = rowKeyOf(freeList);
      const { prefix } = parsePendingDeletionKey(key);
      // An empty value means "all rows" only in the free list of a whole body. A checkpoint's free list has a
      // longer key.
      if (value.length === 0 && key.length === prefix.length + 1)
        return this.clearAll(freeList, prefix, goOn(i + 1, 0));
      const list = verifyAndStripCrc(value) ?? EMPTY;
      for (; done < list.length; done += ROW_BYTES) {
        if (room-- === 0) return this.host.whenSettled(goOn(i, done));
        this.host.putRow(pageKey(prefix, list.readUIntBE(done, ROW_BYTES)), null);
      }
      this.host.putRow(key, null);
    }
    this.host.whenSettled((error) => (error === null ? this.next() : this.retry(freeLists)));
  }

  private clearAll(freeList: PageFreeListRow, prefix: Buffer, done: CompletionCallback): void {
    const end = (error: Error | null): void => {
      if (error === null) this.host.putRow(rowKeyOf(freeList), null);
      done(error);
    };
    const remove = ({ key }: EngineRow): void => void this.host.putRow(key, null);
    const rows = this.engine.iterate({ ...largeValueRowRange(prefix), keysOnly: true });
    visitIteratorRows(rows, ROWS_AT_ONCE, remove, end, (goOn) => this.host.whenSettled(goOn));
  }
}
