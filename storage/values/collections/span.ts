import type { LargeElements } from './large-elements.js';

/**
 * Tells at which times something holds that was derived from large collections: between the expiries that mattered. It ends when one of them gets other
 * pages, since the result may name pages that are freed then.
 */
export class Span {
  /** Unix ms. */
  private from = Number.NEGATIVE_INFINITY;
  private until = Number.POSITIVE_INFINITY;
  private readonly states: readonly unknown[];

  constructor(private readonly sources: readonly LargeElements[]) {
    this.states = sources.flatMap(stateOf);
  }

  beginsAt(time: number): void {
    this.from = Math.max(this.from, time);
  }

  endsAt(time: number): void {
    this.until = Math.min(this.until, time);
  }

  includes(now: number): boolean {
    if (now < this.from || now >= this.until) return false;
    return this.sources.flatMap(stateOf).every((state, i) => state === this.states[i]);
  }
}

function stateOf({ tree, home }: LargeElements): unknown[] {
  return [tree, home?.saved];
}
