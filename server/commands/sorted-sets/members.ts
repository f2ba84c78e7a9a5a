import type { LargeElements, Ranked } from '../../../storage/values/index.js';
import { byScore, type Scored, strtod } from '../../formats/index.js';
import type { Elements } from '../../table/index.js';

/** The members of a sorted set by their ranks, lowest score first. */
export interface Members {
  readonly size: number;
  /** Those from one rank up to another. */
  slice(start: number, end: number): readonly Scored[];
  /** The first rank at which `fits` is true; it is so from there on. `size`: it never is. */
  rankWhere(fits: (one: Scored) => boolean): number;
  /** How many come before this one, which is among them. */
  rankOf(one: Scored): number;
}

export function membersIn(set: Elements): Members {
  return set.large === undefined ? new FewMembers(set) : new ManyMembers(set.large);
}

class FewMembers implements Members {
  private readonly all: readonly Scored[];

  constructor(set: Elements) {
    this.all = Array.from(set, ([member, text]): Scored => [member, strtod(text)!]).sort(byScore);
  }

  get size(): number {
    return this.all.length;
  }

  slice(start: number, end: number): readonly Scored[] {
    return this.all.slice(start, end);
  }

  rankWhere(fits: (one: Scored) => boolean): number {
    const at = this.all.findIndex(fits);
    return at < 0 ? this.size : at;
  }

  rankOf(one: Scored): number {
    return this.rankWhere((other) => byScore(other, one) >= 0);
  }
}

/** Goes by the set's second tree. */
class ManyMembers implements Members {
  constructor(private readonly elements: LargeElements) {}

  get size(): number {
    return this.elements.size;
  }

  slice(start: number, end: number): readonly Scored[] {
    return this.elements.scores.slice(start, end).map(scored);
  }

  rankWhere(fits: (one: Scored) => boolean): number {
    return this.elements.scores.countUntil((one) => fits(scored(one)));
  }

  rankOf([name, score]: Scored): number {
    return this.elements.scores.countBefore({ score, name });
  }
}

function scored({ name, score }: Ranked): Scored {
  return [name, score];
}
