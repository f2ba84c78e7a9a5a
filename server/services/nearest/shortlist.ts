import { MinHeap } from '../../../storage/values/index.js';
import type { Collector } from './block.js';

/** A new cut is chosen from at most so many bounds. */
const SAMPLED = 256;

/** The vectors with the lowest bounds in one pass: about `width` of them, and at most twice as many. */
export class Shortlist implements Collector {
  /** True once a vector may have been left out, whose bound is then at least `cut`. */
  isPartial = false;
  offered = 0;
  private readonly labels: string[] = [];
  private readonly bounds: number[] = [];
  /** The places that are left after `close`. They are not sorted, since most searches take only a few. */
  private readonly left = new MinHeap<number>((a, b) => this.bounds[a] < this.bounds[b]);

  constructor(
    public width: number,
    public cut: number,
    private readonly isWanted: (label: string) => boolean,
  ) {}

  get size(): number {
    return this.left.size;
  }

  /** The lowest bound after `close`, unless the list is empty. */
  get least(): number | undefined {
    return this.size === 0 ? undefined : this.bounds[this.left.first!];
  }

  offer(label: string, given: number): void {
    this.offered++;
    const bound = Number.isNaN(given) ? Number.NEGATIVE_INFINITY : given;
    if ((this.isPartial && bound >= this.cut) || !this.isWanted(label)) return;
    this.labels.push(label);
    if (this.bounds.push(bound) >= 2 * this.width) this.trim();
  }

  close(): void {
    for (let i = 0; i < this.bounds.length; i++) this.left.push(i);
  }

  /** Removes the vector with the `least` bound, and returns its label. */
  take(): string {
    return this.labels[this.left.pop()!];
  }

  private trim(): void {
    const { labels, bounds, width } = this;
    const size = bounds.length;
    const sample = new Float64Array(Math.min(SAMPLED, size));
    for (let i = 0; i < sample.length; i++) sample[i] = bounds[Math.floor((i * size) / sample.length)];
    const cut = sample.sort()[Math.floor((sample.length * (width - 1)) / size)];
    let ties = width;
    for (let i = 0; i < size; i++) if (bounds[i] < cut) ties--;
    let kept = 0;
    for (let i = 0; i < size; i++)
      if (bounds[i] < cut || (bounds[i] === cut && ties-- > 0)) {
        labels[kept] = labels[i];
        bounds[kept++] = bounds[i];
      }
    labels.length = bounds.length = kept;
    this.cut = cut;
    this.isPartial = true;
  }
}
