import type { Log } from '../environment.js';
import type { MemberView } from '../membership/index.js';
import { advanced, DEFAULT, type Level, type RingState, rolledBack, type Topology } from '../ring/index.js';
import { MAX_WAIT_MS, type Progress } from '../rpc/index.js';
import { costsQuorum } from './costs-quorum.js';
import { regroupMs } from './regrouping.js';
import type { RingChange, RingChanged } from './ring-proposals.js';
import { replicasMissed, slotsToSeal } from './sealing.js';

/** How often it looks whether the ring may go on, ms. */
const LOOK_MS = 100;
/** So much later than the one before each of the voters takes the step, if nobody has, ms. */
const STAGGER_MS = 250;
/** So long the next step waits for members that live and do not go by the present ring, ms: one whose disk takes nothing, say. */
const BEHIND_PATIENCE_MS = 10_000;
/** So long a change may cost slots their quorum, ms: long enough for a process that is started again. */
const COSTLY_MS = 30_000;

const TAKEN_BACK =
  'members that the change of the ring waits for are down, and it costs slots their quorum: it is taken back; begin it anew when it can go on';

const NOT_REGROUPED =
  'the change of the sharding is taken back: a member is down, or has not finished its commands in time';

export interface RingDriverWorld {
  readonly topology: () => Topology;
  readonly progress: Pick<Progress, 'isBusy'>;
  /** Everybody by number, as this node sees them. */
  readonly views: () => readonly (MemberView | undefined)[];
  readonly change: (change: RingChange, done: RingChanged) => void;
  /** Whether a majority of the new members has the users. Asking sets that going. */
  readonly hasCarriedUsers: () => boolean;
  readonly writeQuorum: () => Level;
  /** ms */
  readonly requestTimeout: () => number;
  readonly log: Log;
}

/**
 * Takes a change of the ring from phase to phase, as soon as the members have done what the phase asks of them (they say so in their gossip,
 * `MemberFacts.ring`):
 *
 * - `copying` and `sealed` last until all who gain slots, or have to make sure of them, are done, dead or alive: without them the change makes no sense;
 *   and `copying` until enough old replicas of each slot live, or are declared lost, which can be done in no later phase;
 * - `joint` only until all who live go by it, as every phase does: who is two steps behind is refused by all, and so are its clients;
 * - `clearing` until all who lose slots, or leave, are done, as far as they live.
 *
 * A change that waits for members who are down, and costs slots their quorum meanwhile, is taken back: nobody may be there to do it.
 *
 * A change of the mode leaves `joint` and `sealed` only when every member, dead or alive, is done. Clients wait meanwhile, so it is taken back soon.
 *
 * The first live voter by name takes the step, the others only if it does not. Should two do it, the register decides it once.
 */
export class RingDriver {
  private epoch = 0;
  /** When this node began to go by it. */
  private sinceMs = 0;
  private nowMs = 0;
  /** When a change of the mode is taken back. */
  private regroupUntilMs = 0;
  private lookedMs = Number.NEGATIVE_INFINITY;
  /** Since when nothing holds the ring any more. */
  private freeMs: number | undefined;
  private isProposing = false;
  /** Whether the change costs slots their quorum, with whom being down, and since when. */
  private costly = { is: false, whom: '', sinceMs: 0 };
  private missed = { epoch: 0, membershipVersion: 0, level: DEFAULT, replicas: [] as readonly number[] };
  /** Whether a member has something to do in this epoch, as far as that was asked. */
  private readonly migrationTasks = new Map<number, boolean>();

  constructor(private readonly world: RingDriverWorld) {}

  /** All who live go by the present ring, or have had their time for it: the ring may go on, as far as they are concerned. */
  get isKnown(): boolean {
    const topology = this.world.topology();
    this.notice(topology);
    const views = this.world.views();
    return topology.peers.every((peer) => !this.isAwaited(topology, peer, views[peer]));
  }

  /** The members that the ring waits for: numbers. */
  get holding(): readonly number[] {
    const topology = this.world.topology();
    if (topology.ring.phase === 'stable') return [];
    this.notice(topology);
    const views = this.world.views();
    const holding = [topology.self, ...topology.peers].filter((member) =>
      this.holds(topology, member, views[member]),
    );
    const { phase } = topology.ring;
    if (topology.ring.regrouping) return holding;
    if (phase !== 'copying' && (phase !== 'sealed' || holding.length === 0)) return holding;
    return [...new Set([...holding, ...this.replicasMissed(topology)])];
  }

  private replicasMissed(topology: Topology): readonly number[] {
    // It looks at all slots: again only when somebody has come or gone, or the level was changed.
    const { missed } = this;
    const { epoch, membershipVersion } = topology;
    const level = this.world.writeQuorum();
    if (missed.epoch !== epoch || missed.membershipVersion !== membershipVersion || missed.level !== level)
      this.missed = { epoch, membershipVersion, level, replicas: replicasMissed(topology, level) };
    return this.missed.replicas;
  }

  tick(_: number, elapsedMs: number): void {
    if (elapsedMs - this.lookedMs >= LOOK_MS) this.look(elapsedMs);
  }

  look(elapsedMs: number): void {
    this.lookedMs = elapsedMs;
    this.nowMs = elapsedMs;
    const topology = this.world.topology();
    this.notice(topology);
    if (topology.ring.phase === 'stable' || this.isProposing) return;
    const rank = rankOf(topology);
    if (rank === -1) return;
    const { holding } = this;
    if (holding.length > 0) {
      this.freeMs = undefined;
      if (topology.ring.regrouping) return this.giveUpRegrouping(topology, holding, rank);
      if (this.costsFor(topology) < COSTLY_MS + rank * STAGGER_MS) return;
      this.world.log.warn({ epoch: topology.epoch }, TAKEN_BACK);
      return this.propose(topology.epoch, rolledBack);
    }
    this.freeMs ??= elapsedMs;
    if (elapsedMs - this.freeMs < rank * STAGGER_MS) return;
    const { phase, regrouping } = topology.ring;
    if (phase === 'sealed' && !regrouping && !this.world.hasCarriedUsers()) return;
    this.propose(topology.epoch, advanced);
  }

  private giveUpRegrouping(topology: Topology, holding: readonly number[], rank: number): void {
    const { alive, peers, members, epoch } = topology;
    const isLate = this.nowMs >= this.regroupUntilMs + rank * STAGGER_MS;
    if (!isLate && peers.every((peer) => alive[peer] === 1)) return;
    this.world.log.warn({ epoch, waitingFor: holding.map((member) => members[member].name) }, NOT_REGROUPED);
    this.propose(epoch, rolledBack);
  }

  /** So long the change has cost slots their quorum, ms. Who is only out of this node's reach does not count. */
  private costsFor(topology: Topology): number {
    const views = this.world.views();
    const down = topology.peers.filter((peer) => views[peer]?.state === 'down');
    const whom = `${topology.epoch} ${down}`;
    if (whom !== this.costly.whom) {
      const is = costsQuorum(topology, down);
      this.costly = { is, whom, sinceMs: is && this.costly.is ? this.costly.sinceMs : this.nowMs };
    }
    return this.costly.is ? this.nowMs - this.costly.sinceMs : 0;
  }

  private propose(epoch: number, step: (ring: RingState) => RingState | null): void {
    this.isProposing = true;
    this.world.change(
      (ring) => (ring.epoch === epoch ? step(ring) : null),
      () => {
        // Whatever came of it: if the ring is the same, it looks again.
        this.isProposing = false;
        this.freeMs = undefined;
      },
    );
  }

  private notice({ epoch, ring }: Topology): void {
    if (epoch === this.epoch) return;
    if (ring.phase === 'joint' || epoch !== this.epoch + 1)
      this.regroupUntilMs = this.nowMs + regroupMs(this.world.requestTimeout());
    this.epoch = epoch;
    this.sinceMs = this.nowMs;
    this.freeMs = undefined;
    this.migrationTasks.clear();
  }

  private holds(topology: Topology, member: number, view: MemberView | undefined): boolean {
    const { ring, alive } = topology;
    if (this.isAwaited(topology, member, view)) return true;
    const said = view?.facts?.ring;
    if (said?.epoch === ring.epoch && said.done) return false;
    if (ring.regrouping) return true;
    if (ring.phase === 'joint') return false;
    if (ring.phase === 'clearing' && alive[member] === 0) return false;
    return this.hasMigrationTask(topology, member);
  }

  /** It lives and does not go by this ring yet, as far as is known. */
  private isAwaited({ ring, alive, self }: Topology, member: number, view: MemberView | undefined): boolean {
    if (member === self || alive[member] === 0) return false;
    // A busy member that fell two rings behind would have its clients' requests refused.
    const patienceMs = this.world.progress.isBusy(member) ? MAX_WAIT_MS : BEHIND_PATIENCE_MS;
    if (this.nowMs - this.sinceMs > patienceMs) return false;
    if (ring.regrouping && this.nowMs >= this.regroupUntilMs) return false;
    return (view?.facts?.ring?.epoch ?? 0) < ring.epoch;
  }

  private hasMigrationTask(topology: Topology, member: number): boolean {
    let has = this.migrationTasks.get(member);
    if (has !== undefined) return has;
    if (topology.ring.phase === 'clearing') {
      const { name } = topology.members[member];
      const leaves = !topology.ring.current.some((one) => one.name === name);
      has = leaves || topology.lostBy(member).includes(1);
    } else if (topology.ring.phase === 'sealed') has = slotsToSeal(topology, member).next().done !== true;
    else has = topology.gainedBy(member).includes(1);
    this.migrationTasks.set(member, has);
    return has;
  }
}

/** The place of this node among the live voters, by name; -1: it is none. */
function rankOf(topology: Topology): number {
  const { ring, members, alive, self } = topology;
  const live = ring.current.map(({ name }) => name).filter((name) => alive[topology.numberOf(name)!] === 1);
  return live.sort().indexOf(members[self].name);
}
