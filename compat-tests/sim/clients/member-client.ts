import type { Level } from '../../../cluster/ring/levels.js';
import type { Outcome, Request } from '../world/sim-call.js';
import type { SimWorld } from '../world/sim-world.js';
import { BusyClient, count, RETRY_MS, SURELY_NOT } from './client-habits.js';

export interface MemberHabits {
  /** One of these is taken for each request. */
  readonly levels: readonly Level[];
  /** From one answer to the next request, ms. */
  readonly thinkMs: number;
  /** Quorums meet: a read shows whoever had joined before it began. */
  readonly isStrict?: boolean;
}

const KEYS = ['team0', 'team1'];
const JOIN_CHANCE = 0.6;
const LEAVE_CHANCE = 0.3;

/** What became of members that were added once and perhaps removed, by key. */
class Members {
  readonly joined = new Set<string>();
  readonly mayHaveJoined = new Set<string>();
  readonly left = new Set<string>();
  /** By member: how many requests may have removed it. */
  private readonly removals = new Map<string, number>();

  leaves(member: string): void {
    count(this.removals, member);
  }

  /** One of the requests has surely done nothing. */
  stays(member: string): void {
    this.removals.set(member, this.removals.get(member)! - 1);
  }

  mayHaveLeft(member: string): boolean {
    return (this.removals.get(member) ?? 0) > 0;
  }
}

/**
 * Adds members to sets, each name once, and removes some that it is shown. Whoever is told that a member has
 * joined finds it as long as nobody removes it, whatever else has happened to the set meanwhile; and nobody
 * who was removed comes back.
 */
class MemberClient extends BusyClient {
  private asked = 0;
  private shown: readonly string[] = [];

  constructor(
    world: SimWorld,
    name: string,
    private readonly habits: MemberHabits,
    /** Of all such clients. */
    private readonly teams: ReadonlyMap<string, Members>,
  ) {
    super(world, name);
  }

  protected ask(): void {
    const { random } = this.world;
    const key = random.pick(KEYS);
    const level = random.pick(this.habits.levels);
    const team = this.teams.get(key)!;
    const luck = random.next();
    if (luck < JOIN_CHANCE) {
      const value = `${this.name}.${++this.asked}`;
      team.mayHaveJoined.add(value);
      const undone = (): void => void team.mayHaveJoined.delete(value);
      this.send({ kind: 'join', keys: [key], value, level }, team.joined, undone);
    } else if (luck < JOIN_CHANCE + LEAVE_CHANCE && this.shown.length > 0) {
      const value = random.pick(this.shown);
      team.leaves(value);
      this.send({ kind: 'leave', keys: [key], value, level }, team.left, () => team.stays(value));
    } else this.send({ kind: 'get', keys: [key], value: '', level });
  }

  /**
   * `done` takes the member when the request succeeds; `undone` is called when it has surely done nothing.
   */
  private send(request: Request, done?: Set<string>, undone?: () => void): void {
    const { world, name } = this;
    const { queue, checker } = world;
    const { kind, keys, value } = request;
    const before = kind === 'get' && this.habits.isStrict ? [...this.teams.get(keys[0])!.joined] : [];
    world.tell(`${name} asks ${this.node.address}: ${kind} ${keys} ${value}`, keys);
    this.open = { what: () => `${kind} ${keys} ${value}`, node: this.node.address, at: queue.now };
    this.node.ask(request, (outcome: Outcome) => {
      const { failure, dots, members = [] } = outcome;
      if (failure === null) {
        for (const dot of dots) checker.told(keys[0], dot);
        // Who was not there has not left.
        if (kind !== 'leave' || dots.length > 0) done?.add(value);
        this.shown = members;
        this.compare(keys[0], before, members);
      } else {
        count(this.failures, `${kind}: ${failure.replace(/\d+/g, '#').slice(0, 60)}`);
        if (SURELY_NOT.test(failure)) undone?.();
        this.node = world.random.pick(world.nodes);
      }
      // Not from inside the call: the next request comes with a later read of the socket.
      queue.defer(() => this.next(failure === null ? this.habits.thinkMs : RETRY_MS));
    });
  }

  private compare(key: string, before: readonly string[], members: readonly string[]): void {
    const team = this.teams.get(key)!;
    const there = new Set(members);
    for (const member of before)
      if (!there.has(member) && !team.mayHaveLeft(member))
        this.world.checker.violation(`${this.name} was not shown ${member} in ${key}`, key);
  }
}

/** Clients who change the same sets, and what has to be in these when all is healed. */
export class Teams {
  readonly clients: readonly MemberClient[];
  private readonly teams = new Map(KEYS.map((key) => [key, new Members()]));

  constructor(
    private readonly world: SimWorld,
    habits: MemberHabits & { readonly clients: number },
  ) {
    this.clients = Array.from(
      { length: habits.clients },
      (_, i) => new MemberClient(world, `m${i}`, habits, this.teams),
    );
  }

  /**
   * A flush takes away what was there, by the clock: then only what nobody has made, or what was removed, is
   * wrong.
   */
  check(): void {
    const { checker, flushes } = this.world;
    for (const [key, team] of this.teams) {
      const { joined, mayHaveJoined, left } = team;
      const { failure, members = [] } = this.world.askAnybody({ kind: 'get', keys: [key] });
      if (failure !== null) checker.violation(`${key} could not be read at the end: ${failure}`, key);
      const there = new Set(members);
      for (const member of there) {
        if (!mayHaveJoined.has(member)) checker.violation(`${key} has ${member}, who never joined`, key);
        if (left.has(member)) checker.violation(`${key} has ${member} again, who had left`, key);
      }
      if (flushes.lastEnd >= 0) continue;
      for (const member of joined)
        if (!there.has(member) && !team.mayHaveLeft(member))
          checker.violation(`${key} has lost ${member}`, key);
    }
  }
}
