import { MinHeap } from '../../../../storage/values/index.js';
import { Pace, type Sliced } from '../pace.js';

export interface Hit {
  readonly name: string;
  readonly distance: number;
}

/** The memory of a hit with a usual name. */
export const HIT_BYTES = 128;

/** A vector that is not finite has no distance, and comes last. */
function rankOf({ distance }: Hit): number {
  return Number.isNaN(distance) ? Number.POSITIVE_INFINITY : distance;
}

/** Names decide between equal distances, so that the order is the same on every node. */
function isWorse(a: Hit, b: Hit): boolean {
  return rankOf(a) === rankOf(b) ? a.name > b.name : rankOf(a) > rankOf(b);
}

/** Keeps the `count` nearest of the hits that lie within a radius. */
export class Best {
  private readonly worstFirst = new MinHeap(isWorse);

  constructor(
    private readonly count: number,
    private readonly radius: number,
  ) {}

  get missing(): number {
    return this.count - this.worstFirst.size;
  }

  /** A hit that is farther than this cannot be among the best. */
  get reach(): number {
    return this.missing > 0 ? this.radius : Math.min(this.radius, rankOf(this.worstFirst.first!));
  }

  offer(name: string, distance: number): void {
    if (distance > this.reach) return;
    this.worstFirst.push({ name, distance });
    if (this.missing < 0) this.worstFirst.pop();
  }

  /** Gives the hits away, the nearest first. */
  *take(): Sliced<Hit[]> {
    const hits: Hit[] = [];
    for (const pace = new Pace(); this.worstFirst.size > 0; ) {
      hits.push(this.worstFirst.pop()!);
      if (pace.isDueAfter(0)) yield;
    }
    return hits.reverse();
  }
}
