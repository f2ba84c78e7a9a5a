// `maxmemory`: the bound on a node's live data, when keys were used, and which of them go.

export { boundFor, Eviction } from './eviction.js';
export { EVICT_QUERY } from './victim-deletes.js';
