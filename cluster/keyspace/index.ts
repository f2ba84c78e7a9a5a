// Operations on all keys of the cluster: scanning, counting and flushing.

export { FLUSH_ROW } from './flushing.js';
export { ClusterKeyspace, cursorAt } from './keyspace.js';
export type { ScanFilter } from './listed-scan.js';
export type { ShownByPolicy } from './local-keyspace.js';
export { LOAD_QUERY, Loads } from './member-loads.js';
