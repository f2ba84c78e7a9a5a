import type { NodeContext, NodePart } from '../../node-part.js';
import { READ_LEASE_MS } from '../../paxos/index.js';
import { ClusterLevel, ONLY_GROUP } from '../../ring/index.js';
import { type FrameReader, Message, type PeerId } from '../../rpc/index.js';
import { isMajority, otherReplicas } from '../leader/round-time.js';
import type { Registers } from '../registers.js';

/**
 * The leader uses a grant for this long. The rest allows for a clock that is a fifth slower than a voter's.
 */
const USED_MS = 0.8 * READ_LEASE_MS;
/** While reads come, the leader asks for a new grant this often, in ms. */
const RENEW_MS = 70;

/** One request for a grant, and the readings of both clocks from before it was sent. */
interface Asked {
  readonly number: number;
  /** The leader's `steadyLease` at that time. */
  readonly lease: number;
  readonly elapsedMs: number;
  readonly nowMs: number;
  readonly voters: Set<PeerId>;
}

/**
 * Lets the leader of an unsharded cluster read without asking (Gray and Cheriton 1989), and answers the
 * requests of other leaders.
 *
 * Promise: while the lease `isHeld`, no other leader has the promises of a majority. That majority would
 * include this node, which then stops reading, or a voter that holds its promise back (`grants.ts`).
 */
export class ReadLease implements NodePart {
  readonly messages = [Message.LeaseAsk, Message.LeaseGrant, Message.LeaseReturn];
  /** The requests that are young enough to be of use, oldest first. */
  private asked: Asked[] = [];
  private granted: Asked | undefined;
  private lastNumber = 0;
  private renewedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly context: Pick<NodeContext, 'clock' | 'topology' | 'transport'>,
    private readonly registers: Pick<Registers, 'acceptor' | 'grants' | 'groupLeader'>,
    private readonly proposer: string,
  ) {
    registers.grants.onPromise = () => this.tick();
  }

  /**
   * Whether the cluster is in a state in which its leader may have a lease. With an even number of replicas,
   * a quorum read must also see the writes at half of them, which do not go through the register.
   */
  get isPossible(): boolean {
    const topology = this.context.topology();
    if (!topology.hasSteps || topology.sizeOf(ONLY_GROUP) % 2 === 0) return false;
    return topology.ring.phase === 'stable' && topology.clusterLevel >= ClusterLevel.ReadLease;
  }

  /**
   * Whether this node's records and pending proposals have every write that was acknowledged before this
   * call. Each call also keeps the lease alive.
   */
  isHeld(): boolean {
    if (!this.leads) return false;
    const { granted } = this;
    const lease = this.registers.groupLeader.steadyLease;
    const elapsedMs = this.context.clock.elapsed();
    if (elapsedMs - this.renewedMs >= RENEW_MS) this.renew(lease, elapsedMs);
    return granted?.lease === lease && this.ageOf(granted, elapsedMs) < USED_MS;
  }

  /** The monotonic clock stands still in a suspended machine, and the wall clock can be set back. */
  private ageOf(asked: Asked, elapsedMs: number): number {
    return Math.max(elapsedMs - asked.elapsedMs, Math.abs(this.context.clock.now() - asked.nowMs));
  }

  private get leads(): boolean {
    const { firstLive, self } = this.context.topology();
    return firstLive[ONLY_GROUP] === self && this.isPossible;
  }

  private renew(lease: number, elapsedMs: number): void {
    this.renewedMs = elapsedMs;
    if (lease === 0) return this.registers.groupLeader.becomeSteady();
    const { clock, topology } = this.context;
    const voters = new Set([topology().self]);
    this.asked = this.asked.filter((one) => elapsedMs - one.elapsedMs < USED_MS);
    this.asked.push({ number: ++this.lastNumber, lease, elapsedMs, nowMs: clock.now(), voters });
    this.tellVoters(Message.LeaseAsk);
  }

  /** Gives a lease back that this node cannot use any more, so that the next leader need not wait. */
  tick(): void {
    const last = this.asked.at(-1);
    if (last === undefined || (this.leads && this.registers.groupLeader.steadyLease === last.lease)) return;
    this.asked = [];
    this.granted = undefined;
    this.tellVoters(Message.LeaseReturn);
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    const [epoch, number, proposer] = [body.u32(), body.f64(), body.latin1()];
    if (!body.finished) return false;
    if (type === Message.LeaseReturn) this.registers.grants.givenBack(proposer, number);
    else if (epoch !== this.context.topology().epoch) return true;
    else if (type === Message.LeaseAsk) this.vote(peer, proposer, number);
    else if (proposer === this.proposer) this.count(peer, number);
    return true;
  }

  private vote(peer: PeerId, proposer: string, number: number): void {
    if (!this.registers.acceptor.follows(ONLY_GROUP, proposer)) return;
    this.registers.grants.grant(proposer, number);
    this.send(peer, Message.LeaseGrant, number, proposer);
  }

  private count(voter: PeerId, number: number): void {
    const asked = this.asked.find((one) => one.number === number);
    if (asked === undefined || number < (this.granted?.number ?? 0)) return;
    if (isMajority(this.context.topology(), ONLY_GROUP, asked.voters.add(voter))) this.granted = asked;
  }

  private tellVoters(type: number): void {
    for (const peer of otherReplicas(this.context.topology(), ONLY_GROUP))
      this.send(peer, type, this.lastNumber, this.proposer);
  }

  private send(peer: PeerId, type: number, number: number, proposer: string): void {
    const out = this.context.transport.writer(peer);
    if (out === undefined) return;
    out.begin();
    out.u8(type);
    out.u32(this.context.topology().epoch);
    out.f64(number);
    out.latin1(proposer);
    out.end();
  }
}
