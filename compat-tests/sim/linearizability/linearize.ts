import type { Event, History } from './history.js';
import { type Held, NOTHING, takeStep, visibleAt, words } from './step.js';

/** The result of checking a history for linearizability. */
export type Verdict =
  | { readonly kind: 'linearizable' }
  /** No order of the operations explains their results. */
  | { readonly kind: 'anomaly'; readonly why: string }
  /** The search reached its limit of tries without a result. */
  | { readonly kind: 'undecided' };

const MOST_TRIES = 2_000_000;
const LAST_SHOWN = 8;

/**
 * Checks whether a history is linearizable (Herlihy and Wing 1990): some order of the operations, each taking
 * effect between its invocation and response, must explain all results. An operation with an unknown outcome
 * may take effect at any time after its invocation, or never.
 *
 * The search is Wing and Gong's, with Lowe's cache of failed configurations and three sound pruning rules:
 * - An operation that fits, and whose result shows that it changed nothing, is placed at once.
 * - Among equal operations with unknown outcomes, the earliest is placed first.
 * - An operation with an unknown outcome that no client can have observed is left out.
 */
export function linearize(history: Pick<History, 'keys' | 'events'>, mostTries = MOST_TRIES): Verdict {
  return new Search(history).run(mostTries);
}

/** A completed operation that the search has not yet ordered, in a linked list sorted by invocation. */
interface Place {
  readonly event: Event;
  readonly index: number;
  before: Place | undefined;
  after: Place | undefined;
}

/**
 * A queue of interchangeable operations with unknown outcomes. The search tries only the earliest unplaced
 * one.
 */
interface Unknowns {
  readonly events: readonly Event[];
  readonly index: number;
  placed: number;
}

interface Move {
  readonly event: Event;
  readonly of: Place | Unknowns;
  readonly state: State;
  /** True if the operation leaves the state unchanged, so that the search need not try alternatives. */
  readonly idle: boolean;
}

type State = readonly Held[];

/** A branch point of the search: the operations that may come next, and how many of them have been tried. */
interface Fork {
  readonly moves: readonly Move[];
  tried: number;
}

class Search {
  private first: Place | undefined;
  private readonly unknowns: readonly Unknowns[];
  private left = 0;
  private state: State;
  /**
   * Configurations that the search has visited. Each is a Zobrist hash (1970) of the set of placed
   * operations, together with the keys' state.
   */
  private readonly seen = new Set<string>();
  private low = 0;
  private high = 0;
  private readonly made: Move[] = [];
  private deepest = -1;
  private why = '';

  constructor(private readonly history: Pick<History, 'keys' | 'events'>) {
    const { events } = history;
    this.state = history.keys.map(() => NOTHING);
    let last: Place | undefined;
    for (const event of events) {
      if (event.answer === null) continue;
      const place: Place = { event, index: this.left++, before: last, after: undefined };
      if (last === undefined) this.first = place;
      else last.after = place;
      last = place;
    }
    this.unknowns = gatherUnknowns(events, this.left);
  }

  run(mostTries: number): Verdict {
    const forks: Fork[] = [this.fork()];
    for (let tries = 0; this.left > 0; tries++) {
      if (tries >= mostTries) return { kind: 'undecided' };
      const fork = forks.at(-1)!;
      if (fork.tried === fork.moves.length) {
        forks.pop();
        if (forks.length === 0) return { kind: 'anomaly', why: this.why };
        this.takeBack();
        continue;
      }
      const move = fork.moves[fork.tried++];
      this.make(move);
      if (move.idle || this.isNew()) forks.push(this.fork());
      else this.takeBack();
    }
    return { kind: 'linearizable' };
  }

  private fork(): Fork {
    const moves = this.moves();
    if (this.made.length > this.deepest) {
      this.deepest = this.made.length;
      if (moves.every(({ idle }) => !idle)) this.why = this.explain();
    }
    return { moves, tried: 0 };
  }

  /**
   * Returns the operations that may be placed next. Each was invoked before the earliest response among the
   * unplaced operations, and is the first unplaced one of its connection.
   */
  private moves(): Move[] {
    const moves: Move[] = [];
    // The parts of a flush that is no single step share their invocation, and may come in any order.
    const firstOf = new Map<string, number>();
    let before = Number.POSITIVE_INFINITY;
    for (let place = this.first; place !== undefined; place = place.after) {
      const { event } = place;
      if (event.asked > before) break;
      before = Math.min(before, event.answered);
      const { connection } = event.answer!;
      if (connection !== undefined) {
        if ((firstOf.get(connection) ?? event.asked) < event.asked) continue;
        firstOf.set(connection, event.asked);
      }
      for (const state of this.after(event)) {
        const move: Move = { event, of: place, state, idle: state === this.state && !isBlind(event) };
        if (move.idle) return [move];
        moves.push(move);
      }
    }
    // Most operations took effect in the order of their responses, so that order is tried first.
    moves.sort((a, b) => a.event.answered - b.event.answered);
    for (const queue of this.unknowns) {
      const event = queue.events[queue.placed];
      if (event === undefined || event.asked > before) continue;
      for (const state of this.after(event))
        if (state !== this.state) moves.push({ event, of: queue, state, idle: false });
    }
    return moves;
  }

  /**
   * Returns the possible states after the operation, or none if its result does not fit. If the operation
   * changes nothing, the current state object itself is returned.
   */
  private after({ step, at, answer }: Event): State[] {
    const { state } = this;
    const nows = at.some((key) => state[key].expireAt !== 0) ? times(answer) : [0];
    const states: State[] = [];
    for (const now of nows) {
      const shown = at.map((key) => visibleAt(state[key], now));
      if (answer?.saw?.some((value, i) => value !== shown[i])) continue;
      const { reply, writes } = takeStep(step, shown);
      if (answer !== null && !answer.isUnjudged && answer.reply !== reply) continue;
      states.push(changed(state, at, writes));
    }
    return states;
  }

  private make(move: Move): void {
    const { of } = move;
    this.made.push({ ...move, state: this.state });
    this.state = move.state;
    if ('event' in of) {
      this.left--;
      if (of.before === undefined) this.first = of.after;
      else of.before.after = of.after;
      if (of.after !== undefined) of.after.before = of.before;
      this.toggle(of.index);
    } else this.toggle(of.index + of.placed++);
  }

  private takeBack(): void {
    const { of, state } = this.made.pop()!;
    this.state = state;
    if ('event' in of) {
      this.left++;
      if (of.before === undefined) this.first = of;
      else of.before.after = of;
      if (of.after !== undefined) of.after.before = of;
      this.toggle(of.index);
    } else this.toggle(of.index + --of.placed);
  }

  private toggle(index: number): void {
    this.low ^= drawn(index);
    this.high ^= drawn(index ^ 0x5bd1e995);
  }

  private isNew(): boolean {
    const state = this.state.map(
      ({ value, expireAt }) => `${value === null ? '-' : `=${value}`}@${expireAt}`,
    );
    const configuration = `${this.low} ${this.high} ${state.join(' ')}`;
    if (this.seen.has(configuration)) return false;
    this.seen.add(configuration);
    return true;
  }

  private explain(): string {
    const { keys } = this.history;
    const told = this.made.slice(-LAST_SHOWN).map(({ event }) => said(event, keys));
    const holds = keys.map((key, i) => `${key} = ${this.state[i].value ?? 'nothing'}`).join(', ');
    const next: string[] = [];
    let before = Number.POSITIVE_INFINITY;
    for (let place = this.first; place !== undefined && place.event.asked < before; place = place.after) {
      before = Math.min(before, place.event.answered);
      next.push(said(place.event, keys));
    }
    return `after ... ${told.join('; ')} (then ${holds}) none of these can come next: ${next.join('; ')}`;
  }
}

/** Returns true if the operation's result does not show whether it changed anything. */
function isBlind({ step, answer }: Event): boolean {
  return step.do === 'flush' || step.do === 'all' || answer?.isUnjudged === true;
}

function gatherUnknowns(events: readonly Event[], from: number): Unknowns[] {
  const queues = new Map<string, Event[]>();
  const pending = events.filter(({ answer }) => answer === null);
  const unseen: Event[][] = [];
  for (const event of pending) {
    if (!mayMatter(event, events)) continue;
    if (event.step.do === 'lock' && !isSeen(event.step.value, events)) {
      addUnseen(event, unseen);
      continue;
    }
    const name = JSON.stringify([event.step, event.at]);
    const queue = queues.get(name);
    if (queue === undefined) queues.set(name, [event]);
    else queue.push(event);
  }
  let index = from;
  return [...queues.values(), ...unseen].map((queue) => {
    const one: Unknowns = { events: queue, index, placed: 0 };
    index += queue.length;
    return one;
  });
}

/**
 * Queues a `lock` operation whose outcome is unknown and whose value no client has seen. Such operations are
 * interchangeable if their expiry times do not decrease, so they share a queue and the earliest goes first.
 */
function addUnseen(event: Event, queues: Event[][]): void {
  const until = ({ step }: Event): number => ('expireAt' in step ? (step.expireAt ?? 0) : 0);
  const queue = queues.find((one) => until(one.at(-1)!) <= until(event));
  if (queue === undefined) queues.push([event]);
  else queue.push(event);
}

function isSeen(value: string, events: readonly Event[]): boolean {
  return events.some(
    ({ step, answer }) =>
      ('expected' in step && step.expected === value) ||
      (answer !== null && (answer.saw === undefined || answer.saw.includes(value))),
  );
}

/**
 * Returns true if another operation's result may depend on this one: a client has seen or may have seen its
 * value, or an operation may have built on that value.
 */
function mayMatter({ step, at }: Event, events: readonly Event[]): boolean {
  if (step.do === 'get') return false;
  // Taking a lock also increments its counter, so it always matters.
  if (!('value' in step) || step.do === 'lock') return true;
  return events.some(({ step: other, at: where, answer }) => {
    if (!where.some((key) => at.includes(key))) return false;
    // These operations write values that depend on what they read.
    if (['incr', 'append', 'all', 'transfer', 'pay', 'copy', 'rename'].includes(other.do)) return true;
    if ('expected' in other && other.expected === step.value) return true;
    return answer !== null && (answer.saw === undefined || answer.saw.includes(step.value));
  });
}

/**
 * Returns the times at which expiry may have been evaluated. If the answer has no time, both extremes are
 * tried.
 */
function times(answer: Event['answer']): readonly number[] {
  if (answer?.now === undefined) return [0, Number.POSITIVE_INFINITY];
  const { now, ranAt = now } = answer;
  return ranAt > now ? [now, ranAt] : [now];
}

function changed(state: State, at: readonly number[], writes: readonly (Held | undefined)[]): State {
  if (writes.every((held) => held === undefined)) return state;
  const next = [...state];
  for (const [i, held] of writes.entries()) if (held !== undefined) next[at[i]] = held;
  return next;
}

/** Returns a pseudo-random 32-bit number for an index, for use in the Zobrist hash. */
function drawn(index: number): number {
  let x = Math.imul(index + 1, 0x9e3779b1);
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return x ^ (x >>> 16);
}

function said({ client, step, at, asked, answered, answer }: Event, keys: readonly string[]): string {
  const result = answer && `${answer.reply} ${JSON.stringify(answer.saw ?? [])}`;
  const heard = answer?.isUnjudged ? `unjudged ${result}` : (result ?? 'unknown');
  const until = answered === Number.POSITIVE_INFINITY ? '' : answered;
  return `[${asked}-${until} ${client}: ${words(step)} ${at.map((i) => keys[i]).join(' ')} -> ${heard}]`;
}
