import type { Clock } from '../environment.js';
import type { ReplicaSet, Topology } from '../ring/index.js';
import { tooFewReachable } from '../rpc/index.js';
import { type HybridClock, highestHlc } from '../versions/index.js';
import type { Hints } from './hints.js';
import type { Operation } from './operation.js';
import type { PeerRoom } from './peer-room.js';

const TOO_FAR_AHEAD =
  "NOQUORUM the key's last write has a timestamp more than max-clock-drift ahead of the clock of the node that coordinates the key: check the clocks of all nodes; the write was not applied";
const SET_BACK =
  'NOQUORUM the node that coordinates the key refuses writes because its clock was set back by more than max-clock-drift: check the clocks of all nodes; the write was not applied';
const NOBODY_CROWDED: readonly number[] = [];

/** Checks, before a write runs, whether it can reach as many replicas as it needs. */
export class QuorumPrecheck {
  /** The live peers that had no room for more writes at the last check. */
  private crowded = NOBODY_CROWDED;

  constructor(
    private readonly topology: () => Topology,
    private readonly room: PeerRoom,
    private readonly hints: Hints,
  ) {}

  /**
   * Updates the list of live peers that have no room for more writes. Returns true if a peer has left that
   * list.
   */
  checkRoom(): boolean {
    const { peers, alive } = this.topology();
    const before = this.crowded;
    let crowded = NOBODY_CROWDED;
    for (const peer of peers) if (alive[peer] === 1 && !this.room.has(peer)) crowded = [...crowded, peer];
    this.crowded = crowded;
    return before.length > 0 && before.some((peer) => !crowded.includes(peer));
  }

  /** Whether enough replicas are up for the write, but too few of them have room. */
  isCrowdedOut({ places, count, needed }: Operation): boolean {
    if (this.crowded.length === 0) return false;
    for (let i = 0; i < count; i++) {
      const set = this.topology().setOf(places[i].slot);
      if (set.reachable >= needed && set.reachable - this.crowdedOf(set) < needed) return true;
    }
    return false;
  }

  /**
   * Returns an error line if too few replicas are reachable for the operation's writes, or if this node is a
   * fallback and has no room for more hints. Otherwise returns null.
   */
  refusal(operation: Operation): string | null {
    const topology = this.topology();
    if (!operation.isWrite || topology.n === 1) return null;
    for (let i = 0; i < operation.count; i++) {
      const { slot } = operation.places[i];
      const reachable = topology.reachable(slot, operation.needed);
      if (reachable < operation.needed)
        return `${tooFewReachable(reachable, operation.needed)}; the write was not applied`;
      if (topology.setOf(slot).fallbackFor !== -1 && this.hints.full)
        return 'OVERLOADED a replica is down, and the writes kept for it have reached max-hints-bytes: start that node or raise the limit; the write was not applied';
    }
    return null;
  }

  /** Counts the live members of the replica set that have no room for more writes. */
  private crowdedOf({ peers, fallbacks }: ReplicaSet): number {
    const takesPart = (member: number): boolean =>
      peers.includes(member) || fallbacks.some((fallback) => fallback.member === member);
    return this.crowded.filter(takesPart).length;
  }
}

/** Whether the operation's writes reach as many replicas as they need without this node's own disk. */
export function othersSuffice({ places, count, needed }: Operation, topology: Topology): boolean {
  for (let i = 0; i < count; i++) if (topology.setOf(places[i].slot).reachable <= needed) return false;
  return true;
}

/**
 * Returns an error line if a write would need a timestamp that is too far in the future, or else null. Such a
 * timestamp would drag the hybrid clocks of this node and its peers ahead. The check is skipped with one
 * replica per key.
 */
export function clockRefusal(
  { request, places, count, isWrite }: Operation,
  topology: Topology,
  hlc: HybridClock,
  clock: Clock,
): string | null {
  if (!isWrite || topology.n === 1) return null;
  const { latest } = hlc;
  if (hlc.isTooFarAhead(latest, request.now) && hlc.isTooFarAhead(latest, clock.now())) return SET_BACK;
  for (let i = 0; i < count; i++) {
    const highest = highestHlc(places[i].entry?.record ?? null);
    // Nearly all versions are behind the hybrid clock. For those the wall clock need not be read.
    if (highest > hlc.latest && !hlc.observe(highest, clock.now())) return TOO_FAR_AHEAD;
  }
  return null;
}
