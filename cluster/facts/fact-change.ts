import type { Clock, Random } from '../environment.js';
import { compareBallots, isAbove, type Phase, Round, type Vote } from '../paxos/index.js';
import { MAX_WAIT_MS, type PeerId } from '../rpc/index.js';
import type { FactVoter } from './fact-voter.js';
import type { FactWorld } from './shared-fact.js';
import type { Proposal } from './voted-state.js';

/** A change fails after this many attempts were disturbed by concurrent changes or by ring changes. */
const MOST_ROUNDS = 30;
/** Each lost round adds this much to the maximum wait before the next attempt, in ms. */
const BACKOFF_MS = 20;
/**
 * The most proposers in a proposal's `includes` list. If a proposer drops off the list while it retries, its
 * change may be applied twice.
 */
const MOST_PROPOSERS = 64;

/** The pause before a busy peer is asked again, in ms. */
const BUSY_PAUSE_MS = 100;

const HAS_LEFT = 'this node has left the cluster';
const UNCHANGED = 'nothing was changed';
const IN_DOUBT = 'the change may or may not take effect';

export interface ChangeWorld extends FactWorld {
  readonly clock: Clock;
  readonly random: Random;
  /** The name in this node's ballots. It is unique to this process of this node. */
  readonly proposer: string;
  /** Whether the peer has recently reported long work. */
  readonly isBusy: (peer: PeerId) => boolean;
}

/**
 * A query to a slow peer is given up, although a quorum may need that peer. If one of the `silent` peers is
 * only busy, this calls `again` after a pause, and returns true.
 */
export function waitsForBusy(
  { node, clock, isBusy }: ChangeWorld,
  silent: readonly PeerId[],
  sinceMs: number,
  again: () => void,
): boolean {
  if (clock.elapsed() - sinceMs > MAX_WAIT_MS) return false;
  if (!silent.some((peer) => node.isUp(peer) && isBusy(peer))) return false;
  clock.setTimer(BUSY_PAUSE_MS, again);
  return true;
}

/**
 * Computes the new text from the latest text. Retries can call it several times, but only one call takes
 * effect.
 */
export type Edit<Result> = (text: string) => { readonly text: string; readonly result: Result };

export type FactOutcome<Result> =
  | { readonly failure: string }
  /** `unconfirmed` names the members that might still use an older value. */
  | { readonly failure: null; readonly result: Result; readonly unconfirmed: readonly string[] };

/**
 * One change of a voted fact, using CASPaxos: it reads the value from a majority, edits it, and writes it to
 * a majority.
 */
export class FactChange<Result> {
  /** The edit's result for each attempt that reached the accept phase, by ballot round. */
  private readonly results = new Map<number, Result>();
  /** Each voter's `FactVoter.isCaughtUp` at the time of its latest vote. */
  private readonly wasCaughtUp = new Map<PeerId, boolean>();
  private rounds = 0;
  private readonly sinceMs: number;

  constructor(
    private readonly world: ChangeWorld,
    private readonly voter: FactVoter,
    private readonly edit: Edit<Result>,
    private readonly done: (outcome: FactOutcome<Result>) => void,
    private retries = 0,
  ) {
    this.sinceMs = world.clock.elapsed();
  }

  start(): void {
    const { node, proposer } = this.world;
    const { ring, peers, self, alone } = node.topology;
    const reachable = [self, ...peers.filter((peer) => node.isUp(peer))];
    if (!this.voter.isQuorum(ring.current, new Map(reachable.map((member) => [member, true]))))
      return this.fail(
        `${reachable.length} of ${peers.length + 1} nodes are reachable, and the change needs a majority`,
      );
    const { promised, proposal } = this.voter.fact.value;
    const ballot = { round: promised.round + 1, proposer };
    const round = new Round<PeerId>(ballot, 'after all replies', (yes) => this.isQuorum(yes));
    if (alone) this.propose(round);
    else this.poll(round, 'prepare', proposal, () => this.propose(round));
  }

  /**
   * Runs the accept phase. The replies to the prepare are already merged in, so this node's stored proposal
   * is the highest one and serves as the base.
   */
  private propose(round: Round<PeerId>): void {
    const { ballot } = round;
    const { topology } = this.world.node;
    const { promised, proposal: base } = this.voter.fact.value;
    if (isAbove(promised, ballot)) return this.retry();
    const { text, result } = this.earlierTry(base) ?? this.edit(base.text);
    this.results.set(ballot.round, result);
    const others = base.includes.filter(({ proposer }) => proposer !== ballot.proposer);
    const proposal = { ballot, text, includes: [...others, ballot].slice(-MOST_PROPOSERS) };
    this.poll(round, 'accept', proposal, () => {
      const { peers, gone, members, self } = topology;
      // A node that voted no has still stored this proposal, or has a later one.
      const missing = [self, ...peers].filter((one) => !round.hasVoted(one, 'yes', 'no') && !gone.has(one));
      this.done({ failure: null, result, unconfirmed: missing.map((member) => members[member].name) });
    });
  }

  /**
   * Returns the outcome of an earlier attempt of this change if the given proposal already includes it. This
   * happens when another proposer built on an attempt that seemed lost.
   */
  private earlierTry({ text, includes }: Proposal): ReturnType<Edit<Result>> | undefined {
    const own = includes.find(({ proposer }) => proposer === this.world.proposer);
    if (own === undefined || !this.results.has(own.round)) return undefined;
    return { text, result: this.results.get(own.round)! };
  }

  /** Runs a phase on all live nodes. Calls `won` if a quorum voted yes and the ring has not changed. */
  private poll(round: Round<PeerId>, phase: Phase, proposal: Proposal, won: () => void): void {
    const { node, clock } = this.world;
    const { peers, self, alone, epoch } = node.topology;
    const asked = peers.filter((peer) => node.isUp(peer));
    const state = { promised: round.ballot, proposal };
    const count = (member: PeerId, vote: Vote, isCaughtUp = false): void => {
      this.wasCaughtUp.set(member, isCaughtUp);
      const outcome = round.count(phase, member, vote);
      if (outcome === undefined) return;
      if (alone) won();
      else if (!node.ready) this.fail(HAS_LEFT);
      else if (node.topology.epoch !== epoch || outcome === 'lost') this.retry();
      else if (outcome === 'won') won();
      else this.lacksVotes(asked.filter((peer) => round.hasVoted(peer, 'none')));
    };
    round.begin(phase, [self, ...asked], clock.elapsed());
    this.voter.fact.take(state, (failure) => {
      if (failure !== null && alone) return this.done({ failure: `${failure}; a restart may undo it` });
      count(self, failure === null ? 'yes' : 'none', this.voter.isCaughtUp);
    });
    for (const peer of asked)
      this.voter.ask(peer, state, phase === 'accept', (answer) => {
        if (answer === undefined) return count(peer, 'none');
        const isYes = answer.epoch === epoch && compareBallots(answer.promised, round.ballot) === 0;
        count(peer, isYes ? 'yes' : 'no', answer.isCaughtUp);
      });
  }

  private lacksVotes(silent: readonly PeerId[]): void {
    if (waitsForBusy(this.world, silent, this.sinceMs, () => this.restart())) return;
    if (this.retries-- > 0) return this.retry();
    this.fail(
      `too few of the ${this.world.node.topology.peers.length + 1} nodes could confirm the change: check for nodes that are down or are still refilling a new disk`,
    );
  }

  private isQuorum(yes: readonly PeerId[]): boolean {
    return this.voter.isRingQuorum(new Map(yes.map((member) => [member, this.wasCaughtUp.get(member)!])));
  }

  private retry(): void {
    if (++this.rounds === MOST_ROUNDS)
      return this.fail('the change kept conflicting with concurrent changes: try again');
    const { clock, random } = this.world;
    clock.setTimer(random.next() * this.rounds * BACKOFF_MS, () => this.restart());
  }

  private restart(): void {
    if (this.world.node.ready) this.start();
    else this.fail(HAS_LEFT);
  }

  private fail(why: string): void {
    this.done({ failure: `NOQUORUM ${why}; ${this.results.size === 0 ? UNCHANGED : IN_DOUBT}` });
  }
}
