import { integer, yesNo } from '../kinds.js';
import { mutable, row } from '../setting-row.js';

/** A search uses the settings of the leader. */
const SHARED = { ...mutable, shared: true } as const;

/** The settings of search. */
export const SEARCH = {
  'search-default-dialect': row(integer(1, 4), '1', 'The dialect of a search that names none.', SHARED),
  'search-exact-vectors': row(yesNo(), 'no', 'Search `HNSW` fields exactly, like `FLAT` ones.', SHARED),
} as const;
