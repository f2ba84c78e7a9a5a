import { isEngineClosedError } from '../engine/index.js';
import {
  type DataKey,
  lowestDataKey,
  MAX_STORED_DATABASES,
  type RecordStore,
  type UnloggedRecord,
} from '../records/index.js';
import { SLOTS } from '../values/index.js';
import { listKeyHashDigests } from './range-list.js';
import { walkDataRows } from './row-walk.js';
import { recountSlot } from './slot-count.js';
import { hashRangeOfMerkleLeaf, merkleLeafOf } from './slot-trees.js';
import { addAllToSlotSet, type SlotMembershipArray, scanDataRowsOfSlots } from './slot-walk.js';
import {
  ALL_STORED_DATABASE_NUMBERS,
  type KeyCountsAndMerkleTrees,
  type SavedKeyCountsAndMerkleTrees,
} from './summaries.js';
import { databaseOfSlotId, databaseSlotId, KeyRecountAccumulator } from './tally.js';

/** The delay before retrying a recount that failed to read the disk, in ms. */
const RETRY_MS = 60_000;
/**
 * The longest time that a recount waits for the rows of a flushed database to be deleted, in ms. That can
 * take hours in a large database, and everything that needs the Merkle trees waits for the recount.
 */
const FLUSH_SWEEP_WAIT_MS = 10_000;
/** If more Merkle leaves than this wait to be recomputed, all records are recounted instead. */
const MAX_DOUBTS = 1000;
/**
 * A crash loses the filter of uncached keys, and only a recount builds one. With up to this many keys it runs
 * at once. With more, it waits until the reads that the filter would have spared have cost as much.
 */
const FEW_KEYS = 50_000;
const ROWS_PER_READ = 2;

/**
 * What a database's summaries are based on: nothing yet, a flush that left only cached records, or a count of
 * all its rows. A set of slots means a flush that may have left uncached records, in those slots only.
 */
type Basis = 'nothing' | 'flush' | 'rows' | SlotMembershipArray;

/** What a flush has taken out of a database's summaries. */
export interface FlushedKeyCounts {
  readonly db: number;
  readonly keys: number;
  /** The slots that had records. Undefined if any slot may have had more than the summaries knew. */
  readonly slots: SlotMembershipArray | undefined;
}

/**
 * Keeps the key counts and Merkle trees correct. It loads the saved ones, or else recounts
 * all records in the background while the node serves. It also recounts a database after a flush that may
 * have left uncached records, and recomputes the leaves and slot counts of damaged records.
 *
 * A recount is exact despite concurrent writes. At a moment when the unwritten records are known
 * (`aheadOfDisk`), it copies the summaries and takes a snapshot of the rows. It then adds the snapshot's
 * totals and subtracts the copy. Later changes are deltas, so they are preserved in any order.
 */
export class KeyCountAndMerkleRebuilder {
  /**
   * The number of full recounts and of recomputations of single Merkle leaves, including those that failed.
   * `mismatches` counts the recounts that contradicted summaries which were taken for right.
   */
  readonly counters = { recounts: 0, leaves: 0, mismatches: 0 };
  private counted = false;
  private readonly bases: Basis[] = Array(MAX_STORED_DATABASES).fill('nothing');
  private readonly cleared: FlushedKeyCounts[] = [];
  private busy = false;
  /** True if the latest recount was started only to measure bytes, or to build the key filter. */
  private isMeasuring = false;
  private lacksFilter = false;
  /** True from a recount that failed until one succeeds. */
  private hasFailed = false;
  private retryAt = 0;
  /** The time at which a postponed recount starts regardless, or null if none is postponed. */
  private patientUntil: number | null = null;
  private readonly waiting: (() => void)[] = [];
  private readonly doubts = new Map<string, { db: number; slot: number; leaf: number }>();
  /**
   * The slots whose key counts may be wrong, by `databaseSlotId`. Nobody knows whether a damaged record was
   * counted as a key, so its slot is counted again once the record is replaced.
   */
  private readonly miscounted = new Set<number>();

  constructor(
    private readonly store: RecordStore,
    readonly summaries: KeyCountsAndMerkleTrees,
    private readonly failed: (error: Error) => void,
  ) {
    summaries.knownKeys = () => store.uncached.saveKeys();
    summaries.onDoubt = (db, slot, hash) => this.doubt(db, slot, merkleLeafOf(hash));
    summaries.onClear = (db, isAll) => this.clear(db, isAll);
  }

  private clear(db: number, isAll: boolean): void {
    const { counts, trees } = this.summaries;
    const slots = this.slotsOf(db);
    this.cleared.push({ db, keys: counts.total(db), slots });
    if (isAll) this.bases[db] = 'flush';
    // A flush of a database that was already empty does not invalidate its summaries.
    else if (!trees.databases.includes(db)) return;
    // Only a count of all records renews the bound, without which each later flush would need a recount.
    else this.bases[db] = slots !== undefined && this.store.uncached.isBounded(db) ? slots : 'nothing';
  }

  /** Returns what flushes have cleared since the last call. */
  takeCleared(): FlushedKeyCounts[] {
    return this.cleared.splice(0);
  }

  /** Returns the slots in which the database may have records, or undefined if that is unknown. */
  slotsOf(db: number): SlotMembershipArray | undefined {
    const basis = this.bases[db];
    if (basis === 'nothing') return undefined;
    const slots = this.summaries.trees.slotsOf(db);
    return typeof basis === 'string' ? slots : addAllToSlotSet(slots, basis);
  }

  /** Restores the saved summaries, or starts a recount if none are usable. Call it before the first write. */
  start(saved: SavedKeyCountsAndMerkleTrees | undefined, isDeletionIdle = true): void {
    if (saved !== undefined && this.summaries.restore(saved)) {
      if (saved.keys !== undefined) this.store.uncached.restoreKeys(saved.keys);
      this.lacksFilter = saved.keys === undefined;
      this.store.uncached.restoreBounds(this.summaries.newest);
      this.bases.fill('rows');
      this.ended();
      if (this.isFilterDue && isDeletionIdle) this.recount(0);
    } else {
      this.recount(0);
    }
  }

  /**
   * Calls `run` once the saved key counts are restored, or the first recount has ended, even with an error.
   */
  whenCounted(run: () => void): void {
    if (this.counted) run();
    else this.waiting.push(run);
  }

  /** True if the Merkle trees cover all records. They may still include stale sums of damaged records. */
  get known(): boolean {
    return this.bases.every(isKnown);
  }

  /** True while the Merkle trees lack records because the last recount has failed. */
  get isStuck(): boolean {
    return this.hasFailed && !this.known;
  }

  /** True if no recount or correction of the summaries is pending, apart from measuring bytes. */
  get isRight(): boolean {
    return this.known && (!this.busy || this.isMeasuring) && this.doubts.size === 0;
  }

  /** Whether the slot's key count may be wrong because of a damaged record. */
  isMiscounted(db: number, slot: number): boolean {
    return this.miscounted.size > 0 && this.miscounted.has(databaseSlotId({ db, slot }));
  }

  /** The slots whose key counts may be wrong. That is all of them if the database could not be counted. */
  miscountedIn(db: number): number[] {
    if (this.hasFailed && !isKnown(this.bases[db])) return Array.from({ length: SLOTS }, (_, slot) => slot);
    return [...this.miscounted].filter((id) => databaseOfSlotId(id) === db).map((id) => id % SLOTS);
  }

  /**
   * True if the summaries are correct and every record is on disk, so they can be saved at a clean shutdown.
   */
  get exact(): boolean {
    return this.isRight && this.store.aheadOfDisk?.length === 0;
  }

  /**
   * Starts a recount or a leaf correction if one is due. `now` is monotonic time in ms. `isDeletionIdle` is
   * true if few rows of flushed databases are left to delete; a recount would have to skip those.
   */
  tick(now: number, isDeletionIdle: boolean): void {
    if (this.busy || now < this.retryAt) return;
    if (!this.known) {
      this.patientUntil ??= now + FLUSH_SWEEP_WAIT_MS;
      if (isDeletionIdle || now >= this.patientUntil) this.recount(now);
    } else if (this.doubts.size > 0) {
      this.sumNextDoubt(now);
    } else if ((!this.summaries.counts.isMeasured || this.isFilterDue) && isDeletionIdle) {
      this.recount(now);
    }
  }

  private get isFilterDue(): boolean {
    return (
      this.lacksFilter &&
      this.summaries.counts.ofClients('total') <= FEW_KEYS + ROWS_PER_READ * this.store.counters.loadsInVain
    );
  }

  private doubt(db: number, slot: number, leaf: number): void {
    this.doubts.set(`${db} ${slot} ${leaf}`, { db, slot, leaf });
    this.miscounted.add(databaseSlotId({ db, slot }));
    this.store.uncached.doubt(db);
    if (this.doubts.size > MAX_DOUBTS) this.bases.fill('nothing');
    // The damaged record predates the flush and was not counted since, so the database needs a recount.
    if (this.bases[db] !== 'rows') this.bases[db] = 'nothing';
  }

  private sumNextDoubt(now: number): void {
    const [name, { db, slot, leaf }] = [...this.doubts].at(0)!;
    this.busy = true;
    this.isMeasuring = false;
    this.doubts.delete(name);
    const { store, summaries } = this;
    const end = (error: Error | null, isCorrected: boolean): void => {
      this.busy = false;
      this.counters.leaves++;
      if (!isCorrected) this.doubt(db, slot, leaf);
      if (error !== null) this.retry(error, now);
    };
    const range = { db, slot, ...hashRangeOfMerkleLeaf(leaf) };
    listKeyHashDigests(store, summaries, range, Number.POSITIVE_INFINITY, (error, _list, isSummed) => {
      // The last of a slot's leaves counts the slot.
      if (!isSummed || this.doubtedSlots.has(databaseSlotId(range))) return end(error, isSummed);
      recountSlot(store, summaries, range, (failure, tally) => {
        if (tally !== undefined) this.trust([databaseSlotId(range)], tally);
        end(failure, tally !== undefined);
      });
    });
  }

  private get doubtedSlots(): Set<number> {
    return new Set(Array.from(this.doubts.values(), databaseSlotId));
  }

  /** Notes that these slots were counted. Those with a damaged record or a newer doubt stay suspect. */
  private trust(slots: Iterable<number>, { guessed }: KeyRecountAccumulator): void {
    const { doubtedSlots, miscounted } = this;
    for (const id of slots) if (!doubtedSlots.has(id)) miscounted.delete(id);
    for (const id of guessed) miscounted.add(id);
  }

  private recount(now: number): void {
    this.busy = true;
    this.isMeasuring = this.known;
    this.patientUntil = null;
    this.store.whenSettled(() => {
      const ahead = this.store.aheadOfDisk;
      if (ahead === undefined) {
        // After a failed write it is unknown which records are on disk. A later tick tries again.
        this.busy = false;
        return;
      }
      if (this.known || this.bases.includes('nothing') || this.doubts.size > 0) this.count(ahead, now);
      else this.countFlushed(ahead, now);
    });
  }

  private count(ahead: readonly UnloggedRecord[], now: number): void {
    const { uncached } = this.store;
    const { counts } = this.summaries;
    const rectified = [...this.summaries.rectified];
    for (const { db } of this.doubts.values()) this.bases[db] = 'nothing';
    this.doubts.clear();
    this.store.counters.recounts++;
    uncached.begin();
    this.store.raw.recountBegins();
    // Clear `mayBeTooHigh` before the scan, so that a damaged record which is replaced during the scan sets
    // it again.
    counts.measureIfInDoubt();
    counts.mayBeTooHigh = false;
    const before = this.summaries.copy();
    const tally = new KeyRecountAccumulator(this.store, this.summaries.blank(), ahead);
    const visit = (row: DataKey, value: Buffer): boolean => {
      uncached.tell(row);
      const record = tally.add(row, value);
      if (record !== null) uncached.add(row.db, record);
      return true;
    };
    const end = (error: Error | null): void => {
      this.busy = false;
      this.counters.recounts++;
      this.hasFailed = error !== null;
      if (error !== null) this.retry(error, now);
      else {
        uncached.end();
        this.lacksFilter = false;
        this.take(ALL_STORED_DATABASE_NUMBERS, before, tally.found, rectified);
        const isCounted = (id: number): boolean => this.bases[databaseOfSlotId(id)] === 'rows';
        this.trust([...this.miscounted].filter(isCounted), tally);
        counts.isMeasured = true;
      }
      this.ended();
    };
    const range = { from: lowestDataKey(0), to: lowestDataKey(SLOTS) };
    const walked = (error: Error | null): void => tally.finish(error, end);
    walkDataRows(this.store, range, visit, walked, (goOn) => tally.catchUp(goOn));
  }

  /** Counts what flushes have left of their databases, and reads no other database. */
  private countFlushed(ahead: readonly UnloggedRecord[], now: number): void {
    const { store, summaries } = this;
    const dbs = ALL_STORED_DATABASE_NUMBERS.filter((db) => !isKnown(this.bases[db]));
    const slots = new Map(dbs.map((db) => [db, this.slotsOf(db)!]));
    const rectified = [...summaries.rectified];
    const before = summaries.copy(dbs);
    const tally = new KeyRecountAccumulator(store, summaries.blank(), ahead);
    const end = (error: Error | null): void => {
      this.busy = false;
      this.counters.recounts++;
      this.hasFailed = error !== null;
      if (error !== null) return this.retry(error, now);
      this.take(dbs, before, tally.found, rectified);
      this.trust([], tally);
    };
    const walked = (error: Error | null): void => tally.finish(error, end);
    scanDataRowsOfSlots(store, { slots }, (row, { value }) => void tally.add(row, value), walked);
  }

  /** Applies the result of a recount, except for databases that were flushed or corrected while it ran. */
  private take(
    dbs: readonly number[],
    before: KeyCountsAndMerkleTrees,
    found: KeyCountsAndMerkleTrees,
    rectified: readonly number[],
  ): void {
    const { summaries, bases, isRight } = this;
    for (const db of dbs) {
      if (summaries.rectified[db] === rectified[db]) {
        summaries.rectified[db]++;
        bases[db] = 'rows';
      } else {
        before.cleared(db);
        found.cleared(db);
      }
    }
    if (isRight && !areSame(before, found)) this.counters.mismatches++;
    summaries.listener?.corrected();
    summaries.addAll(before, -1, dbs);
    summaries.addAll(found, 1, dbs);
  }

  private retry(error: Error, now: number): void {
    // If the engine was only closed for a reopen, the next tick tries again without a delay.
    if (isEngineClosedError(error)) return;
    this.retryAt = now + RETRY_MS;
    this.failed(error);
  }

  /**
   * Releases the callers of `whenCounted`. This happens even if the recount failed or a flush invalidated it,
   * so that they do not wait for ever.
   */
  private ended(): void {
    this.counted = true;
    for (const run of this.waiting.splice(0)) run();
  }
}

function isKnown(basis: Basis): boolean {
  return basis === 'flush' || basis === 'rows';
}

function areSame(a: KeyCountsAndMerkleTrees, b: KeyCountsAndMerkleTrees): boolean {
  for (let slot = 0; slot < SLOTS; slot++)
    if (a.trees.slotA(slot) !== b.trees.slotA(slot) || a.counts.inSlot(slot) !== b.counts.inSlot(slot))
      return false;
  return true;
}
