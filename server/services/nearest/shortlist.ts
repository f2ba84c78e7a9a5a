import type { Collector } from './block.js';

/** The vectors with the lowest bounds in one pass. */
export class Shortlist implements Collector {
  /** True once a vector may have been left out, whose bound is then at least `cut`. */
  isPartial = false;
  offered = 0;
  private labels: string[] = [];
  private bounds: number[] = [];

  constructor(
    public width: number,
    public cut: number,
    private readonly isWanted: (label: string) => boolean,
  ) {}

  offer(label: string, given: number): void {
    this.offered++;
    const bound = Number.isNaN(given) ? Number.NEGATIVE_INFINITY : given;
    if ((this.isPartial && bound >= this.cut) || !this.isWanted(label)) return;
    this.labels.push(label);
    if (this.bounds.push(bound) >= 2 * this.width) this.trim();
  }

  /** Returns the vectors, with the nearest last. */
  sorted(): { label: string; bound: number }[] {
    const list = this.labels.map((label, i) => ({ label, bound: this.bounds[i] }));
    return list.sort((a, b) => (a.bound < b.bound ? 1 : a.bound > b.bound ? -1 : 0));
  }

  private trim(): void {
    const { labels, bounds, width } = this;
    const sorted = new Float64Array(bounds).sort();
    const cut = sorted[width - 1];
    let ties = width - sorted.indexOf(cut);
    this.labels = [];
    this.bounds = [];
    for (let i = 0; i < bounds.length; i++)
      if (bounds[i] < cut || (bounds[i] === cut && ties-- > 0)) {
        this.labels.push(labels[i]);
        this.bounds.push(bounds[i]);
      }
    this.cut = cut;
    this.isPartial = true;
  }
}
