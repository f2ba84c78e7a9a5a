import type { RangeWrite } from '../../../storage/values/index.js';
import { ChunkedValueEditor, type MemoryMeter, type SliceableText } from '../../command-table/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { CommandWorkPacer, type PausableSteps } from '../../values/data-types/index.js';
import { alternateCuckooBucket, bucketInSubFilter, type CuckooItemHash } from './hashes.js';
import {
  type CuckooHeader,
  type CuckooParameters,
  type CuckooSubFilter,
  cuckooSubFiltersOf,
  decodeCuckooHeader,
  encodeCuckooHeader,
  nextSubFilter,
} from './layout.js';

/** A command that looks at more slots is refused. A million items in ten sub-filters need 40 %. */
const MAX_PROBES = 100_000_000;
/**
 * A compaction ends early when it has looked at this many slots, or has changed this many bytes. A refusal
 * would make every later delete fail. Tests lower the limits.
 */
export const CUCKOO_COMPACTION_LIMITS = { probes: 20_000_000, changedBytes: 4 * 1024 * 1024 };
/** A compaction reads this many slots at once, which costs as much as looking at `RUN_PROBES` single ones. */
const RUN_SLOTS = 256;
const RUN_PROBES = 32;
const FREE = 0;
const FREE_RUN = '\0'.repeat(RUN_SLOTS);
const NOWHERE = -1;

/**
 * A cuckoo filter for the time of one command. It chooses the same slots as RedisBloom. Changes stay here
 * until the command writes its `patches`.
 */
export class CuckooFilter {
  readonly bytes: ChunkedValueEditor;
  readonly shape: CuckooParameters;
  readonly filters: CuckooSubFilter[];
  /** The number of slots that the command has looked at. */
  probes = 0;
  private items: number;
  private deletes: number;

  constructor(
    readonly payload: SliceableText,
    meter: MemoryMeter,
    header: CuckooHeader = decodeCuckooHeader(payload),
  ) {
    this.bytes = new ChunkedValueEditor(payload, meter);
    this.shape = header;
    this.filters = cuckooSubFiltersOf(header);
    this.items = header.items;
    this.deletes = header.deletes;
  }

  get header(): CuckooHeader {
    const { buckets, bucketSize, iterations, expansion } = this.shape;
    const { items, deletes } = this;
    return { items, buckets, deletes, filters: this.filters.length, bucketSize, iterations, expansion };
  }

  get length(): number {
    return Math.max(this.payload.length, this.filters.at(-1)!.end);
  }

  /** Whether the next delete is followed by a compaction, because deletes exceed a tenth of the items. */
  get compactsNext(): boolean {
    return this.filters.length > 1 && this.deletes + 1 > (this.items - 1) * 0.1;
  }

  patches(): RangeWrite[] {
    this.bytes.write(0, encodeCuckooHeader(this.header));
    return this.bytes.patches(this.length);
  }

  has(trace: CuckooItemHash): boolean {
    return this.newestSlot(trace, trace.fingerprint) !== NOWHERE;
  }

  /** As in Redis, a bucket counts twice if it is both buckets of the item. */
  count({ fingerprint, bucket }: CuckooItemHash): number {
    let count = 0;
    for (const filter of this.filters)
      for (const one of [bucket, alternateCuckooBucket(fingerprint, bucket)]) {
        const start = this.startOf(filter, one);
        const end = start + this.shape.bucketSize;
        for (let at = start - 1; at !== NOWHERE;) {
          at = this.bytes.indexOf(fingerprint, at + 1, end);
          if (at !== NOWHERE) count++;
        }
      }
    return count;
  }

  /** Returns false if the filter is full and may not grow. */
  add(trace: CuckooItemHash): boolean {
    const slot = this.newestSlot(trace, FREE);
    if (slot !== NOWHERE) this.bytes.setByte(slot, trace.fingerprint);
    else if (!this.squeezeIn(trace)) {
      if (this.shape.expansion === 0) return false;
      this.filters.push(nextSubFilter(this.shape, this.filters));
      return this.add(trace);
    }
    this.items++;
    return true;
  }

  /** Like `remove`, with the compaction that may follow it. */
  *removeAndCompact(trace: CuckooItemHash): PausableSteps<boolean> {
    const { compactsNext } = this;
    const wasThere = this.remove(trace);
    if (wasThere && compactsNext) yield* this.compact(false);
    return wasThere;
  }

  /** Removes one copy of the item. Returns false if there is none. */
  remove(trace: CuckooItemHash): boolean {
    const slot = this.newestSlot(trace, trace.fingerprint);
    if (slot === NOWHERE) return false;
    this.bytes.setByte(slot, FREE);
    // CF.LOADCHUNK may have brought fingerprints that the header does not count.
    this.items = Math.max(0, this.items - 1);
    this.deletes++;
    return true;
  }

  /**
   * Moves fingerprints into older sub-filters, and drops the newest ones that are empty then. Unless it
   * `isThorough`, it ends after the first sub-filter that stays.
   */
  *compact(isThorough: boolean): PausableSteps {
    const { filters } = this;
    for (let index = filters.length - 1; index > 0 && !this.isExhausted; index--) {
      const isEmpty = yield* this.drain(index);
      if (isEmpty && index === filters.length - 1) filters.pop();
      else if (!isThorough) break;
    }
    this.deletes = 0;
  }

  private get isExhausted(): boolean {
    return (
      this.probes > CUCKOO_COMPACTION_LIMITS.probes ||
      this.bytes.changedBytes > CUCKOO_COMPACTION_LIMITS.changedBytes
    );
  }

  /** Returns whether the sub-filter is empty afterwards. */
  private *drain(index: number): PausableSteps<boolean> {
    const pace = new CommandWorkPacer();
    const { start, end } = this.filters[index];
    let isEmpty = true;
    for (let at = start; at < end; at += RUN_SLOTS) {
      const { probes } = this;
      const run = this.bytes.slice(at, Math.min(end, at + RUN_SLOTS));
      this.probes += RUN_PROBES;
      if (this.isExhausted) return false;
      for (let i = 0; i < run.length && run !== FREE_RUN; i++) {
        const fingerprint = run.charCodeAt(i);
        if (fingerprint === FREE) continue;
        if (this.isExhausted) return false;
        const bucket = Math.floor((at + i - start) / this.shape.bucketSize);
        if (this.addBefore(index, { fingerprint, bucket })) this.bytes.setByte(at + i, FREE);
        else isEmpty = false;
      }
      if (pace.isDueAfter(this.probes - probes)) yield;
    }
    return isEmpty;
  }

  /** An older sub-filter has no more buckets than a newer one, so the newer one's bucket gives its own. */
  private addBefore(index: number, trace: CuckooItemHash): boolean {
    for (let older = 0; older < index; older++) {
      const slot = this.slotIn(this.filters[older], trace, FREE);
      if (slot === NOWHERE) continue;
      this.bytes.setByte(slot, trace.fingerprint);
      return true;
    }
    return false;
  }

  /**
   * Takes a slot in the newest sub-filter, whose fingerprint moves to its other bucket, and so on. Undoes it
   * all and returns false if that leads to no free slot.
   */
  private squeezeIn({ fingerprint, bucket }: CuckooItemHash): boolean {
    const { bytes, shape } = this;
    const filter = this.filters.at(-1)!;
    const taken: number[] = [];
    let homeless = fingerprint;
    const swap = (slot: number): void => {
      const victim = bytes.byte(slot);
      bytes.setByte(slot, homeless);
      homeless = victim;
    };
    for (let round = 0, next = bucket; round < shape.iterations; round++) {
      taken.push(this.startOf(filter, next) + (round % shape.bucketSize));
      swap(taken[round]);
      next = alternateCuckooBucket(homeless, next);
      const free = this.slotInBucket(filter, next, FREE);
      if (free === NOWHERE) continue;
      swap(free);
      return true;
    }
    for (const slot of taken.reverse()) swap(slot);
    return false;
  }

  /** Returns the offset of the first of the item's slots that holds `wanted`, or NOWHERE. */
  private newestSlot(trace: CuckooItemHash, wanted: number): number {
    for (let index = this.filters.length - 1; index >= 0; index--) {
      const slot = this.slotIn(this.filters[index], trace, wanted);
      if (slot !== NOWHERE) return slot;
    }
    return NOWHERE;
  }

  private slotIn(filter: CuckooSubFilter, { fingerprint, bucket }: CuckooItemHash, wanted: number): number {
    const slot = this.slotInBucket(filter, bucket, wanted);
    return slot === NOWHERE
      ? this.slotInBucket(filter, alternateCuckooBucket(fingerprint, bucket), wanted)
      : slot;
  }

  private slotInBucket(filter: CuckooSubFilter, bucket: number, wanted: number): number {
    const start = this.startOf(filter, bucket);
    return this.bytes.indexOf(wanted, start, start + this.shape.bucketSize);
  }

  /** Returns the offset of a bucket that is about to be read, and counts its slots as probes. */
  private startOf({ start, buckets }: CuckooSubFilter, bucket: number): number {
    const { bucketSize } = this.shape;
    this.probes += bucketSize;
    if (this.probes > MAX_PROBES)
      throw new Refusal(
        `ERR this would look at more than ${MAX_PROBES} slots of a cuckoo filter: use fewer items at once`,
      );
    return start + bucketInSubFilter(buckets, bucket) * bucketSize;
  }
}
