import { cpuSeconds, mainThreadMicros } from '../measure.js';
import type { GrowingCluster } from './clusters.js';

/** What one unit of a load costs a cluster. */
export interface Cost {
  /** Processor time of the busiest main thread, and of all threads of all nodes, in µs. */
  readonly busiest: number;
  readonly all: number;
  /** In the order of `WORK`. */
  readonly work: readonly number[];
}

/** The load returns how many units it has done. */
export async function costOf(cluster: GrowingCluster, load: () => Promise<number>): Promise<Cost> {
  const pids = cluster.nodes.map(({ process }) => process.pid);
  const work = await cluster.work();
  const [mains, all] = [pids.map(mainThreadMicros), cpuSeconds(pids)];
  const units = await load();
  return {
    busiest: Math.max(...pids.map((pid, i) => mainThreadMicros(pid) - mains[i])) / units,
    all: ((cpuSeconds(pids) - all) * 1e6) / units,
    work: (await cluster.work()).map((count, i) => (count - work[i]) / units),
  };
}
