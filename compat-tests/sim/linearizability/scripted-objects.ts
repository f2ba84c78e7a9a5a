import type { SimRandom } from '../world/sim-random.js';
import { SharedBank, SharedLock, SharedObject, type Wish } from './objects.js';
import type { Step } from './step.js';

/**
 * Typical uses of scripts: locks, rate limits and transfers. A script may use keys that it has not declared,
 * if they are in the same slot.
 */

/**
 * A lock whose second key counts the acquisitions. The count is a fencing token that identifies a stale
 * holder.
 */
export class ScriptedLock extends SharedLock {
  override choose(client: string, unique: string, random: SimRandom, nowMs: number): Wish {
    return byScript(super.choose(client, unique, random, nowMs), random);
  }

  protected override take(value: string, expireAt: number): Step {
    return { do: 'lock', value, expireAt };
  }
}

const MOST_LET = 20;

/** A rate limiter. The first key counts all requests, and the second those that were admitted. */
export class ScriptedLimit extends SharedObject {
  choose(_client: string, _unique: string, random: SimRandom): Wish {
    const [, through] = this.keys;
    if (random.chance(0.75))
      return byScript({ step: { do: 'limit', most: MOST_LET }, keys: this.keys }, random);
    if (random.chance(0.2)) return byScript({ step: { do: 'del' }, keys: [through] }, random);
    return byScript({ step: { do: 'get' }, keys: this.keys }, random);
  }
}

export class ScriptedBank extends SharedBank {
  override choose(client: string, unique: string, random: SimRandom): Wish {
    return byScript(super.choose(client, unique, random), random);
  }
}

function byScript(wish: Wish, random: SimRandom): Wish {
  return { ...wish, declared: random.below(wish.keys.length + 1) };
}
