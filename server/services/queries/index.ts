// Commands that find their keys in the index of a kind, on one node or across all shards.

export { type FarLink, findFarLinks } from './far-links.js';
export type { Gathering } from './gathering.js';
export { CANDIDATES_QUERY } from './majority.js';
export { Queries } from './queries.js';
export type { Clauses, ParseQuery, Part, Query } from './query.js';
