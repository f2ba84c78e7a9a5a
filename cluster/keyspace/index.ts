// Operations on all keys of the cluster: scanning and counting.

export { ClusterKeyspace, cursorAt } from './keyspace.js';
export { numbers, parse } from './keyspace-questions.js';
export type { ScanFilter } from './listed-scan.js';
export type { ShownByPolicy } from './local-keyspace.js';
export { LOAD_QUERY, Loads } from './member-loads.js';
