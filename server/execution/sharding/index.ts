// Notices what clients of an unsharded cluster do that a sharded one would refuse, and says what would
// prevent it.

export { CrossSlotWatch } from './cross-slot-watch.js';
export { prefixesFor } from './key-patterns.js';
