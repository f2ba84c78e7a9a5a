import { toEnd } from '../../services/data-types/index.js';
import { SUMMARIZED, Totals } from './aggregators.js';
import type { SeriesDraft } from './draft.js';
import type { Rule } from './layout.js';
import { bucketEnd, type OpenBucket, resultOf } from './open-bucket.js';
import type { Sample } from './samples.js';
import { Selection } from './selection.js';
import { bucketStart, later, minus, plus, type Time } from './time.js';

/** The destinations of one source's rules. */
export interface Destinations {
  /** Returns undefined if the rule is dead. */
  of(rule: Rule): SeriesDraft | undefined;
  /** Adds a bucket that a new sample has closed. */
  add(rule: Rule, result: Sample): void;
}

export const NO_DESTINATIONS: Destinations = { of: () => undefined, add: () => {} };

/**
 * Keeps a rule's destination equal to the aggregation of its source. The bucket of the source's newest sample
 * is open, and gathers samples as they come. Any other change computes its buckets anew from the source.
 * Each method runs after the source has changed.
 */
export class Compaction {
  private readonly rule: Rule;

  constructor(
    private readonly source: SeriesDraft,
    private readonly index: number,
    private readonly destinations: Destinations,
  ) {
    this.rule = source.links.rules[index];
  }

  appended(sample: Sample): void {
    const { source, rule, index } = this;
    const old = source.openBuckets[index];
    const start = this.startOf(sample.time);
    const isNumber = !Number.isNaN(sample.value);
    let bucket = old ?? { start, totals: new Totals(), before: undefined };
    if (start > bucket.start) {
      const result = resultOf(rule, bucket, isNumber ? sample : undefined);
      if (result !== undefined) this.destinations.add(rule, result);
      bucket = {
        start,
        totals: new Totals(),
        before: rule.aggregator === 'twa' ? lastNumberOf(bucket) : undefined,
      };
    }
    // Only NaNs have followed the last number, so its bucket was closed without knowing where its line ends.
    if (isNumber && old?.totals.count === 0 && old.before !== undefined) this.refreshNeighbour(old.before);
    bucket.totals.add(sample.time, sample.value);
    source.setOpenBucket(index, bucket);
  }

  upserted(time: Time): void {
    this.refresh(time);
    this.refreshNeighbours(time, time);
  }

  /** `lastTime` is the time of the source's newest sample before the deletion. */
  removed(from: Time, to: Time, lastTime: Time): void {
    const { source, rule } = this;
    const wasOpen = this.startOf(lastTime);
    if (from < wasOpen) {
      this.destinations.of(rule)?.remove(bucketEnd(rule, from), minus(this.startOf(to), 1));
      this.refresh(from);
      if (to < wasOpen && this.startOf(to) > from) this.refresh(to);
    }
    if (source.last === undefined) source.setOpenBucket(this.index, undefined);
    else if (to >= wasOpen && from < bucketEnd(rule, lastTime)) {
      // If the open bucket has lost all its samples, an earlier one opens again and leaves the destination.
      const open = this.startOf(source.last.time);
      if (open < wasOpen) this.destinations.of(rule)?.remove(open, minus(wasOpen, 1));
      this.refresh(open);
    }
    this.refreshNeighbours(from, to);
  }

  private startOf(time: Time): Time {
    return later(0, bucketStart(this.rule, time));
  }

  private isOpen(start: Time): boolean {
    const { last } = this.source;
    return last !== undefined && start === this.startOf(last.time);
  }

  /** Computes the bucket of this time anew. */
  private refresh(time: Time): void {
    const { source, rule } = this;
    const bucket = this.gathered(this.startOf(time));
    const { start } = bucket;
    if (this.isOpen(start)) return source.setOpenBucket(this.index, bucket);
    const result = resultOf(rule, bucket, this.neighbour(bucketEnd(rule, start), false));
    const destination = this.destinations.of(rule);
    if (result === undefined) destination?.remove(start, start);
    else destination?.upsert(start, result.value);
  }

  /** A time-weighted average also depends on the nearest samples outside its bucket. */
  private refreshNeighbours(from: Time, to: Time): void {
    if (this.rule.aggregator !== 'twa') return;
    const before = this.neighbour(minus(from, 1), true);
    const after = this.neighbour(plus(to, 1), false);
    if (before !== undefined && before.time < this.startOf(from)) this.refreshNeighbour(before);
    if (after !== undefined && this.startOf(after.time) > to) this.refreshNeighbour(after);
    // An open bucket of NaNs is nobody's neighbour yet, but it remembers the last number.
    const open = this.source.openBuckets[this.index];
    if (after === undefined && open?.totals.count === 0)
      this.source.setOpenBucket(this.index, { ...open, before: this.neighbour(minus(open.start, 1), true) });
  }

  /**
   * Leaves a bucket alone if the rule has never seen it, or if the retention has taken some of its samples.
   */
  private refreshNeighbour({ time }: Sample): void {
    const { source } = this;
    const start = this.startOf(time);
    if (start < source.oldestKept) return;
    const isKnown = this.isOpen(start)
      ? source.openBuckets[this.index] !== undefined
      : this.destinations.of(this.rule)?.holds(start);
    if (isKnown) this.refresh(start);
  }

  private neighbour(time: Time, isBackwards: boolean): Sample | undefined {
    if (this.rule.aggregator !== 'twa') return undefined;
    return toEnd(new Selection(this.source).nearest(time, isBackwards, false));
  }

  private gathered(start: Time): OpenBucket {
    const { rule } = this;
    const selection = new Selection(this.source);
    const to = minus(bucketEnd(rule, start), 1);
    const totals = new Totals();
    for (const block of selection.blocks(start, to, false)) {
      const summary = SUMMARIZED.has(rule.aggregator) ? selection.summaryOf(block, start, to) : undefined;
      if (summary !== undefined) totals.addSummary(summary);
      else {
        const { times, values } = selection.samplesIn(block, start, to, false);
        for (let i = 0; i < times.length; i++) totals.add(times[i], values[i]);
      }
    }
    return { start, totals, before: this.neighbour(minus(start, 1), true) };
  }
}

function lastNumberOf({ totals, before }: OpenBucket): Sample | undefined {
  return totals.count > 0 ? { time: totals.lastTime, value: totals.last } : before;
}
