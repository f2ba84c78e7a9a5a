import { majority, type Topology } from '../ring/index.js';
import type { Progress } from '../rpc/index.js';

/**
 * Waits for a vote on the ring have expired if their deadline is this time or earlier. They last while members are
 * busy, provided that a majority of the voters is alive.
 */
export function voteCutoff(topology: Topology, progress: Pick<Progress, 'cutoff'>, now: number): number {
  const voters = topology.ring.current;
  const live = voters.filter(({ name }) => topology.alive[topology.numberOf(name)!] === 1);
  return live.length >= majority(voters.length) ? progress.cutoff() : now;
}
