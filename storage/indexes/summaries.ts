import { DATABASES, type RecordObserver } from '../records/index.js';
import { type KeyRecord, UNKNOWN } from '../values/index.js';
import type { LiveCounts } from './live-counts.js';
import type { SlotTrees } from './slot-trees.js';

/** What a clean stop keeps of the summaries. */
export interface SavedSummaries {
  readonly counts: Buffer;
  readonly trees: Buffer;
  /** Which keys there can be on the disk: see `Uncached`. */
  readonly keys?: Buffer | undefined;
}

/** What is known about all records of this node without reading them. */
export class Summaries implements RecordObserver {
  /**
   * Of each database; goes up with everything but a change of a record. Whoever has looked at the summaries and at the disk to put the ones right
   * by the other must not do so when somebody else has done it meanwhile.
   */
  readonly rectified: number[] = Array(DATABASES).fill(0);
  /** A database is about to be cleared; `isAll`: what is told of it then is all there is. */
  onClear: (db: number, isAll: boolean) => void = () => {};
  /** A record of this place was found damaged: its leaf has to be summed again. */
  onDoubt: (db: number, slot: number, hash: number) => void = () => {};
  /** Which keys there can be on the disk, to be kept with the summaries; undefined: any. */
  knownKeys: () => Buffer | undefined = () => undefined;

  constructor(
    readonly counts: LiveCounts,
    readonly trees: SlotTrees,
  ) {}

  changed(
    db: number,
    slot: number,
    hash: number,
    before: KeyRecord | null,
    after: KeyRecord | null,
    key: string,
  ): void {
    this.counts.changed(db, slot, hash, before, after, key);
    // What a damaged record was in the trees is not known either: its leaf is summed again.
    this.trees.changed(db, slot, hash, before === UNKNOWN ? null : before, after);
  }

  cleared(db: number, isAll = false): void {
    this.onClear(db, isAll);
    this.rectified[db]++;
    this.counts.cleared(db);
    this.trees.cleared(db);
  }

  doubted(db: number, slot: number, hash: number): void {
    this.onDoubt(db, slot, hash);
  }

  blank(): Summaries {
    return new Summaries(this.counts.blank(), this.trees.blank());
  }

  copy(): Summaries {
    const copy = this.blank();
    copy.addAll(this, 1);
    return copy;
  }

  /** Adds everything in `from`, or with -1 takes it out. */
  addAll(from: Summaries, times: 1 | -1): void {
    this.counts.addAll(from.counts, times);
    this.trees.addAll(from.trees, times);
  }

  /** Once nothing is written any more. */
  save(): SavedSummaries {
    return { counts: this.counts.save(), trees: this.trees.save(), keys: this.knownKeys() };
  }

  /** Takes what `save` kept; false, and nothing is taken, when it does not fit. */
  restore(saved: SavedSummaries): boolean {
    const kept = this.blank();
    if (!kept.counts.restore(saved.counts) || !kept.trees.restore(saved.trees)) return false;
    this.addAll(kept, 1);
    this.counts.isMeasured = kept.counts.isMeasured;
    return true;
  }
}
