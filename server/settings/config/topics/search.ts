import { integer } from '../kinds.js';
import { mutable, row } from '../setting-row.js';

/** The settings of search. */
export const SEARCH = {
  'search-default-dialect': row(
    integer(1, 4),
    '1',
    'The dialect of a search that names none. Give all nodes the same value.',
    mutable,
  ),
} as const;
