// Detects requests in an unsharded cluster that a sharded one would refuse, and suggests `slot-prefixes` that
// would allow them.

export { CrossSlotWatch } from './cross-slot-watch.js';
export { prefixesFor } from './key-patterns.js';
