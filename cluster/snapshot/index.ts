// Takes snapshots for backups: all keys of the cluster as they were at one moment.

export {
  type AskOne,
  type Attempt,
  type Counts,
  CUT_AGAIN_MS,
  Cut,
  type CutHost,
  lackOfReplicas,
} from './cut.js';
export type { SnapshotKey } from './key-reader.js';
export type { Snapshot } from './snapshot.js';
export { Snapshots } from './snapshots.js';
export { NO_ANSWER, SNAPSHOT_QUERY, WRITTEN, YES } from './wire.js';
