import type { Edit } from '../../../cluster/versions/collection-edit.js';
import type { ElementMap } from '../../../storage/values/collections/collection.js';
import type { Version } from '../../../storage/values/key-record.js';
import { textOf } from '../../../storage/values/record.js';
import { type CollectionType, HASH, LIST } from '../../../storage/values/version-type.js';
import type { SimRandom } from '../world/sim-random.js';
import { count } from './client-habits.js';
import type { Moment } from './stream-commands.js';

export type Elements = ElementMap;

/** What came of a move: it has certainly happened, or certainly not, or nobody knows. */
export type Fate = 'done' | 'not done' | 'unknown';

/** Something that clients do to one collection, so that afterwards it can be told what has to be in it. */
export interface Game {
  readonly key: string;
  readonly type: CollectionType;
  /** `value` is used for nothing else. */
  next(random: SimRandom, value: string): Move;
  /** What is wrong with what is there when all is healed. After a flush nothing need be there. */
  faults(elements: Elements, wasFlushed: boolean): string[];
}

export interface Move {
  readonly name: string;
  /** What is to be done to these elements. It may be asked again after a try that did nothing. */
  edits(elements: Elements, moment: Moment): readonly Edit[];
  /** `elements`: what there was before. */
  answered(fate: Fate, elements: Elements): void;
}

/** A hash of counters: every acknowledged increment counts once, wherever it was made. */
export class Tally implements Game {
  readonly type = HASH;
  private readonly counted = new Map<string, number>();
  private readonly mayBeCounted = new Map<string, number>();

  constructor(readonly key: string) {}

  next(random: SimRandom): Move {
    const name = random.pick(['a', 'b', 'c']);
    return {
      name: `count ${name}`,
      edits: () => [{ name, to: { add: 1 } }],
      answered: (fate) => {
        if (fate !== 'not done') count(this.mayBeCounted, name);
        if (fate === 'done') count(this.counted, name);
      },
    };
  }

  faults(elements: Elements, wasFlushed: boolean): string[] {
    return [...this.mayBeCounted].flatMap(([name, most]) => {
      const least = wasFlushed ? 0 : (this.counted.get(name) ?? 0);
      const element = elements.get(name);
      const value = element === undefined ? 0 : Number(textOf(element));
      return value < least || value > most
        ? [`says ${value} of ${name} after ${least} to ${most} increments`]
        : [];
    });
  }
}

/**
 * A list as a queue: what was pushed was popped, or is there, once. Two sides of a partition may pop the
 * same.
 */
export class Queue implements Game {
  readonly type = LIST;
  private readonly pushed = new Set<string>();
  private readonly mayBePushed = new Set<string>();
  private readonly popped = new Set<string>();
  /** Pops of which nobody knows whether they took something, and what. */
  private unknownPops = 0;

  constructor(readonly key: string) {}

  next(random: SimRandom, value: string): Move {
    return random.chance(0.5) ? this.push(value) : this.pop();
  }

  private push(value: string): Move {
    return {
      name: `push ${value}`,
      edits: () => [{ at: 'last', to: value }],
      answered: (fate) => {
        if (fate !== 'not done') this.mayBePushed.add(value);
        if (fate === 'done') this.pushed.add(value);
      },
    };
  }

  private pop(): Move {
    // Its page may be gone when the answer comes (seed 7384 of --pages).
    let first: readonly [string, Version] | undefined;
    return {
      name: 'pop',
      edits: (elements) => {
        first = elements[Symbol.iterator]().next().value;
        return first === undefined ? [] : [{ name: first[0], to: null }];
      },
      answered: (fate) => {
        if (fate === 'unknown') this.unknownPops++;
        else if (fate === 'done' && first !== undefined) this.popped.add(textOf(first[1])!);
      },
    };
  }

  faults(elements: Elements, wasFlushed: boolean): string[] {
    const there = Array.from(elements, ([, element]) => textOf(element)!);
    const found = there.flatMap((one) => {
      if (this.popped.has(one)) return [`has ${one} again, which was popped`];
      return this.mayBePushed.has(one) ? [] : [`has ${one}, which nobody pushed`];
    });
    if (new Set(there).size < there.length) found.push('has something twice');
    const lost = [...this.pushed].filter((one) => !this.popped.has(one) && !there.includes(one));
    if (!wasFlushed && lost.length > this.unknownPops)
      found.push(`has lost ${lost.join(' ')}, and ${this.unknownPops} pops may have taken something`);
    return found;
  }
}
