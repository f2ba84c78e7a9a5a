// Operations on all keys of the cluster: scanning and counting.

export { ClusterKeyspace } from './keyspace.js';
export { numbers, parse } from './keyspace-questions.js';
export { hasLeaderWalks, type Walker } from './leader-walks.js';
export type { ShownByPolicy } from './local-keyspace.js';
export { LOAD_QUERY, Loads } from './member-loads.js';
export type { ClusterMoments } from './moments/cluster-moments.js';
export type { Subject } from './moments/share-watches.js';
export { ALL_AT_ONCE, CURSOR_VERSIONS, isStalled } from './rehashed-walks.js';
export {
  cursorAt,
  KEYS_PER_SCAN,
  type KeyList,
  type KeyListPart,
  listByScans,
  scanPages,
  type Walks,
} from './walks.js';
