import type { NodePart } from '../node-part.js';
import type { PeerId } from '../rpc/index.js';
import { type ChangeWorld, type Edit, FactChange, type FactOutcome } from './fact-change.js';
import { FactVoter } from './fact-voter.js';
import type { SavedVoted } from './voted-state.js';

/** A starting node waits so long for connected peers to tell their value, ms. Then it serves with its own. */
const AWAIT_PEERS_MS = 2000;
/** A node without a ring waits so long for a member to answer its call, ms, */
const AWAIT_MEMBER_MS = 500;
/** and so long to be taken in. */
const AWAIT_JOIN_MS = 3000;
/** After a failed attempt to carry the value over to new members the next one waits so long, ms. */
const CARRY_AGAIN_MS = 500;

const NOT_FORMED = 'CLUSTERDOWN the cluster has not formed yet; nothing was changed';

export interface VotedWorld extends ChangeWorld {
  readonly isConnected: (peer: PeerId) => boolean;
  /** This node has no ring, and is connected to a member of a cluster. */
  readonly isJoining: () => boolean;
}

/** The reader of the text. */
export interface FactListener {
  changed(): void;
  /** `isAwaited` has become false. */
  arrived(): void;
}

/**
 * A shared fact whose changes build on each other: the users, as a text that only the server understands.
 *
 * Promises: a confirmed change builds on all that were confirmed before it, through any change of the ring. Reading
 * asks nobody. Ballots are counters, so no clock has a say.
 */
export class VotedFact implements NodePart {
  readonly beforeRing = true;
  /** The node has started, and its peers have yet to tell their value: clients should wait. */
  isAwaited = false;
  private readonly voter: FactVoter;
  private listener: FactListener | undefined;
  /** Changes take turns; the first is under way. */
  private readonly queue: (() => void)[] = [];
  /** When the node started, or when it got its ring. */
  private awaitedSinceMs: number | undefined;
  private readonly carried = { epoch: 0, nextMs: 0 };

  constructor(
    private readonly world: VotedWorld,
    saved: SavedVoted,
  ) {
    this.voter = new FactVoter(world, saved);
    this.voter.onHeard = () => this.endWaitIfHeard();
  }

  /** Empty until the first change. */
  get text(): string {
    return this.voter.fact.value.proposal.text;
  }

  /** Whether this process has compared its value with a quorum's. */
  get isCompared(): boolean {
    const { node } = this.world;
    if (!node.ready) return false;
    const { ring, self } = node.topology;
    return this.voter.isQuorum(ring.current, new Map([...this.voter.heard, [self, this.voter.isCaughtUp]]));
  }

  /** Before the node starts. A node without a listener has no clients, and asks its peers nothing. */
  listen(listener: FactListener): void {
    this.listener = listener;
    this.isAwaited = true;
    let known = this.text;
    this.voter.fact.onChange = () => {
      if (this.text === known) return;
      known = this.text;
      listener.changed();
    };
  }

  /** On a single node the change shows before this returns. */
  change<Result>(edit: Edit<Result>, done: (outcome: FactOutcome<Result>) => void): void {
    const { world, voter, queue } = this;
    if (!world.node.ready) return done({ failure: NOT_FORMED });
    if (world.node.topology.alone && queue.length === 0)
      return new FactChange(world, voter, edit, done).start();
    const end = (outcome: FactOutcome<Result>): void => {
      done(outcome);
      world.clock.defer(() => {
        queue.shift();
        queue[0]?.();
      });
    };
    queue.push(() =>
      world.node.ready ? new FactChange(world, voter, edit, end).start() : end({ failure: NOT_FORMED }),
    );
    if (queue.length === 1) queue[0]();
  }

  /**
   * Whether a sealed ring may go on: a majority of the new members has the value. If not, this sets it going, by a
   * change that changes nothing.
   */
  isCarriedOver(): boolean {
    const { carried, world } = this;
    const { epoch } = world.node.topology;
    if (this.listener === undefined || carried.epoch === epoch) return true;
    if (world.clock.elapsed() < carried.nextMs) return false;
    carried.nextMs = Number.POSITIVE_INFINITY;
    this.change(
      (text) => ({ text, result: world.node.topology.epoch }),
      (outcome) => {
        if (outcome.failure === null) carried.epoch = outcome.result;
        carried.nextMs = outcome.failure === null ? 0 : world.clock.elapsed() + CARRY_AGAIN_MS;
      },
    );
    return false;
  }

  /** `done(true)`: the peer has this node's value or a newer one, or this node has none to vouch for. */
  tell(peer: PeerId, done: (isKept: boolean) => void): void {
    this.voter.fact.spreader.tell(peer, (isKept) => done(isKept || !this.voter.isCaughtUp));
  }

  answer(question: string, reply: (answer: string) => void): void {
    this.voter.answer(question, reply);
  }

  formed(): void {
    if (this.listener === undefined) return;
    this.voter.catchUp();
    this.isAwaited = true;
    this.awaitedSinceMs = this.world.clock.elapsed();
    this.endWaitIfHeard();
  }

  peerUp(peer: PeerId): void {
    if (this.listener !== undefined) this.voter.fact.peerUp(peer);
  }

  tick(nowMs: number, elapsedMs: number): void {
    const { voter } = this;
    if (this.listener === undefined) return;
    this.endWaitIfHeard();
    if (!this.world.node.ready) return;
    voter.catchUp();
    voter.fact.tick(nowMs, elapsedMs);
  }

  private endWaitIfHeard(): void {
    if (!this.isAwaited || this.mayHearSoon()) return;
    this.isAwaited = false;
    this.listener?.arrived();
  }

  private mayHearSoon(): boolean {
    const { node, clock, isConnected, isJoining } = this.world;
    this.awaitedSinceMs ??= clock.elapsed();
    const waitedMs = clock.elapsed() - this.awaitedSinceMs;
    if (!node.ready) return waitedMs < (isJoining() ? AWAIT_JOIN_MS : AWAIT_MEMBER_MS);
    if (waitedMs >= AWAIT_PEERS_MS || this.isCompared) return false;
    return node.topology.peers.some((peer) => isConnected(peer) && !this.voter.heard.has(peer));
  }
}
