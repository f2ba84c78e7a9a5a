import { bisect } from '../../../storage/values/index.js';
import type { Centroids } from './centroids.js';

/**
 * Answers questions about a digest that has values, with Redis's rounding. A centroid's weight lies half on
 * each side of its mean, but a weight of 1 is an exact point, and so are the minimum and the maximum.
 */
export class Estimates {
  readonly total: number;
  private readonly means: Float64Array;
  private readonly weights: Float64Array;
  /** The weight below each centroid, and then the total. */
  private readonly below: Float64Array;
  private readonly last: number;

  constructor(
    { means, weights }: Centroids,
    private readonly min: number,
    private readonly max: number,
  ) {
    this.means = means;
    this.weights = weights;
    this.last = means.length - 1;
    this.below = new Float64Array(means.length + 1);
    for (let i = 0; i <= this.last; i++) this.below[i + 1] = this.below[i] + weights[i];
    this.total = this.below[means.length];
  }

  quantile(fraction: number): number {
    const { means, weights, last, min, max, total } = this;
    if (last === 0) return means[0];
    const rank = fraction * total;
    if (rank < 1) return min;
    if (rank < weights[0] / 2) return between(min, means[0], rank - 1, weights[0] / 2 - rank);
    const above = total - rank;
    if (above < 1 || (above === 1 && weights[last] > 1)) return max;
    if (above <= weights[last] / 2) return between(means[last], max, weights[last] / 2 - above, above - 1);
    const right = bisect(0, last, (i) => i > 0 && this.centre(i) > rank);
    const left = right - 1;
    const fromLeft = rank - this.centre(left) - this.pointAt(left);
    const toRight = this.centre(right) - rank - this.pointAt(right);
    if (fromLeft < 0) return means[left];
    return toRight <= 0 ? means[right] : between(means[left], means[right], fromLeft, toRight);
  }

  /** Returns the fraction of values below this one, plus half of those that equal it. */
  fractionBelow(value: number): number {
    const { means, weights, last, min, max, total } = this;
    if (value < min || value > max) return value < min ? 0 : 1;
    if (last === 0) return 0.5;
    if (value < means[0]) return this.tail(value - min, means[0] - min, weights[0]);
    if (value > means[last]) return 1 - this.tail(max - value, max - means[last], weights[last]);
    const right = bisect(0, last, (i) => means[i] >= value);
    if (means[right] === value) {
      if (right === last) return 1 - 0.5 / total;
      const end = bisect(0, last + 1, (i) => means[i] > value);
      return (this.below[right] + this.below[end]) / 2 / total;
    }
    const left = right - 1;
    const start = this.centre(left) + this.pointAt(left);
    const spread = this.centre(right) - this.pointAt(right) - start;
    if (spread === 0) return start / total;
    return (start + (spread * (value - means[left])) / (means[right] - means[left])) / total;
  }

  /** A value that is cut only in part stays in. */
  trimmedMean(lowCut: number, highCut: number): number {
    const { means, weights, below, last, total } = this;
    if (last === 0) return means[0];
    const [low, high] = [Math.floor(total * lowCut), Math.ceil(total * highCut)];
    let [sum, count] = [0, 0];
    for (let i = 0; i <= last && below[i] < high; i++) {
      // Redis applies each cut to the whole centroid, also if both cuts fall into it.
      const weight = Math.min(high - below[i], Math.max(0, weights[i] - Math.max(0, low - below[i])));
      sum += means[i] * weight;
      count += weight;
    }
    return sum / count;
  }

  /** Returns the fraction of values between an extreme and a point before the nearest centroid. */
  private tail(distance: number, width: number, weight: number): number {
    return (distance === 0 ? 0.5 : 1 + (distance / width) * (weight / 2 - 1)) / this.total;
  }

  private centre(i: number): number {
    return this.below[i] + this.weights[i] / 2;
  }

  /** Returns the weight on each side of a centroid that lies exactly at its mean. */
  private pointAt(i: number): number {
    return this.weights[i] === 1 ? 0.5 : 0;
  }
}

/** Interpolates by the distances to both ends. The first formula overflows near the largest doubles. */
function between(low: number, high: number, fromLow: number, toHigh: number): number {
  const width = fromLow + toHigh;
  const value = (low * toHigh + high * fromLow) / width;
  const finite = Number.isFinite(value) ? value : low * (toHigh / width) + high * (fromLow / width);
  return Math.max(low, Math.min(finite, high));
}
