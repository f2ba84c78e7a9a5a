// Detects requests in an unsharded cluster that a sharded one would refuse or split, and suggests
// `slot-prefixes` that would keep them whole.

export { CrossSlotWatch } from './cross-slot-watch.js';
export { prefixesFor } from './key-patterns.js';
