import type { RingState } from '../ring/index.js';
import { type Ballot, compareBallots, NO_BALLOT } from './ballot.js';

// Rules shared by the registers of keys (CASPaxos) and the vote on the ring (single-decree Paxos). Each
// counts its own quorums: a slot's quorum includes the leader and both sides of a ring change, while the
// ring's is a plain majority.

/**
 * The furthest that a ballot's round can be ahead of the last promise. Rounds rise in small increments, so a
 * larger jump is a fault, and accepting it could exhaust the round numbers.
 */
const MAX_LEAP = 2 ** 32;

interface Refusal {
  readonly vote: 'no' | 'none';
  readonly promised: Ballot;
}

/** An abstention. The proposer treats it as if the acceptor had not replied. */
export const NO_VOTE: Refusal = { vote: 'none', promised: NO_BALLOT };

/**
 * Applies the Paxos acceptor's rule to a prepare or an accept. Returns the refusal to send, or undefined if
 * the acceptor can vote for the ballot.
 */
export function refusal(ballot: Ballot, promised: Ballot): Refusal | undefined {
  if (compareBallots(ballot, promised) < 0) return { vote: 'no', promised };
  return ballot.round - promised.round > MAX_LEAP ? NO_VOTE : undefined;
}

/**
 * Given how long a vote stays valid, returns how long to wait until every round that could count it has
 * ended, in ms. The margin allows for clocks that run at different speeds.
 */
export function roundsOverMs(voteMs: number): number {
  return 1.25 * voteMs;
}

/**
 * Returns true if the node is joining the ring under its current node id. If such a node has no votes on
 * disk, it has never voted: a node that loses its disk gets a new id.
 */
export function joinsAs({ phase, current, other }: RingState, name: string, nodeId: string): boolean {
  if (phase === 'clearing' || current.some((member) => member.name === name)) return false;
  return other?.some((member) => member.name === name && member.nodeId === nodeId) === true;
}

/** The wait before an unanswered prepare or accept is first resent, in ms. */
const RESEND_MS = 300;

/**
 * Schedules the resending of a message. The interval doubles each time, because a large message is slow to
 * arrive and extra copies would slow it further.
 */
export class Resending {
  private intervalMs = RESEND_MS;
  private dueMs: number;

  constructor(now: number) {
    this.dueMs = now + RESEND_MS;
  }

  /** Returns true if it is time to resend, and then schedules the next resend. */
  isDue(now: number): boolean {
    if (now < this.dueMs) return false;
    this.intervalMs *= 2;
    this.dueMs = now + this.intervalMs;
    return true;
  }
}

/** Each consecutive lost round adds this much to a proposer's maximum back-off, in ms. */
const BACKOFF_MS = 40;
const BACKOFF_MAX_MS = 10 * BACKOFF_MS;
/** A proposer that has led this long without losing a round starts counting its losses from zero, in ms. */
const STEADY_MS = 1000;
/**
 * How many rounds a proposer skips after losing twice in a row. A busy leader's ballot rises with every
 * round, so a rival that cannot reach it must skip more rounds than the leader can run during one back-off.
 */
const LEAP = 4096;

/**
 * Randomized back-off for proposers that keep preempting each other. After the first loss, a proposer retries
 * immediately.
 */
export class Backoff {
  /** The earliest time for the next attempt, on the scale of `Clock.elapsed`. */
  untilMs = 0;
  private inRow = 0;
  private sinceMs = Number.POSITIVE_INFINITY;

  /** How far the proposer's next round should be above the highest round that it has seen. */
  get lead(): number {
    return this.inRow > 1 ? LEAP : 1;
  }

  /** Records that a majority has promised this proposer's ballot. */
  won(now: number): void {
    this.sinceMs = now;
  }

  /** Records a lost round and sets the back-off. `chance` is a uniform random number in [0, 1). */
  lost(now: number, chance: number): void {
    if (now - this.sinceMs > STEADY_MS) this.inRow = 0;
    this.sinceMs = Number.POSITIVE_INFINITY;
    this.inRow++;
    if (this.inRow > 1) this.untilMs = now + chance * Math.min(this.inRow * BACKOFF_MS, BACKOFF_MAX_MS);
  }

  /**
   * Delays the next attempt briefly without counting a loss. Use it when an attempt failed for lack of
   * voters, not because of a rival.
   */
  wait(now: number): void {
    this.untilMs = now + BACKOFF_MS;
  }
}
