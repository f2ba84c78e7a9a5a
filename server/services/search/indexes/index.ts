// This node's search indexes: the rows that a document gets on disk, and the search through them.

export type { Found } from './hits.js';
export { UNSEARCHABLE } from './reading.js';
export { type IndexStatistics, type SearchIndex, SearchIndexes } from './search-indexes.js';
export { storedBytesOf } from './stored-source.js';
