import { integer, yesNo } from '../kinds.js';
import { mutable, row } from '../setting-row.js';

/** The settings of search. */
export const SEARCH = {
  'search-default-dialect': row(
    integer(1, 4),
    '1',
    'The dialect of a search that names none. Give all nodes the same value.',
    mutable,
  ),
  'search-exact-vectors': row(
    yesNo(),
    'no',
    'Search `HNSW` fields exactly, like `FLAT` ones. The leader runs the searches, so give all nodes the same value.',
    mutable,
  ),
} as const;
