// This node's search indexes: the rows that a document gets on disk, and the search through them.

export { UNSEARCHABLE } from './reading.js';
export type { Found, IndexStatistics, SearchIndex } from './search-index.js';
export { SearchIndexes } from './search-indexes.js';
