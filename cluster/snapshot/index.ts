// Takes snapshots for backups: all keys of the cluster as they were at one moment.

export type { SnapshotKey } from './key-reader.js';
export type { Snapshot } from './snapshot.js';
export { Snapshots } from './snapshots.js';
export { SNAPSHOT_QUERY } from './wire.js';
