// Shared facts are small values that every node stores in full. A change needs a majority, and absent nodes
// receive it later.

export { type FactWorld, SharedFact } from './shared-fact.js';
export { Spreader } from './spreader.js';
export { VotedFact } from './voted-fact.js';
export { CAUGHT_UP_ROW, readVoted, type SavedVoted, USERS_QUERY, USERS_ROW } from './voted-state.js';
