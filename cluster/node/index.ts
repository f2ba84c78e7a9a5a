// Builds a node from its parts, and stores the state that it keeps about itself between starts.

export { Assembly } from './assembly.js';
export type { Availability } from './availability.js';
export { CopiedRows } from './copied-rows.js';
export type { Deliveries } from './deliveries.js';
export { type Survivor, survivorOf, writeNewCluster } from './new-cluster.js';
export { Node } from './node.js';
export { forgetFacts, LostClock, readFacts, type SavedFacts } from './saved-facts.js';
