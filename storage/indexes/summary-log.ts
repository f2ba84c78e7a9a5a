import type { WriteBatch } from '../engine/index.js';
import {
  type CommitHooks,
  encodeJsonRow,
  MAX_STORED_DATABASES,
  type RecordCacheEntry,
} from '../records/index.js';
import { SLOTS } from '../values/index.js';
import { SummaryLogTailTrimmer } from './lane-tail.js';
import { MERKLE_LEAVES_PER_SLOT, merkleLeafOf } from './slot-trees.js';
import type {
  KeyCountAndMerkleChangeListener,
  KeyCountsAndMerkleTrees,
  SummaryLogPosition,
} from './summaries.js';
import {
  KEY_COUNTS_ROW_KEY,
  keyCountAndMerkleLogRowKey,
  type SummaryLogHead,
  SummaryLogRowEncoder,
} from './summary-rows.js';

/** How many bytes of slots one commit copies. Tests lower them. */
export const SUMMARY_LOG_COPY_LIMITS = {
  /** Slots are copied once so many bytes of copies are due. */
  stepBytes: 16 * 1024,
  /** The first lap copies so many with each commit, because the summary log is useless until its end. */
  firstStepBytes: 256 * 1024,
};
/** Replaying a row costs as much as so many bytes of entries. */
const ROW_BYTES = 256;
/**
 * One byte of slots is copied for so many bytes of changes. More make writes cheaper, and a replay longer.
 */
const CHANGES_PER_COPY = 2;
const LEAVES_PER_DB = SLOTS * MERKLE_LEAVES_PER_SLOT;
const END = MAX_STORED_DATABASES * SLOTS;

export interface SummaryLogDependencies {
  /** Whether the summaries describe exactly the records that were put. */
  readonly isExact: () => boolean;
  /** Whether the last commit failed. */
  readonly hasFailed: () => boolean;
  /** Returns a random number below 2^48. */
  readonly newLap: () => number;
  /** Whether the disk has this row. It may block, and throws if the disk cannot be read. */
  readonly hasRow: (key: Buffer) => boolean;
}

/**
 * Keeps the key counts and Merkle trees on disk, so that a start after a crash need not read the records.
 *
 * Promise: after each commit, the summary log describes exactly the records on disk, or it has no head.
 *
 * Each commit has a row with the new values of the leaves that it changes. In proportion to these, the
 * summary log also copies the other slots, in turn. After such a *lap* over all slots, the rows of
 * earlier laps are obsolete. Laps alternate between two *lanes* of row keys, and overwrite the rows there. So
 * the summary log's size depends on the number of leaves, not of keys, and no commit has to save all of them.
 */
export class SummaryLog implements CommitHooks, KeyCountAndMerkleChangeListener {
  /** The leaves that the gathering commit changes, counted over all databases. */
  private leaves = new Set<number>();
  private readonly flushed: number[] = [];
  private readonly row = new SummaryLogRowEncoder();
  private readonly tails = [0, 1].map(
    (lane) => new SummaryLogTailTrimmer(lane, (key) => this.world.hasRow(key)),
  );
  /** Where the row of the commit that is being filled goes. Undefined if it has none. */
  private filling: SummaryLogPosition | undefined;
  private hasHead: boolean;
  private dropsHead = false;
  /** The bytes of slots that are due to be copied. */
  private owedBytes = 0;

  constructor(
    private readonly summaries: KeyCountsAndMerkleTrees,
    private readonly world: SummaryLogDependencies,
    /** Undefined while there is no summary log to continue. */
    private place: SummaryLogPosition | undefined,
  ) {
    this.hasHead = place !== undefined;
  }

  /** Whether a commit is needed to complete, trim or withdraw the summary log, even if no record changes. */
  get wantsCommit(): boolean {
    if (this.world.hasFailed()) return false;
    if (!this.world.isExact()) return this.hasHead;
    return !this.hasHead || this.place === undefined || this.tails.some(({ isDue }) => isDue);
  }

  changed(db: number, slot: number, leaf: number): void {
    this.leaves.add(db * LEAVES_PER_DB + slot * MERKLE_LEAVES_PER_SLOT + leaf);
  }

  cleared(db: number): void {
    if (!this.flushed.includes(db)) this.flushed.push(db);
  }

  corrected(): void {
    this.place = undefined;
  }

  commitBegins(): void {
    const { world, leaves, flushed } = this;
    const isExact = world.isExact();
    if (!isExact) this.place = undefined;
    this.dropsHead = this.place === undefined && (this.hasHead || world.hasFailed());
    if (this.dropsHead) this.hasHead = false;
    if (isExact) this.place ??= { lane: 0, lap: world.newLap(), index: 0, cursor: 0 };
    this.filling = !this.hasHead || leaves.size + flushed.length > 0 ? this.place : undefined;
    if (this.filling !== undefined) {
      this.addChanges();
      this.copySlots(this.filling);
    }
    // A set that has lived long gets its new tables in V8's old generation, also when it is cleared.
    if (leaves.size > 0) this.leaves = new Set();
    if (flushed.length > 0) flushed.length = 0;
  }

  vanishes({ db, slot, hash, record }: RecordCacheEntry): void {
    const { trees } = this.summaries;
    if (this.filling !== undefined)
      this.row.vanished(
        db,
        slot * MERKLE_LEAVES_PER_SLOT + merkleLeafOf(hash),
        trees.hashA(db, hash, record!),
        trees.hashB(db, hash, record!),
      );
  }

  addTo(batch: WriteBatch): void {
    if (this.dropsHead) batch.del(KEY_COUNTS_ROW_KEY);
    if (this.filling !== undefined) this.addRow(batch, this.filling);
    if (this.hasHead) for (const tail of this.tails) tail.trim(batch);
  }

  private addRow(batch: WriteBatch, filling: SummaryLogPosition): void {
    const { lane, lap } = filling;
    const { isMeasured, mayBeTooHigh } = this.summaries.counts;
    const isCurrent = filling === this.place;
    batch.put(
      keyCountAndMerkleLogRowKey(lane, filling.index++),
      this.row.take(filling, isCurrent && isMeasured && !mayBeTooHigh),
    );
    this.tails[lane].wrote(filling);
    if (filling.cursor < END || !isCurrent) return;
    const head: SummaryLogHead = { lane, lap, rows: filling.index, nextLap: this.world.newLap() };
    batch.put(KEY_COUNTS_ROW_KEY, encodeJsonRow(head));
    this.hasHead = true;
    this.tails[lane].lapEnded(head);
    this.place = { lane: 1 - lane, lap: head.nextLap, index: 0, cursor: 0 };
  }

  private addChanges(): void {
    const { row } = this;
    for (const db of this.flushed) row.cleared(db);
    let lastDb = -1;
    for (const leaf of this.leaves) {
      const db = Math.floor(leaf / LEAVES_PER_DB);
      if (db !== lastDb) row.totals(db, this.summaries);
      lastDb = db;
      this.addLeaf(db, Math.floor(leaf / MERKLE_LEAVES_PER_SLOT) % SLOTS, leaf % MERKLE_LEAVES_PER_SLOT);
    }
    this.owedBytes += Math.ceil((ROW_BYTES + row.length) / CHANGES_PER_COPY);
  }

  private copySlots(place: SummaryLogPosition): void {
    if (this.hasHead && this.owedBytes < SUMMARY_LOG_COPY_LIMITS.stepBytes) return;
    const { row } = this;
    const { trees } = this.summaries;
    const enough = row.length + (this.hasHead ? this.owedBytes : SUMMARY_LOG_COPY_LIMITS.firstStepBytes);
    this.owedBytes = 0;
    for (const db of trees.databases) {
      const first = Math.max(0, place.cursor - db * SLOTS);
      if (first === 0) row.totals(db, this.summaries);
      for (let slot = first; slot < SLOTS; slot++) {
        if (trees.isEmpty(db, slot)) continue;
        this.copySlot(db, slot);
        place.cursor = db * SLOTS + slot + 1;
        if (row.length >= enough) return;
      }
    }
    place.cursor = END;
  }

  private copySlot(db: number, slot: number): void {
    const { trees } = this.summaries;
    for (let leaf = 0; leaf < MERKLE_LEAVES_PER_SLOT; leaf++)
      if (trees.leafA(db, slot, leaf) !== 0 || trees.leafB(db, slot, leaf) !== 0)
        this.addLeaf(db, slot, leaf);
  }

  private addLeaf(db: number, slot: number, leaf: number): void {
    const { counts, trees } = this.summaries;
    this.row.leaf(
      db,
      slot * MERKLE_LEAVES_PER_SLOT + leaf,
      // As signed numbers, the sums are not boxed.
      trees.leafA(db, slot, leaf) | 0,
      trees.leafB(db, slot, leaf) | 0,
      counts.slot(db, slot),
    );
  }
}
