import type { Summary } from './aggregators.js';
import { type Block, encodeTail, tailOf } from './block.js';
import type { Filters } from './range-options.js';
import { countBefore, countUpTo, noSamples, type Sample, type Samples, sampleAt, sliced } from './samples.js';
import type { Series } from './series.js';
import { later, MAX_TIME, type Time } from './time.js';

/** Work that yields an empty batch wherever its caller may pause, and then returns a result. */
export type Search<T> = Generator<Samples, T>;

/**
 * The samples of a series that a query sees: those within the retention that pass its filters, and a rule's
 * open bucket for `LATEST`. All ranges include both ends.
 */
export class Selection {
  private readonly latest: Block | undefined;

  constructor(
    private readonly series: Series,
    private readonly filters: Filters = {},
    latest?: Sample,
  ) {
    const isNewest = latest !== undefined && (series.last === undefined || latest.time > series.last.time);
    this.latest = isNewest ? tailOf(encodeTail({ times: [latest.time], values: [latest.value] })) : undefined;
  }

  /** Yields the blocks that may hold samples of the range. */
  *blocks(from: Time, to: Time, isReversed: boolean): Generator<Block, void> {
    const { latest, series, filters } = this;
    const kept = later(from, series.oldestKept);
    const hasLatest = latest !== undefined && latest.first >= kept && latest.first <= to;
    if (hasLatest && isReversed) yield latest;
    if (filters.times === undefined) yield* series.blocks(kept, to, isReversed);
    else yield* this.blocksAt(filters.times, kept, to, isReversed);
    if (hasLatest && !isReversed) yield latest;
  }

  /** Whether all samples of the block are selected and lie in the range. */
  takesAll({ first, last }: Block, from: Time, to: Time): boolean {
    const isFiltered = this.filters.times !== undefined || this.filters.values !== undefined;
    return !isFiltered && first >= from && last <= to && first >= this.series.oldestKept;
  }

  /** The block's summary, if it can stand for the block's samples in this range. */
  summaryOf(block: Block, from: Time, to: Time): Summary | undefined {
    const { summary } = block;
    return summary && Number.isFinite(summary.sum) && this.takesAll(block, from, to) ? summary : undefined;
  }

  /** The selected samples of the block that lie in the range, in the order of the walk. */
  samplesIn(block: Block, from: Time, to: Time, isReversed: boolean): Samples {
    const { summary } = block;
    const { values } = this.filters;
    if (summary && values && (summary.greatest < values[0] || summary.least > values[1])) return noSamples();
    let samples = block.samples();
    if (!this.takesAll(block, from, to)) {
      const start = countBefore(samples.times, later(from, this.series.oldestKept));
      samples = filtered(sliced(samples, start, countUpTo(samples.times, to)), this.filters);
    }
    return isReversed ? { times: samples.times.reverse(), values: samples.values.reverse() } : samples;
  }

  /** Finds the first sample from `time` on, or the last one up to it. */
  *nearest(time: Time, isBackwards: boolean, takesNaN: boolean): Search<Sample | undefined> {
    const [from, to] = isBackwards ? [0, time] : [time, MAX_TIME];
    for (const block of this.blocks(from, to, isBackwards)) {
      if (takesNaN || block.summary?.count !== 0) {
        const samples = this.samplesIn(block, from, to, isBackwards);
        const at = samples.values.findIndex((value) => takesNaN || !Number.isNaN(value));
        if (at >= 0) return sampleAt(samples, at);
      }
      yield noSamples();
    }
    return undefined;
  }

  /** Goes straight to the blocks of these times, so that the blocks between them cost nothing. */
  private *blocksAt(all: readonly Time[], from: Time, to: Time, isReversed: boolean): Generator<Block, void> {
    const times = all.slice(countBefore(all, from), countUpTo(all, to));
    let block: Block | undefined;
    for (const time of isReversed ? times.reverse() : times) {
      if (block !== undefined && time >= block.first && time <= block.last) continue;
      [block] = this.series.blocks(time, time);
      if (block !== undefined) yield block;
    }
  }
}

function filtered(samples: Samples, { times, values }: Filters): Samples {
  if (times === undefined && values === undefined) return samples;
  const passed = noSamples();
  for (let i = 0; i < samples.times.length; i++) {
    const time = samples.times[i];
    const value = samples.values[i];
    if (values !== undefined && !(value >= values[0] && value <= values[1])) continue;
    if (times !== undefined && times[countBefore(times, time)] !== time) continue;
    passed.times.push(time);
    passed.values.push(value);
  }
  return passed;
}
