import type { Collector } from './block.js';

/** A new cut is chosen from at most so many bounds. */
const SAMPLED = 256;

/** The vectors with the lowest bounds in one pass: about `width` of them, and at most twice as many. */
export class Shortlist implements Collector {
  /** True once a vector may have been left out, whose bound is then at least `cut`. */
  isPartial = false;
  offered = 0;
  private readonly labels: string[] = [];
  /** After `close` this is a binary heap, since most searches take only the first few. */
  private readonly bounds: number[] = [];

  constructor(
    public width: number,
    public cut: number,
    private readonly isWanted: (label: string) => boolean,
  ) {}

  get size(): number {
    return this.bounds.length;
  }

  /** The lowest bound after `close`, unless the list is empty. */
  get least(): number | undefined {
    return this.bounds[0];
  }

  offer(label: string, given: number): void {
    this.offered++;
    const bound = Number.isNaN(given) ? Number.NEGATIVE_INFINITY : given;
    if ((this.isPartial && bound >= this.cut) || !this.isWanted(label)) return;
    this.labels.push(label);
    if (this.bounds.push(bound) >= 2 * this.width) this.trim();
  }

  close(): void {
    for (let i = (this.size >> 1) - 1; i >= 0; i--) this.sink(i, this.labels[i], this.bounds[i]);
  }

  /** Removes the vector with the `least` bound, and returns its label. */
  take(): string {
    const [first] = this.labels;
    const [label, bound] = [this.labels.pop()!, this.bounds.pop()!];
    if (this.size > 0) this.sink(0, label, bound);
    return first;
  }

  private sink(from: number, label: string, bound: number): void {
    const { labels, bounds } = this;
    let at = from;
    for (let child = 2 * at + 1; child < bounds.length; child = 2 * at + 1) {
      if (child + 1 < bounds.length && bounds[child + 1] < bounds[child]) child++;
      if (bounds[child] >= bound) break;
      labels[at] = labels[child];
      bounds[at] = bounds[child];
      at = child;
    }
    labels[at] = label;
    bounds[at] = bound;
  }

  private trim(): void {
    const { labels, bounds, width, size } = this;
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
