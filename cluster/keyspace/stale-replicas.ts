import { NOBODY, type Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';

export interface GossipOfReplicas {
  cutFrom(member: PeerId): readonly PeerId[];
  factsOf(member: PeerId): { readonly hinted?: readonly string[] } | undefined;
}

/**
 * Steers walks around replicas that are known to lack writes. Two replicas that cannot reach each other miss
 * each other's writes for as long as that lasts. A replica that was away lacks those in its hints.
 */
export class StaleReplicas {
  /** For each member that has broken links, the members at their other ends. */
  private readonly cuts = new Map<PeerId, readonly PeerId[]>();
  /** The names of the members for which a live member holds hints. */
  private readonly hinted = new Set<string>();

  constructor(private readonly gossip: () => GossipOfReplicas) {}

  refresh({ self, peers, alive }: Topology): void {
    this.cuts.clear();
    this.hinted.clear();
    for (const member of [self, ...peers]) {
      if (alive[member] === 1)
        for (const name of this.gossip().factsOf(member)?.hinted ?? []) this.hinted.add(name);
      const others = this.gossip().cutFrom(member);
      if (others.length > 0) this.cuts.set(member, others);
    }
  }

  /** Returns `usual`, unless a live and complete replica of the slot has fewer signs of missed writes. */
  freshest(topology: Topology, slot: number, usual: PeerId): PeerId {
    if (usual === NOBODY || (!this.cuts.has(usual) && this.hinted.size === 0)) return usual;
    const sources = topology.sources(slot);
    const missed = (member: PeerId): number =>
      (this.cuts.get(member)?.filter((other) => sources.includes(other)).length ?? 0) +
      Number(this.hinted.has(topology.members[member].name));
    let best = usual;
    for (const member of sources)
      if (topology.alive[member] === 1 && topology.filling[member] === 0 && missed(member) < missed(best))
        best = member;
    return best;
  }
}
