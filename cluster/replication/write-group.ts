import type { RecordEntry } from '../../storage/records/index.js';
import type { ReplicaSet } from '../ring/index.js';
import type { IncomingCall } from '../rpc/index.js';
import { Effect, Failure } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import { AckCount } from './ack-count.js';
import type { JointWrites } from './joint-writes.js';
import type { Carrier, Operation } from './operation.js';

const NOBODY: readonly number[] = [];

/**
 * The writes of one turn that go to the same replicas: they travel together, are committed together on each replica, and so
 * share their acknowledgements. One count for all; each operation asks it with the number of replicas it needs.
 */
export class WriteGroup implements Carrier {
  readonly acks: AckCount;
  /** The keys written. */
  readonly entries: RecordEntry[] = [];
  private operations: Operation[] = [];
  private readonly answeredAhead: IncomingCall[] = [];
  isSent = false;
  /** When it was sent, by `Clock.elapsed`. */
  sentMs = 0;
  /** Who could not be sent every record. */
  readonly cutOff = new Set<number>();
  /** Live peers that had no room for the group: see `DeferredGroups`. */
  deferred = NOBODY;
  /** Records sent to each peer; they apply the group only when they have got all. */
  records = 0;

  constructor(
    readonly id: number,
    readonly set: ReplicaSet,
    /** The state of the ring that it goes by. */
    readonly epoch: number,
    /** One of those it was made for. */
    readonly slot: number,
    private readonly joint: JointWrites,
    /** `lossesOf` the store before the group's first write. */
    readonly losses: number,
  ) {
    this.acks = new AckCount(set.reachable);
  }

  get waiting(): number {
    return this.operations.length;
  }

  /** This node's own commit counts: it is a replica, or stands in for one. */
  get countsSelf(): boolean {
    return this.set.includesSelf || this.set.fallbackFor !== -1;
  }

  defer(peer: number): void {
    this.deferred = [...this.deferred, peer];
  }

  /** False: the peer was not deferred. */
  endDeferral(peer: number): boolean {
    if (!this.deferred.includes(peer)) return false;
    this.deferred = this.deferred.filter((other) => other !== peer);
    return true;
  }

  add(operation: Operation): void {
    this.operations.push(operation);
  }

  /**
   * Hands all of it on, before it is sent: each write to the group that `groupOf` names for its slot. `neededBy` says how many replicas an
   * operation needs by now.
   */
  handOn(groupOf: (slot: number) => WriteGroup, neededBy: (operation: Operation) => number): void {
    for (const entry of this.entries) {
      const group = groupOf(entry.slot);
      stateOf(entry).replicate = group;
      group.entries.push(entry);
    }
    const others = new Set(this.entries.map(({ slot }) => groupOf(slot)));
    for (const operation of this.operations) {
      operation.needed = neededBy(operation);
      // Slots that had the same replicas may have different ones by now.
      if (this.joint.has(operation) || (others.size > 1 && !operation.request.keys.inOneSlot)) {
        for (const group of others) if (this.joint.join(operation, group)) group.add(operation);
        this.joint.leave(operation, this);
        continue;
      }
      // Not by its first key where there is one group: it may have written only others.
      operation.group = others.size === 1 ? [...others][0] : groupOf(operation.places[0].slot);
      operation.group.add(operation);
    }
    this.entries.length = 0;
    this.operations = [];
  }

  /**
   * This node's log has the group. An operation that needs one replica more, and was forwarded by one that has yet to confirm, is answered there: its
   * client hears of it two messages sooner. `send` is false where that cannot be.
   */
  answerAhead(send: (call: IncomingCall, answer: string) => boolean): void {
    const { peers } = this.set;
    for (const operation of this.operations) {
      const { incoming } = operation.request;
      if (incoming === undefined || this.acks.yes + 1 < operation.needed || this.joint.has(operation))
        continue;
      if (!peers.includes(incoming.from) || this.acks.hasAnswered(incoming.from)) continue;
      const answer = operation.request.answer?.() ?? null;
      if (answer !== null && send(incoming, answer)) this.answeredAhead.push(incoming);
    }
  }

  /** The replica has confirmed the group, and told so many of the answers that it was sent. */
  told(replica: number, count: number): void {
    const calls = this.answeredAhead.filter(({ from }) => from === replica);
    for (const call of calls.slice(0, count)) call.isAnswered = true;
  }

  /** The replica that lacks the group when this node has not confirmed it. */
  replicaBehind(node: number): number {
    for (const { member, replica } of this.set.fallbacks) if (member === node) return replica;
    return node;
  }

  /** A replica's answer; settles every operation whose outcome it decides. False when it had answered before. */
  answer(replica: number, ok: boolean, localError: Error | null = null): boolean {
    if (!this.acks.answer(replica, ok)) return false;
    const settled = this.operations;
    if (settled.length === 0) return true;
    const still: Operation[] = [];
    this.operations = still;
    for (const operation of settled) {
      const state = this.acks.state(operation.needed);
      if (state === 'won') this.joint.end(operation, this, null);
      else if (state === 'lost')
        this.joint.end(operation, this, lostWrite(this.acks, operation.needed, localError));
      else still.push(operation);
    }
    return true;
  }

  /**
   * Ends the operations whose deadline is at `cutoff` or before, with an unknown outcome, and returns their number. An
   * operation without a deadline gets `newDeadline`.
   */
  giveUp(cutoff: number, newDeadline: number): number {
    let late = 0;
    for (const operation of this.operations) {
      if (operation.deadline === 0) operation.deadline = newDeadline;
      else if (operation.deadline <= cutoff) late++;
    }
    if (late === 0) return 0;
    const waiting = this.operations;
    this.operations = waiting.filter((operation) => operation.deadline > cutoff);
    for (const operation of waiting)
      if (operation.deadline <= cutoff)
        this.joint.end(operation, this, lostWrite(this.acks, operation.needed, null));
    return late;
  }

  /** No more waiting: what is not won is lost. */
  expire(): void {
    const left = this.operations;
    this.operations = [];
    for (const operation of left)
      this.joint.end(operation, this, lostWrite(this.acks, operation.needed, null));
  }
}

function lostWrite(acks: AckCount, needed: number, localError: Error | null): Failure {
  if (localError !== null && acks.replicas === 1) {
    // A log that took part of it may still turn out to hold all of it.
    return Failure.of(`MISCONF Errors writing to disk: ${localError.message}`, Effect.InDoubt);
  }
  return Failure.of(
    `NOQUORUM ${acks.yes} of ${needed} needed replicas confirmed the write`,
    Effect.ItInDoubt,
  );
}
