import type { Aggregator } from './choices.js';
import type { Sample } from './samples.js';
import { distance, type Time } from './time.js';

/** What a chunk knows of its values without unpacking them. `count` leaves out the NaNs. */
export interface Summary {
  readonly count: number;
  readonly nans: number;
  readonly sum: number;
  readonly least: number;
  readonly greatest: number;
}

/** The aggregators that need nothing but summaries. */
export const SUMMARIZED: ReadonlySet<Aggregator> = new Set<Aggregator>([
  'min',
  'max',
  'sum',
  'avg',
  'count',
  'range',
  'countnan',
  'countall',
]);

/** The factor of `Totals.scaledSum`. A power of two changes no digit. */
export const SCALE = 2 ** -64;

/**
 * All that any aggregator needs to know of a bucket's samples. They are added by rising time, or by falling
 * time. Only `nans` takes notice of a NaN.
 */
export class Totals implements Summary {
  count = 0;
  nans = 0;
  sum = 0;
  /** The sum times `SCALE`. It gives the average where `sum` has overflowed. */
  scaledSum = 0;
  least = Number.POSITIVE_INFINITY;
  greatest = Number.NEGATIVE_INFINITY;
  /**
   * `deviations` and `squares` add up the values' distances from this origin, and their squares. With the
   * first value as the origin, a small variance of large values keeps its digits.
   */
  origin = 0;
  deviations = 0;
  squares = 0;
  firstTime: Time = 0;
  first = Number.NaN;
  lastTime: Time = 0;
  last = Number.NaN;
  /** The area under the straight lines that join the samples, from `firstTime` to `lastTime`. */
  area = 0;

  add(time: Time, value: number): void {
    if (Number.isNaN(value)) {
      this.nans++;
      return;
    }
    if (this.count++ === 0) {
      this.origin = this.first = this.last = value;
      this.firstTime = this.lastTime = time;
    } else if (time < this.firstTime) {
      this.area += ((value + this.first) * distance(time, this.firstTime)) / 2;
      this.firstTime = time;
      this.first = value;
    } else {
      this.area += ((value + this.last) * distance(time, this.lastTime)) / 2;
      this.lastTime = time;
      this.last = value;
    }
    this.sum += value;
    this.scaledSum += value * SCALE;
    if (value < this.least) this.least = value;
    if (value > this.greatest) this.greatest = value;
    const deviation = value - this.origin;
    this.deviations += deviation;
    this.squares += deviation * deviation;
  }

  /** Adds a whole chunk. Only the `SUMMARIZED` aggregators are right afterwards. */
  addSummary({ count, nans, sum, least, greatest }: Summary): void {
    this.count += count;
    this.nans += nans;
    this.sum += sum;
    this.scaledSum += sum * SCALE;
    if (least < this.least) this.least = least;
    if (greatest > this.greatest) this.greatest = greatest;
  }
}

/** Whether the bucket holds a sample that the aggregator takes notice of. */
export function hasInput(aggregator: Aggregator, { count, nans }: Summary): boolean {
  if (aggregator === 'countnan') return nans > 0;
  return count > 0 || (aggregator === 'countall' && nans > 0);
}

/**
 * The aggregator's result from a bucket's own samples. Without any, sums and counts are 0, and the rest NaN.
 */
export function aggregate(aggregator: Aggregator, totals: Totals): number {
  const { count, nans, sum } = totals;
  if (aggregator === 'sum') return sum;
  if (aggregator === 'count') return count;
  if (aggregator === 'countnan') return nans;
  if (aggregator === 'countall') return count + nans;
  if (count === 0) return Number.NaN;
  switch (aggregator) {
    case 'min':
      return totals.least;
    case 'max':
      return totals.greatest;
    case 'range':
      return totals.greatest - totals.least;
    case 'avg':
      return Number.isFinite(sum) ? sum / count : totals.scaledSum / count / SCALE;
    case 'first':
      return totals.first;
    case 'last':
      return totals.last;
    case 'var.p':
      return variance(totals, count);
    case 'var.s':
      return variance(totals, count - 1);
    case 'std.p':
      return Math.sqrt(variance(totals, count));
    case 'std.s':
      return Math.sqrt(variance(totals, count - 1));
    case 'twa':
      return weightedAverage(totals, 0, 0, undefined, undefined);
  }
}

function variance({ count, deviations, squares }: Totals, divisor: number): number {
  return count === 1 ? 0 : Math.max(0, squares - (deviations * deviations) / count) / divisor;
}

/**
 * The time-weighted average from `from` to `to`: the mean height of the straight lines that join the samples.
 * `before` and `after` are the nearest samples outside. Where one is missing, the lines end at the bucket's
 * own first or last sample.
 */
export function weightedAverage(
  totals: Totals,
  from: Time,
  to: Time,
  before: Sample | undefined,
  after: Sample | undefined,
): number {
  if (totals.count === 0) {
    if (before === undefined || after === undefined) return Number.NaN;
    return (heightAt(from, before, after) + heightAt(to, before, after)) / 2;
  }
  const area = areaOf(totals, from, to, before, after);
  const width = distance(before ? from : totals.firstTime, after ? to : totals.lastTime);
  return width === 0 ? totals.last : area / width;
}

/** The area that `weightedAverage` divides, for a bucket that holds a sample. */
export function areaOf(
  totals: Totals,
  from: Time,
  to: Time,
  before: Sample | undefined,
  after: Sample | undefined,
): number {
  const { firstTime, first, lastTime, last } = totals;
  let { area } = totals;
  if (before !== undefined) {
    const height = heightAt(from, before, { time: firstTime, value: first });
    area += ((height + first) * distance(from, firstTime)) / 2;
  }
  if (after !== undefined) {
    const height = heightAt(to, { time: lastTime, value: last }, after);
    area += ((last + height) * distance(lastTime, to)) / 2;
  }
  return area;
}

function heightAt(time: Time, a: Sample, b: Sample): number {
  return a.value + ((b.value - a.value) * distance(a.time, time)) / distance(a.time, b.time);
}
