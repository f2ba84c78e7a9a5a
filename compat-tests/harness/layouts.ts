import { RingCluster } from './servers.js';

/** The servers on which a test runs. Three nodes are unsharded by default. */
export type Layout = 'one node' | 'three nodes' | 'three sharded nodes';

/** The two modes write and recover in different ways, so promises under faults are tested in both. */
export const BOTH_MODES: readonly Layout[] = ['three nodes', 'three sharded nodes'];

export const LAYOUTS: readonly Layout[] = ['one node', ...BOTH_MODES];

export function settingsFor(layout: Layout): Record<string, string> {
  return layout === 'three sharded nodes' ? { sharding: 'yes' } : {};
}

export function startAs(
  layout: Layout,
  settings: Record<string, string> = {},
  main?: string,
): Promise<RingCluster> {
  const count = layout === 'one node' ? 1 : 3;
  return RingCluster.start(count, { ...settingsFor(layout), ...settings }, undefined, main);
}
