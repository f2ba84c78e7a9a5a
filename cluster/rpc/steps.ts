import type { Topology } from '../ring/index.js';

/**
 * Identifies a *step*: a request for a register that is safe to retry. The proposal that applies a step also
 * stores its reply in the sender's reply log. So the sender can resend the step to any leader until it gets a
 * reply, and the step is applied only once.
 */
export interface ExactlyOnceRequestId {
  /** The id of the sender's reply log, a random number. */
  readonly replyLog: number;
  /** The step's number in its reply log, starting at 1. */
  readonly number: number;
  /** The number of the step from the same connection that must run before this one, or 0 if there is none. */
  readonly after: number;
  /** The sender no longer waits for steps below this number, so their stored replies can be dropped. */
  readonly floor: number;
  /** True if an earlier attempt at this step may have been applied, or may still arrive. */
  readonly isRetry: boolean;
  /**
   * True if the step uses its slot's own reply log in a sharded cluster. Only that slot's register knows
   * whether it was applied.
   */
  readonly isOfSlot?: boolean;
  /**
   * True if the connection has no other command in flight on this slot, so the register need not order this
   * step. Used only with `isOfSlot`.
   */
  readonly isLone?: boolean;
  /**
   * The number of shards that the sender knew, 1 by default. With another number the step's keys have another
   * reply log, so the step must not run.
   */
  readonly shards?: number;
}

/**
 * Whether the slot has its own register that accepts steps. That requires a cluster without shards and more
 * than one replica.
 */
export function hasPerSlotRegister(topology: Topology, slot: number): boolean {
  return topology.shards === 0 && topology.sizeOf(slot) > 1;
}

/**
 * Whether a shard has a majority of live replicas, but no majority of live replicas with a
 * working disk. Reads then bypass the register.
 */
export function lacksWritableMajority(topology: Topology, register: number): boolean {
  return lacksMajorityWithout(topology, register, topology.failingDisks);
}

/**
 * Whether failing disks keep a shard's leader from catching up. That needs a majority that can store a vote,
 * and the Merkle trees of the leader and of a majority.
 */
export function disksPreventCatchUp(topology: Topology, slot: number): boolean {
  const { failedRecounts, firstLive } = topology;
  return (
    lacksWritableMajority(topology, slot) ||
    lacksMajorityWithout(topology, slot, failedRecounts) ||
    (topology.shards > 0 && failedRecounts.includes(firstLive[slot]))
  );
}

function lacksMajorityWithout(topology: Topology, slot: number, members: readonly number[]): boolean {
  if (topology.shards === 0 || members.length === 0) return false;
  const [live, needed] = [topology.liveReplicas(slot), topology.majorityOf(slot)];
  const without = topology.replicas(slot).filter((replica) => members.includes(replica));
  return live >= needed && live - without.length < needed;
}

/** A step as the leader sees it: its id, and callbacks for its outcome. */
export interface ExactlyOnceRequest {
  readonly id: ExactlyOnceRequestId;
  /**
   * Called instead of the request's `finish` if an earlier attempt was already applied. `answer` is the
   * stored reply.
   */
  replay(answer: string): void;
  /** Called after the request's `finish`, once the step has run. */
  finished(): void;
  /**
   * If the sender is this node: returns what the reply log must store for this reply
   * (`LongRepliesKeptInMemory`).
   */
  readonly logged?: (answer: string) => string;
  /**
   * True if the step is a retried write whose reply is in the reply log. The reply then covers all attempts,
   * so an error that says "nothing was applied" is as certain as without the retry.
   */
  isReplyFinal?: boolean;
}

/**
 * The reply of a node that did not start a forwarded request: for example, it is neither a replica nor a
 * fallback for the key, it cannot lead the key's register, or the request came too late.
 */
export const FORWARD_REPLY_DECLINED = '';
/**
 * The reply of a leader that cannot find out whether the step was applied, by this attempt or an earlier one.
 */
export const FORWARD_REPLY_IN_DOUBT = '?';
/**
 * The reply of a leader that did not run the step, for example because it has not run the connection's
 * previous step, or the step's deadline had passed. The sender may offer the step to the same leader again.
 */
export const FORWARD_REPLY_OUT_OF_ORDER = '^';
/**
 * The reply when the register did not apply a multi-key plain write. The sender may retry it without the
 * register.
 */
export const FORWARD_REPLY_MULTI_KEY_REFUSED = '!';
/**
 * The reply of a leader that has not applied a step, nor the later ones of its connection, because the step
 * needs more memory than its sender has reserved. The sender runs a read itself, with a reply in slices. It
 * sends a script again as a large request.
 */
export const FORWARD_REPLY_NEEDS_MORE_MEMORY = '<';
const BOUNCES = [
  FORWARD_REPLY_DECLINED,
  FORWARD_REPLY_IN_DOUBT,
  FORWARD_REPLY_OUT_OF_ORDER,
  FORWARD_REPLY_MULTI_KEY_REFUSED,
  FORWARD_REPLY_NEEDS_MORE_MEMORY,
] as const;

/** The markers that a coordinator returns instead of a reply. No real reply equals one of them. */
export type ForwardRejectionCode = (typeof BOUNCES)[number];

export function isForwardRejectionCode(answer: string): answer is ForwardRejectionCode {
  return answer.length <= 1 && BOUNCES.includes(answer as ForwardRejectionCode);
}

/**
 * A reply log accepts new steps for this many ms. After that it can expire, together with the names of its
 * writers.
 */
const REPLY_LOG_OPEN_MS = 300_000;
/**
 * How long the reply log of a single slot accepts new steps, in ms. It is longer because each slot may have a
 * log, and each expired log leaves a tombstone.
 */
const SLOT_REPLY_LOG_OPEN_MS = 24 * 3_600_000;
/**
 * A sender starts a new reply log once this many steps have ended after one that is still open, because their
 * stored replies would be part of every proposal.
 */
const MAX_ABOVE_FLOOR = 1024;

/** The sender's view of one reply log: it numbers new steps and tracks which have ended. */
export class ExactlyOnceSequenceWindow {
  floor = 1;
  private next = 1;
  private readonly endedAbove = new Set<number>();

  constructor(
    readonly replyLog: number,
    /** When the log stops accepting new steps, on the `Clock.elapsed` clock. */
    private readonly untilMs: number,
  ) {}

  isOpen(now: number): boolean {
    return now < this.untilMs && this.endedAbove.size < MAX_ABOVE_FLOOR && this.next < 2 ** 31;
  }

  /** Allocates the number for a new step. */
  take(): number {
    return this.next++;
  }

  /** Records that the sender no longer waits for this step, and advances `floor` if possible. */
  end(number: number): void {
    if (number !== this.floor) return void this.endedAbove.add(number);
    this.floor++;
    while (this.endedAbove.size > 0 && this.endedAbove.delete(this.floor)) this.floor++;
  }
}

/**
 * The reply logs that accept a sender's new steps. Each register has its own, so a stuck register does not
 * make other registers' logs grow.
 */
export class ExactlyOnceSequenceWindows {
  private readonly ofSlots = new Map<number, ExactlyOnceSequenceWindow>();
  private readonly ofShards = new Map<number, ExactlyOnceSequenceWindow>();

  /** `chance` returns a uniform random number in [0, 1). */
  constructor(private readonly chance: () => number) {}

  open(register: number, isOfSlot: boolean, now: number): ExactlyOnceSequenceWindow {
    const windows = isOfSlot ? this.ofSlots : this.ofShards;
    let window = windows.get(register);
    if (!window?.isOpen(now)) {
      const untilMs = now + (isOfSlot ? SLOT_REPLY_LOG_OPEN_MS : REPLY_LOG_OPEN_MS);
      window = new ExactlyOnceSequenceWindow(1 + Math.floor(this.chance() * 2 ** 52), untilMs);
      windows.set(register, window);
    }
    return window;
  }
}
