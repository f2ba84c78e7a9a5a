// Shared facts: what every node keeps whole on its disk, a majority changes, and absent nodes are told later.

export { type FactWorld, SharedFact } from './shared-fact.js';
export { Spreader } from './spreader.js';
export { VotedFact } from './voted-fact.js';
export { CAUGHT_UP_ROW, readVoted, type SavedVoted, USERS_QUERY, USERS_ROW } from './voted-state.js';
