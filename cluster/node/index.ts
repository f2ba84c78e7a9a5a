// One node: its parts, how they are made and joined, and what it keeps about itself between starts.

export { Assembly } from './assembly.js';
export type { Availability } from './availability.js';
export { type Survivor, survivorOf, writeNewCluster } from './new-cluster.js';
export { Node } from './node.js';
export { forgetFacts, LostClock, readFacts, type SavedFacts } from './saved-facts.js';
