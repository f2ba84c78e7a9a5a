import { WORLD_BEGINS } from '../world/sim-clock.js';
import type { SimRandom } from '../world/sim-random.js';
import { type Answer, History } from './history.js';
import type { Step } from './step.js';

/** An operation that a client has chosen, on some of an object's keys. */
export interface Wish {
  readonly step: Step;
  readonly keys: readonly string[];
  /**
   * If set, a script runs the operation and declares this many of its keys. If undefined, a command runs it.
   */
  readonly declared?: number;
}

/** A client's latest knowledge of a key: its value, and the dot of the version that held it. */
export interface Known {
  readonly value: string | null;
  readonly version: string | undefined;
}

/** An operation's result, with the versions that it wrote or read. */
export interface Told extends Answer {
  readonly saw: readonly (string | null)[];
  /**
   * The dots that the operation wrote. If it wrote nothing, the newest dot of each read key that has a
   * version.
   */
  readonly versions: readonly string[];
}

/** A set of keys that several clients change with one family of operations. */
export abstract class SharedObject {
  /** True if only recorded operations change the keys, so that the history must be linearizable. */
  readonly linearizable: boolean = true;
  readonly history: History;

  constructor(readonly keys: readonly string[]) {
    this.history = new History(keys);
  }

  /**
   * Chooses the client's next operation. `unique` is a value that no other operation writes, and `nowMs` is
   * the simulated time.
   */
  abstract choose(client: string, unique: string, random: SimRandom, nowMs: number): Wish;

  /** Reports a successful operation. Returns a violation if its result is impossible, or else undefined. */
  heard(_client: string, _wish: Wish, _told: Told): string | undefined {
    return undefined;
  }

  /** Reports that an operation failed. It may or may not have been applied. */
  lost(_client: string, _wish: Wish): void {}

  /**
   * Returns violations of the object's own invariants, apart from linearizability. The argument says how far
   * clocks may have been ahead, in ms.
   */
  faults(_clocksAheadMs: number): readonly string[] {
    return [];
  }
}

/** One key that clients read, write, compare-and-set and delete. */
export class SharedRegister extends SharedObject {
  /** Each client's knowledge of the key, from its latest result. */
  private readonly known = new Map<string, Known>();

  constructor(key: string) {
    super([key]);
  }

  choose(client: string, unique: string, random: SimRandom): Wish {
    const { value, version } = this.known.get(client) ?? { value: null, version: undefined };
    const step = pick<Step>(random, [
      [25, { do: 'get' }],
      [20, { do: 'cas', expected: value, value: unique }],
      [20, { do: 'cas', expected: value, value: unique, version }],
      [10, { do: 'set', value: unique }],
      [10, { do: 'setnx', value: unique }],
      [5, { do: 'del' }],
      [5, { do: 'delifeq', expected: value ?? unique }],
    ]);
    return { step, keys: this.keys };
  }

  override heard(client: string, { step }: Wish, { reply, saw, versions }: Told): undefined {
    const wrote = reply !== '0' && 'value' in step;
    const value = wrote ? step.value : saw[0];
    const deleted = reply === '1' && (step.do === 'del' || step.do === 'delifeq');
    if (deleted || value === null) this.known.set(client, { value: null, version: undefined });
    else this.known.set(client, { value, version: versions[0] });
  }
}

/**
 * A key that plain writes change too, so its history need not be linearizable. Still, at most one
 * compare-and-set may succeed on each version.
 */
export class MixedRegister extends SharedRegister {
  override readonly linearizable = false;
  /** For each dot, the value of the compare-and-set that replaced that version. */
  private readonly replaced = new Map<string, string>();
  private readonly twice: string[] = [];

  override heard(client: string, wish: Wish, told: Told): undefined {
    super.heard(client, wish, told);
    const { step } = wish;
    if (step.do !== 'cas' || step.version === undefined || told.reply !== '1') return;
    const by = this.replaced.get(step.version);
    if (by !== undefined)
      this.twice.push(`${this.keys[0]}: ${step.version} was replaced by ${by} and by ${step.value}`);
    this.replaced.set(step.version, step.value);
  }

  override faults(): readonly string[] {
    return this.twice;
  }
}

/** One key that clients increment and read. */
export class SharedCounter extends SharedObject {
  constructor(key: string) {
    super([key]);
  }

  choose(_client: string, _unique: string, random: SimRandom): Wish {
    return { step: random.chance(0.7) ? { do: 'incr' } : { do: 'get' }, keys: this.keys };
  }
}

/**
 * Two keys. Clients set the first unconditionally, and the second only if the first still has the value that
 * they last saw.
 */
export class SharedPair extends SharedObject {
  /** For each client, the last value that it saw in the first key. */
  private readonly known = new Map<string, string | null>();

  choose(client: string, unique: string, random: SimRandom): Wish {
    const [guard] = this.keys;
    const expected = this.known.get(client) ?? null;
    return pick<Wish>(random, [
      [30, { step: { do: 'set', value: unique }, keys: [guard] }],
      [40, { step: { do: 'setif', expected, value: unique }, keys: this.keys }],
      [30, { step: { do: 'get' }, keys: this.keys }],
    ]);
  }

  override heard(client: string, { step }: Wish, { saw }: Told): undefined {
    this.known.set(client, step.do === 'set' ? step.value : saw[0]);
  }
}

const ACCOUNT = 100;

/** Account keys of one slot, between which clients transfer money. The total must stay constant. */
export class SharedBank extends SharedObject {
  choose(_client: string, _unique: string, random: SimRandom): Wish {
    const from = random.below(this.keys.length);
    const to = (from + 1 + random.below(this.keys.length - 1)) % this.keys.length;
    const transfer: Step = { do: 'transfer', amount: 1 + random.below(40) };
    return pick<Wish>(random, [
      [10, { step: { do: 'setnx', value: String(ACCOUNT) }, keys: this.keys }],
      [60, { step: transfer, keys: [this.keys[from], this.keys[to]] }],
      [30, { step: { do: 'get' }, keys: this.keys }],
    ]);
  }

  override heard(_client: string, { step }: Wish, { saw }: Told): string | undefined {
    if (step.do !== 'get' || saw.every((value) => value === null)) return undefined;
    const sum = saw.reduce((total, value) => total + Number(value), 0);
    if (sum === ACCOUNT * this.keys.length) return undefined;
    return `the accounts ${this.keys.join(' ')} are ${saw.join(' ')}, together ${sum}`;
  }
}

/** A period in which a client held the lock, in Unix ms by the cluster's clocks. */
interface Hold {
  readonly client: string;
  readonly from: number;
  until: number;
}

/** A lock: a key that clients set with an expiry if it is absent. No two clients may hold it at once. */
export class SharedLock extends SharedObject {
  private readonly holds: Hold[] = [];
  /** For each client that believes it holds the lock, the value that it wrote and the period of its hold. */
  private readonly held = new Map<string, { readonly id: string; readonly hold: Hold }>();

  constructor(
    keys: readonly string[],
    private readonly ttlMs: number,
    /** Extracts the hybrid clock reading from a dot, as Unix ms. */
    private readonly timeOf: (version: string) => number,
  ) {
    super(keys);
  }

  choose(client: string, unique: string, random: SimRandom, nowMs: number): Wish {
    const mine = this.held.get(client);
    if (mine !== undefined && random.chance(0.7))
      return { step: { do: 'delifeq', expected: mine.id }, keys: this.keys.slice(0, 1) };
    if (random.chance(0.2)) return { step: { do: 'get' }, keys: this.keys };
    const expireAt = Math.ceil(WORLD_BEGINS + nowMs + this.ttlMs);
    return { step: this.take(unique, expireAt), keys: this.keys };
  }

  protected take(value: string, expireAt: number): Step {
    return { do: 'setnx', value, expireAt };
  }

  override heard(client: string, { step }: Wish, { reply, versions }: Told): undefined {
    if (reply === '1' && 'expireAt' in step) {
      const hold = { client, from: this.timeOf(versions[0]), until: step.expireAt! };
      this.holds.push(hold);
      this.held.set(client, { id: step.value, hold });
    } else if (step.do === 'delifeq') {
      if (reply === '1') this.held.get(client)!.hold.until = this.timeOf(versions[0]);
      this.held.delete(client);
    }
  }

  override lost(client: string, { step }: Wish): void {
    const mine = this.held.get(client);
    if (step.do !== 'delifeq' || mine === undefined) return;
    // The release may have been applied at any time, so this hold is excluded from the overlap check.
    mine.hold.until = mine.hold.from;
    this.held.delete(client);
  }

  override faults(clocksAheadMs: number): readonly string[] {
    const holds = this.holds.filter(({ from, until }) => until > from).sort((a, b) => a.from - b.from);
    return holds.flatMap((hold, i) => {
      const before = holds[i - 1];
      if (before === undefined || before.until - clocksAheadMs <= hold.from) return [];
      return [
        `${this.keys[0]} was held by ${before.client} until ${before.until} and by ${hold.client} from ${hold.from}`,
      ];
    });
  }
}

function pick<T>(random: SimRandom, weighted: readonly (readonly [number, T])[]): T {
  let luck = random.next() * weighted.reduce((sum, [weight]) => sum + weight, 0);
  for (const [weight, one] of weighted) {
    luck -= weight;
    if (luck < 0) return one;
  }
  return weighted[0][1];
}
