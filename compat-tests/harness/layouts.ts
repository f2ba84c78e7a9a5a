import { RingCluster } from './servers.js';

const SETTINGS = {
  'one node': {},
  // Unsharded, by default.
  'three nodes': {},
  'three sharded nodes': { sharding: 'consensus' },
  'three Dynamo nodes': { sharding: 'dynamo' },
} as const;

/** The servers on which a test runs. */
export type Layout = keyof typeof SETTINGS;

/** These write and recover in different ways, so promises under faults are tested on each. */
export const CLUSTERS: readonly Layout[] = ['three nodes', 'three sharded nodes', 'three Dynamo nodes'];

export const LAYOUTS: readonly Layout[] = ['one node', ...CLUSTERS];

/** Whether the keys of a step must share a slot. */
export function refusesCrossSlot(layout: Layout): boolean {
  return layout === 'three sharded nodes' || layout === 'three Dynamo nodes';
}

export function settingsFor(layout: Layout): Record<string, string> {
  return SETTINGS[layout];
}

export function startAs(
  layout: Layout,
  settings: Record<string, string> = {},
  main?: string,
): Promise<RingCluster> {
  const count = layout === 'one node' ? 1 : 3;
  return RingCluster.start(count, { ...settingsFor(layout), ...settings }, undefined, main);
}
