import type { SimRandom } from '../world/sim-random.js';
import { SharedBank, SharedLock, SharedObject, type Wish } from './objects.js';
import type { Step } from './step.js';

/**
 * What programs use scripts for: locks, limits and transfers. A script may touch keys that it has not named,
 * as long as they are in the slot.
 */

/**
 * A lock that counts in a second key how often it was taken, so that who comes too late is known by its
 * number.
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

/** Requests, and how many of them were let through. */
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
