import type { Placement, ReplicaList } from './placement.js';

/** A node beyond the replicas that takes the writes of a dead one. Another type than a replica: never counted as one. */
export interface Fallback {
  readonly member: number;
  /** The replica it keeps hints for. */
  readonly replica: number;
}

/** Who takes the writes of a group of slots while nobody comes or goes. */
export interface ReplicaSet {
  /** Live replicas without this node. */
  readonly peers: readonly number[];
  /** This node is a replica. */
  readonly includesSelf: boolean;
  readonly fallbacks: readonly Fallback[];
  /** The replica this node stands in for; -1: none. */
  readonly fallbackFor: number;
  /** Dead replicas that nobody stands in for: who coordinates keeps a hint for them. */
  readonly missing: readonly number[];
  /** How many can confirm a write: live replicas and fallbacks. */
  readonly reachable: number;
}

/**
 * The replica set of each slot, made anew when somebody comes or goes: the live replicas, and for each dead one the next
 * live node of the preference list (Dynamo 4.6). Slots with the same replicas and the same fallbacks share one set, so their
 * writes travel together.
 */
export class ReplicaSets {
  private sets: ReplicaSet[] = [];

  constructor(
    private readonly placement: Placement,
    private readonly self: number,
    /** 1 for those who may stand in for a replica; in a strict cluster nobody may. */
    private readonly standing: Uint8Array,
  ) {}

  of(slot: number): ReplicaSet {
    return this.sets[this.placement.listOf[slot]];
  }

  /** `alive[member]` is 1 for who is up. */
  refresh(alive: Uint8Array): void {
    const byName = new Map<string, ReplicaSet>();
    this.sets = this.placement.lists.map((list) => {
      const set = this.make(list, alive);
      const name = nameOf(set);
      const same = byName.get(name);
      if (same !== undefined) return same;
      byName.set(name, set);
      return set;
    });
  }

  private make({ order, replicas }: ReplicaList, alive: Uint8Array): ReplicaSet {
    const peers: number[] = [];
    const fallbacks: Fallback[] = [];
    const missing: number[] = [];
    let next = replicas.length;
    let includesSelf = false;
    let fallbackFor = -1;
    for (const replica of replicas) {
      if (replica === this.self) includesSelf = true;
      if (alive[replica] === 1) {
        if (replica !== this.self) peers.push(replica);
        continue;
      }
      while (next < order.length && (alive[order[next]] & this.standing[order[next]]) === 0) next++;
      if (next === order.length) {
        missing.push(replica);
        continue;
      }
      const member = order[next++];
      fallbacks.push({ member, replica });
      if (member === this.self) fallbackFor = replica;
    }
    const reachable = peers.length + (includesSelf ? 1 : 0) + fallbacks.length;
    peers.sort((a, b) => a - b);
    return { peers, includesSelf, fallbacks, fallbackFor, missing, reachable };
  }
}

function nameOf({ peers, includesSelf, fallbacks, missing }: ReplicaSet): string {
  const places = fallbacks.map(({ member, replica }) => `${member}>${replica}`);
  return `${includesSelf ? 'self,' : ''}${peers.join()};${places.join()};${[...missing].sort((a, b) => a - b).join()}`;
}
