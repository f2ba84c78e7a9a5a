import { COMMANDS_DB, SECOND_DB } from '../commands/sim-server.js';
import { BUSY_TAGS } from '../faults/network-faults.js';
import type { Flushes } from '../linearizability/flushes.js';
import { type Answer, type Event, History } from '../linearizability/history.js';
import { linearize } from '../linearizability/linearize.js';
import type { Part, Step } from '../linearizability/step.js';
import type { SimRandom } from '../world/sim-random.js';

export interface Key {
  readonly name: string;
  readonly db: number;
}

/** A step and the keys on which it runs. */
export interface Choice {
  readonly step: Step;
  readonly keys: readonly Key[];
}

/** Chooses a write and its keys. `value` is unique within the run. */
type Chooser = (keys: readonly Key[], value: string, random: SimRandom) => Choice;

/** Returns one of so few numbers that a comparison with another one often succeeds. */
const roundNumber = (random: SimRandom): string => String(100 * random.below(4));

const KEYS = 3;
const READ_CHANCE = 0.35;
/** With `any slots`, the share of the steps that are several in one transaction. */
const SEVERAL_CHANCE = 0.2;
/** These steps write one key by what another holds. */
const NEED_ONE_SLOT: readonly Step['do'][] = ['copy', 'rename'];
/**
 * A set of keys is no longer used once it has more writes in doubt than this. Each such write multiplies the
 * orders that the linearizability check may have to try.
 */
const MOST_IN_DOUBT = 4;
/** The same for the unanswered steps on `numbers`, whose values repeat and so fit many orders. */
const MOST_OPEN = 16;
/**
 * Most tries of the linearizability search. It is high because a whole pipeline may end in doubt at once,
 * exceeding `MOST_IN_DOUBT`. It must stay below 2 ** 24, the most entries of a `Set`.
 */
const MOST_TRIES = 15_000_000;

/** For each kind of shared object, the writes to choose from. Each function gets the keys in random order. */
const WRITES = {
  accounts: [
    (keys, _, random) => ({ step: { do: 'pay', amount: 1 + random.below(9) }, keys: keys.slice(0, 2) }),
  ],
  counters: [(keys) => ({ step: { do: 'incr' }, keys: keys.slice(0, 1) })],
  // Queues are often empty, so many pops only read.
  queues: [
    (keys, element) => ({ step: { do: 'push', element }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'pop' }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'pop' }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'move' }, keys: ofOneDb(keys) }),
  ],
  // These lists grow, and become large collections if the plan lowers the size thresholds.
  backlogs: [
    (keys, element) => ({ step: { do: 'push', element }, keys: keys.slice(0, 1) }),
    (keys, element) => ({ step: { do: 'push', element }, keys: keys.slice(0, 1) }),
    (keys, element) => ({ step: { do: 'push', element }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'pop' }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'move' }, keys: ofOneDb(keys) }),
  ],
  names: [
    (keys, value) => ({ step: { do: 'set', value }, keys: keys.slice(0, 1) }),
    (keys, value) => ({ step: { do: 'set', value }, keys: ofOneDb(keys) }),
    (keys, value) => ({ step: { do: 'set', value }, keys }),
    (keys, value) => ({ step: { do: 'setnx', value }, keys: ofOneDb(keys) }),
    (keys) => ({ step: { do: 'del' }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'rename' }, keys: ofOneDb(keys) }),
    (keys) => ({ step: { do: 'copy' }, keys: keys.slice(0, 2) }),
  ],
  // Most of these writes carry an older value on, so they would bring back a flushed one.
  texts: [
    (keys, text) => ({ step: { do: 'append', text }, keys: keys.slice(0, 1) }),
    (keys, text) => ({ step: { do: 'append', text }, keys: keys.slice(0, 1) }),
    (keys, text) => ({ step: { do: 'append', text }, keys: keys.slice(0, 1) }),
    (keys, value) => ({ step: { do: 'set', value }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'rename' }, keys: ofOneDb(keys) }),
    (keys) => ({ step: { do: 'copy' }, keys: keys.slice(0, 2) }),
  ],
  // Overwrites meet increments and conditional commands on the same keys.
  numbers: [
    (keys, _, random) => ({ step: { do: 'set', value: roundNumber(random) }, keys: keys.slice(0, 1) }),
    (keys, _, random) => ({ step: { do: 'set', value: roundNumber(random) }, keys: keys.slice(0, 1) }),
    (keys, _, random) => ({ step: { do: 'set', value: roundNumber(random) }, keys: ofOneDb(keys) }),
    (keys, _, random) => ({ step: { do: 'setnx', value: roundNumber(random) }, keys: keys.slice(0, 1) }),
    (keys, _, random) => ({
      step: { do: 'cas', expected: roundNumber(random), value: roundNumber(random) },
      keys: keys.slice(0, 1),
    }),
    (keys, _, random) => ({ step: { do: 'delifeq', expected: roundNumber(random) }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'incr' }, keys: keys.slice(0, 1) }),
    (keys) => ({ step: { do: 'del' }, keys: keys.slice(0, 1) }),
  ],
} satisfies Record<string, readonly Chooser[]>;

export type Kind = keyof typeof WRITES;
/** The kinds that a plan uses unless it names others. Recorded seeds depend on this list. */
export const KINDS: readonly Kind[] = ['accounts', 'counters', 'queues', 'backlogs', 'names'];

/**
 * How an object is used.
 * - `default`: untagged keys at `QUORUM`. Only an unsharded cluster makes their steps atomic, so their
 *   history ends with that mode.
 * - `serial`: untagged keys at `SERIAL`, by commands that a sharded cluster either runs as one step or
 *   refuses.
 * - `tagged`: keys of one slot at `SERIAL`. Their steps are atomic in both modes.
 * - `one slot`: keys of one slot at `QUORUM` or above. Their steps stay atomic in a cluster that shards
 *   itself.
 * - `any slots`: untagged keys at `QUORUM` or above, by commands that shards run as one transaction.
 */
export type Usage = 'default' | 'serial' | 'tagged' | 'one slot' | 'any slots';

/**
 * A set of keys in two databases that several clients change and read, with the history of their operations.
 */
export class SharedKeys {
  readonly keys: readonly Key[];
  readonly history: History;
  /**
   * True once replies are no longer recorded in the history, because the cluster became sharded and steps on
   * these keys are not atomic any more.
   */
  isClosed = false;
  inDoubt = 0;

  constructor(
    readonly kind: Kind,
    readonly usage: Usage,
    number: number,
    private readonly flushes?: Flushes,
  ) {
    const tag = usage === 'one slot' ? BUSY_TAGS[number % BUSY_TAGS.length] : '';
    const stem = usage === 'tagged' ? `{${kind}${number}}` : `${tag}${kind}${number}.`;
    this.keys = Array.from({ length: KEYS }, (_, i) => ({
      name: `${stem}${i}`,
      db: i === KEYS - 1 ? SECOND_DB : COMMANDS_DB,
    }));
    this.history = new History(
      this.keys.map(({ name }) => name),
      flushes?.turns,
    );
  }

  /** Whether shards keep the steps on these keys atomic and in order, and refuse none. */
  get suitsShards(): boolean {
    return this.usage !== 'default' && this.usage !== 'serial';
  }

  get hasLists(): boolean {
    return this.kind === 'queues' || this.kind === 'backlogs';
  }

  get isInUse(): boolean {
    if (this.kind === 'numbers' && this.history.events.filter(isOpen).length > MOST_OPEN) return false;
    return !this.isClosed && this.inDoubt <= MOST_IN_DOUBT;
  }

  choose(value: string, random: SimRandom): Choice {
    if (this.usage !== 'any slots') return this.chooseOne(value, random);
    const count = random.chance(SEVERAL_CHANCE) ? 2 + random.below(2) : 1;
    const choices: Choice[] = [];
    while (choices.length < count) {
      const choice = this.chooseOne(`${value}.${choices.length}`, random);
      // A move would be refused, so a pop from the first of its two lists takes its place.
      if (choice.step.do === 'move') choices.push({ ...choice, step: { do: 'pop' } });
      else if (!NEED_ONE_SLOT.includes(choice.step.do)) choices.push(choice);
    }
    return count === 1 ? choices[0] : this.together(choices);
  }

  private chooseOne(value: string, random: SimRandom): Choice {
    const keys = random.shuffled(this.keys);
    if (!random.chance(READ_CHANCE)) return random.pick<Chooser>(WRITES[this.kind])(keys, value, random);
    return { step: { do: 'get' }, keys: random.pick([keys, keys.slice(0, 1), ofOneDb(keys)]) };
  }

  /** Returns a flush of these databases, as a step on the keys that it deletes here. */
  flush(dbs: readonly number[]): Choice {
    return { step: { do: 'flush' }, keys: this.keys.filter(({ db }) => dbs.includes(db)) };
  }

  /** Returns one step that runs the given ones in their order. */
  together(choices: readonly Choice[]): Choice {
    const { keys } = this;
    const parts = choices.map(
      (one): Part => ({ step: one.step, at: one.keys.map((key) => keys.indexOf(key)) }),
    );
    return { step: { do: 'all', parts }, keys };
  }

  /**
   * Returns the violations in the history: duplicate increment or pop results, or a failed linearizability
   * check.
   */
  faults(): string[] {
    const { keys } = this.history;
    const [name] = keys;
    const dbs = this.keys.map(({ db }) => db);
    const events = withFillers(this.flushes?.mergedWith(this.history, dbs) ?? this.history.events);
    const counted = givenTwice(events, 'incr', ({ at, answer }) => `${answer!.reply} of key ${at}`);
    if (counted !== undefined && this.kind === 'counters' && this.flushes === undefined)
      return [`${name}: two increments got the reply ${counted}`];
    const popped = givenTwice(events, 'pop', ({ answer }) => answer!.reply);
    if (popped !== undefined) return [`${name}: ${popped} was popped twice`];
    // A client's steps nearly always keep their order, and get the right replies during a flush, even where
    // that is not promised. A search that demands it is far shorter, and any order that it finds is valid.
    const isEasy = (more: Partial<Answer>): boolean => {
      const ordered = withBases(events).map((one) => ({
        ...one,
        answer: one.answer && { ...one.answer, connection: one.client, ...more },
      }));
      return linearize({ keys, events: ordered }, MOST_TRIES).kind === 'linearizable';
    };
    if ((this.flushes !== undefined && isEasy({ isUnjudged: false })) || isEasy({})) return [];
    const verdict = linearize({ keys, events }, MOST_TRIES);
    if (verdict.kind === 'anomaly') return [`${name} is not linearizable: ${verdict.why}`];
    if (verdict.kind === 'linearizable') return [];
    return [`${name}: no order of its steps was found in time, nor that there is none`];
  }
}

/**
 * Notes on each append the value that it extended, if a later read shows that. An append's reply is only a
 * length, which fits many orders. The notes can only rule orders out.
 */
function withBases(events: readonly Event[]): Event[] {
  const seen = events.flatMap(({ answer }) => answer?.saw ?? []).filter((value) => value !== null);
  return events.map((event) => {
    const { step, answer } = event;
    if (step.do !== 'append' || answer === null) return event;
    // Each text ends in a number, so a further digit belongs to another text.
    const pattern = new RegExp(`${step.text.replaceAll('.', '\\.')}(?!\\d)`);
    const value = seen.find((one) => pattern.test(one));
    if (value === undefined) return event;
    return { ...event, answer: { ...answer, saw: [value.slice(0, value.search(pattern)) || null] } };
  });
}

/**
 * Replaces the text of each unanswered append that no reply shows by a filler of its length. The same orders
 * fit, but the search need not try such appends in each of theirs.
 */
function withFillers(events: readonly Event[]): Event[] {
  const shown = JSON.stringify(events.map(({ answer }) => answer));
  const filled = (step: Step): Step => {
    if (step.do === 'all')
      return { ...step, parts: step.parts.map((one) => ({ ...one, step: filled(one.step) })) };
    return step.do === 'append' && !shown.includes(step.text)
      ? { ...step, text: '?'.repeat(step.text.length) }
      : step;
  };
  return events.map((event) => (isOpen(event) ? { ...event, step: filled(event.step) } : event));
}

function isOpen({ answer }: Event): boolean {
  return answer === null;
}

function ofOneDb(keys: readonly Key[]): Key[] {
  return keys.filter(({ db }) => db === COMMANDS_DB);
}

function givenTwice(
  events: readonly Event[],
  kind: Step['do'],
  textOf: (event: Event) => string,
): string | undefined {
  const texts = events.filter(({ step, answer }) => step.do === kind && answer?.reply).map(textOf);
  return texts.find((text, i) => texts.indexOf(text) < i);
}
