// All keys of the cluster as they were at one moment, for backups.

export type { SnapshotKey } from './key-reader.js';
export type { Snapshot } from './snapshot.js';
export { Snapshots } from './snapshots.js';
export { SNAPSHOT_QUERY } from './wire.js';
