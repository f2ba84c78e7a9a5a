import type { Clock, Random } from '../environment.js';
import { type Ballot, compareBallots, isAbove } from '../paxos/index.js';
import type { PeerId } from '../rpc/index.js';
import type { FactVoter } from './fact-voter.js';
import type { FactWorld } from './shared-fact.js';
import type { Proposal, VotedState } from './voted-state.js';

/** A change fails after this many attempts were disturbed by concurrent changes or by ring changes. */
const MOST_ROUNDS = 30;
/** Each lost round adds this much to the maximum wait before the next attempt, in ms. */
const BACKOFF_MS = 20;
/**
 * The most proposers in a proposal's `includes` list. If a proposer drops off the list while it retries, its
 * change may be applied twice.
 */
const MOST_PROPOSERS = 64;

const HAS_LEFT = 'this node has left the cluster';
const UNCHANGED = 'nothing was changed';
const IN_DOUBT = 'the change may or may not take effect';

export interface ChangeWorld extends FactWorld {
  readonly clock: Clock;
  readonly random: Random;
  /** The name in this node's ballots. It is unique to this process of this node. */
  readonly proposer: string;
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
 * The nodes that have voted, each with whether it still has all values chosen with its vote
 * (`FactVoter.isCaughtUp`).
 */
type Votes = ReadonlyMap<PeerId, boolean>;

/**
 * One change of a voted fact, using CASPaxos: it reads the value from a majority, edits it, and writes it to
 * a majority.
 */
export class FactChange<Result> {
  /** The edit's result for each attempt that reached the accept phase, by ballot round. */
  private readonly results = new Map<number, Result>();
  private rounds = 0;

  constructor(
    private readonly world: ChangeWorld,
    private readonly voter: FactVoter,
    private readonly edit: Edit<Result>,
    private readonly done: (outcome: FactOutcome<Result>) => void,
  ) {}

  start(): void {
    const { node, proposer } = this.world;
    const { ring, peers, epoch, self, alone } = node.topology;
    const reachable = [self, ...peers.filter((peer) => node.isUp(peer))];
    if (!this.voter.isQuorum(ring.current, new Map(reachable.map((member) => [member, true]))))
      return this.fail(
        `${reachable.length} of ${peers.length + 1} nodes are reachable, and the change needs a majority`,
      );
    const { promised, proposal } = this.voter.fact.value;
    const ballot = { round: promised.round + 1, proposer };
    if (alone) return this.propose(ballot, epoch);
    this.poll({ promised: ballot, proposal }, epoch, () => this.propose(ballot, epoch));
  }

  /**
   * Runs the accept phase. The replies to the prepare are already merged in, so this node's stored proposal
   * is the highest one and serves as the base.
   */
  private propose(ballot: Ballot, epoch: number): void {
    const { topology } = this.world.node;
    const { promised, proposal: base } = this.voter.fact.value;
    if (isAbove(promised, ballot) || topology.epoch !== epoch) return this.retry();
    const earlier = this.earlierTry(base);
    const { text, result } = earlier ?? this.edit(base.text);
    this.results.set(ballot.round, result);
    const others = base.includes.filter(({ proposer }) => proposer !== ballot.proposer);
    const proposal = { ballot, text, includes: [...others, ballot].slice(-MOST_PROPOSERS) };
    this.poll({ promised: ballot, proposal }, epoch, (holders) => {
      const { peers, gone, members, self } = topology;
      const missing = [self, ...peers].filter((member) => !holders.has(member) && !gone.has(member));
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

  /**
   * Sends a state to all live nodes and waits for all of them. If a quorum voted for it in this epoch, calls
   * `won` with the nodes that have its proposal or a later one.
   */
  private poll(state: VotedState, epoch: number, won: (holders: ReadonlySet<PeerId>) => void): void {
    const { voter } = this;
    const { node } = this.world;
    const { peers, self, alone } = node.topology;
    const asked = peers.filter((peer) => node.isUp(peer));
    const votes = new Map<PeerId, boolean>();
    const holders = new Set<PeerId>();
    let left = asked.length + 1;
    let isDisturbed = false;
    const count = (): void => {
      if (--left > 0) return;
      if (alone) won(holders);
      else if (!node.ready) this.fail(HAS_LEFT);
      else if (node.topology.epoch !== epoch) this.retry();
      else if (this.isWon(votes)) won(holders);
      else if (isDisturbed) this.retry();
      else
        this.fail(
          `too few of the ${peers.length + 1} nodes could confirm the change: check for nodes that are down or are still refilling a new disk`,
        );
    };
    voter.fact.take(state, (failure) => {
      if (failure !== null && alone) return this.done({ failure: `${failure}; a restart may undo it` });
      if (failure === null) {
        votes.set(self, voter.isCaughtUp);
        holders.add(self);
      }
      count();
    });
    const isAccept = state.proposal.ballot === state.promised;
    for (const peer of asked)
      voter.ask(peer, state, isAccept, (answer) => {
        if (answer === undefined) return count();
        holders.add(peer);
        if (answer.epoch === epoch && compareBallots(answer.promised, state.promised) === 0)
          votes.set(peer, answer.isCaughtUp);
        else isDisturbed = true;
        count();
      });
  }

  /**
   * Checks for a quorum. The old members decide before the `sealed` phase of a ring change, and the new
   * members after it. During that phase both sides need a quorum.
   */
  private isWon(votes: Votes): boolean {
    const { phase, current, other } = this.world.node.topology.ring;
    const sides = phase === 'sealed' ? [current, other!] : [current];
    return sides.every((side) => this.voter.isQuorum(side, votes));
  }

  private retry(): void {
    if (++this.rounds === MOST_ROUNDS)
      return this.fail('the change kept conflicting with concurrent changes: try again');
    const { clock, random, node } = this.world;
    clock.setTimer(random.next() * this.rounds * BACKOFF_MS, () =>
      node.ready ? this.start() : this.fail(HAS_LEFT),
    );
  }

  private fail(why: string): void {
    this.done({ failure: `NOQUORUM ${why}; ${this.results.size === 0 ? UNCHANGED : IN_DOUBT}` });
  }
}
