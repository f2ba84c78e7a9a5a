import type { PartNumber } from './parts.js';

/** Beyond this many transactions that were given up, a new era begins. */
const GIVEN_UP_MAX = 256;
const WINDOW_MS = 100;

/** A transaction whose parts are all stored. Each shard is named with the last number that it has run. */
export type OrderRequest = readonly [id: string, era: number, shards: readonly (readonly [number, number])[]];

/** For each request the numbers of its parts, or null if it was given up. */
export interface OrderAnswer {
  readonly era: number;
  readonly numbers: readonly (readonly number[] | null)[];
  /**
   * No round runs parts of two windows. Otherwise the rounds of busy shards could overlap without end, and a
   * stream of changes would find no place at which all transactions are whole.
   */
  readonly window: number;
}

/** A shard asks for the outcome of its overdue parts, and gives up those that are not ordered. */
export interface Question {
  readonly shard: number;
  readonly overdue: readonly (readonly [id: string, era: number])[];
}

/** The transactions of one shard that it may not have run yet. The first has the number `ran + 1`. */
export interface Turns {
  ran: number;
  ids: string[];
}

export interface Resolution extends Turns {
  /** The last number that each shard has got. The sequence does not keep the shards of a transaction. */
  readonly given: readonly PartNumber[];
}

interface SavedSequence {
  era: number;
  givenUp: string[];
  turns: Record<number, Turns>;
}

/**
 * The one order of all transactions, which the first shard's register keeps.
 *
 * Promise: a transaction is either ordered or given up, and that outcome is final. An order is forgotten once
 * a shard is known to have run it. Those given up are forgotten with their *era*, in which nothing is ordered
 * afterwards.
 */
export class Sequence {
  private readonly state: SavedSequence;

  constructor(text: string | undefined) {
    this.state = text === undefined ? { era: 0, givenUp: [], turns: {} } : JSON.parse(text);
  }

  save(): string {
    return JSON.stringify(this.state);
  }

  /** `nowMs` is 0 if no stream of changes needs windows. */
  order(requests: readonly OrderRequest[], nowMs: number): OrderAnswer {
    const { state } = this;
    const numbers = requests.map(([id, era, shards]) => {
      // A later era is one that this register has lost with a majority's disks.
      if (era !== state.era || state.givenUp.includes(id)) return null;
      return shards.map(([shard, ran]) => {
        const turns = this.turnsOf(shard);
        if (ran > turns.ran) Object.assign(turns, { ran, ids: turns.ids.slice(ran - turns.ran) });
        return turns.ran + turns.ids.push(id);
      });
    });
    return { era: state.era, numbers, window: Math.floor(nowMs / WINDOW_MS) };
  }

  /** Returns the shard's turns. An overdue part that is not among them is never run, or has run. */
  resolve({ shard, overdue }: Question): Resolution {
    const { state } = this;
    const turns = this.turnsOf(shard);
    for (const [id, era] of overdue)
      if (era >= state.era && !turns.ids.includes(id) && !state.givenUp.includes(id)) state.givenUp.push(id);
    if (state.givenUp.length > GIVEN_UP_MAX) Object.assign(state, { era: state.era + 1, givenUp: [] });
    const given = Object.entries(state.turns).map(
      ([one, { ran, ids }]) => [Number(one), ran + ids.length] as const,
    );
    return { ...turns, given };
  }

  private turnsOf(shard: number): Turns {
    this.state.turns[shard] ??= { ran: 0, ids: [] };
    return this.state.turns[shard];
  }
}
