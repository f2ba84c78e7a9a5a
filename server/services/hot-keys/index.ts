// Finds the keys that are read far more often than others, and briefly caches their records.

export { HotKeys } from './hot-keys.js';
export { HotReads } from './hot-reads.js';
