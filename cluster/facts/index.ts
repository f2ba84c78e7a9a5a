// Shared facts are small values that every node stores in full. A change needs a majority, and absent nodes
// receive it later.

export { type FactWorld, SharedFact } from './shared-fact.js';
export { VotedFact, type Witness } from './voted-fact.js';
export { readVoted, type SavedVoted, SEARCH_INDEXES, USERS } from './voted-state.js';
export { type WriteAheadFact, WriteAheadFacts } from './write-ahead-facts.js';
