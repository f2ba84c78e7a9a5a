import type { Random } from '../../../cluster/environment.js';
import { fnv1a } from '../../../storage/values/writers.js';

/** A seeded random number generator (mulberry32). The same seed gives the same sequence. */
export class SimRandom implements Random {
  private state: number;

  constructor(seed: number | string) {
    this.state = fnv1a(String(seed)) | 0;
  }

  next(): number {
    this.state = (this.state + 0x6d2b79f5) | 0;
    let t = Math.imul(this.state ^ (this.state >>> 15), 1 | this.state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  }

  /** Returns a random integer in [0, below). */
  below(below: number): number {
    return Math.floor(this.next() * below);
  }

  between(from: number, to: number): number {
    return from + this.next() * (to - from);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  shuffled<T>(list: readonly T[]): T[] {
    return list
      .map((one) => ({ one, at: this.next() }))
      .sort((a, b) => a.at - b.at)
      .map(({ one }) => one);
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)];
  }
}
