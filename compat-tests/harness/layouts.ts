import { RingCluster } from './servers.js';

/** The servers on which a test runs. Three nodes are unsharded by default. */
export type Layout = 'one node' | 'three nodes' | 'three sharded nodes';

export const LAYOUTS: readonly Layout[] = ['one node', 'three nodes', 'three sharded nodes'];

export function startAs(
  layout: Layout,
  settings: Record<string, string> = {},
  main?: string,
): Promise<RingCluster> {
  const sharding = layout === 'three sharded nodes' ? 'yes' : 'auto';
  return RingCluster.start(layout === 'one node' ? 1 : 3, { sharding, ...settings }, undefined, main);
}
