import type { PeerId } from '../rpc/index.js';

/** How far back a peer's average wait reaches, in ticks. */
const MEMORY = 20;
/** A peer that lets wait for longer on the average is slow, ms: one that stands still for half a second, or is always late by this, */
const SLOW_MS = 35;
/** as long as the others are so many times quicker. Else it is the load, or this node, or its wire (Lifeguard's local health). */
const TIMES_SLOWER = 5;
/**
 * A longer wait counts as this long, ms. One late message is nothing unusual: where slots change their coordinators for it, commands under way are in
 * doubt though nothing is wrong (seed 2 of the steps at SERIAL).
 */
const LONGEST_WAIT_MS = 100;
/** A slow peer has to be well for so long, ms; with each relapse for twice as long, up to a bound. */
const FIRST_REST_MS = 1000;
const LONGEST_REST_MS = 300_000;
/** One relapse is forgotten after so long in good health, ms. */
const FORGIVEN_MS = 60_000;

interface Health {
  /** How long it lets wait, ms: now, and on the average. */
  waitMs: number;
  average: number;
  isSlow: boolean;
  relapses: number;
  /** Since when nothing was wrong with it, or the last relapse was forgotten. */
  wellSinceMs: number;
}

/**
 * Finds peers that are neither up nor down: they answer, but late, since their wire loses packets, or their disk or processor is many times
 * slower than those of others.
 *
 * Promises: a peer is slow only in comparison with the others, so where most are, nobody is; who was slow has to be well for a while before it
 * counts as well, and for longer with each relapse (route flap damping, RFC 2439).
 */
export class PeerHealth {
  private readonly known = new Map<PeerId, Health>();

  /** Some peer lets wait longer than usual: now the others have to be measured as well, to hold it against them. */
  isWorried = false;

  /** `isBusy`: the peer's load explains that it lets wait. */
  constructor(private readonly isBusy: (peer: PeerId) => boolean) {}

  isSlow(peer: PeerId): boolean {
    return this.known.get(peer)?.isSlow === true;
  }

  /**
   * Some times a second: how long what was asked of each connected peer has waited for its answer, ms. True: somebody is slow from now on,
   * or is not any more.
   */
  tick(waits: ReadonlyMap<PeerId, number>, elapsedMs: number): boolean {
    this.isWorried = false;
    for (const [peer, waitMs] of waits) {
      const health = this.healthOf(peer, elapsedMs);
      health.waitMs = Math.min(waitMs, LONGEST_WAIT_MS);
      health.average += (health.waitMs - health.average) / MEMORY;
      if (health.average > SLOW_MS / TIMES_SLOWER) this.isWorried = true;
    }
    // With one other there is nobody to hold it against.
    if (waits.size < 2) return false;
    const averages = [...waits.keys()].map((peer) => this.known.get(peer)!.average).sort((a, b) => a - b);
    let changed = false;
    for (const peer of waits.keys()) {
      const health = this.known.get(peer)!;
      const most = Math.max(SLOW_MS, TIMES_SLOWER * medianWithout(health.average, averages));
      const before = health.isSlow;
      if (before) mayReturn(health, most, elapsedMs);
      else if (health.average > most && this.isBusy(peer)) health.average = most / 2;
      else mayFall(health, most, elapsedMs);
      if (health.isSlow !== before) changed = true;
    }
    return changed;
  }

  private healthOf(peer: PeerId, elapsedMs: number): Health {
    let health = this.known.get(peer);
    if (health === undefined) {
      health = { waitMs: 0, average: 0, isSlow: false, relapses: 0, wellSinceMs: elapsedMs };
      this.known.set(peer, health);
    }
    return health;
  }
}

function mayFall(health: Health, mostMs: number, now: number): void {
  if (health.average > mostMs) {
    health.isSlow = true;
    health.relapses++;
    health.wellSinceMs = now;
  } else if (health.relapses > 0 && now - health.wellSinceMs > FORGIVEN_MS) {
    health.relapses--;
    health.wellSinceMs = now;
  }
}

function mayReturn(health: Health, mostMs: number, now: number): void {
  if (health.waitMs > mostMs) health.wellSinceMs = now;
  const restMs = Math.min(FIRST_REST_MS * 2 ** (health.relapses - 1), LONGEST_REST_MS);
  if (now - health.wellSinceMs < restMs) return;
  health.isSlow = false;
  health.average = 0;
  health.wellSinceMs = now;
}

/** Of an ascending list in which `own` is one; of two in the middle the greater. */
function medianWithout(own: number, sorted: readonly number[]): number {
  const middle = (sorted.length - 1) >> 1;
  return sorted[own <= sorted[middle] ? middle + 1 : middle];
}
