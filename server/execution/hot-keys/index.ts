// Finds the keys that are read far above the rest, and keeps their answers for a moment.

export { HotKeys } from './hot-keys.js';
export { HotReads } from './hot-reads.js';
