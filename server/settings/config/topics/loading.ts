import { text, yesNo } from '../kinds.js';
import { mutable, row } from '../setting-row.js';

/** Which files of a Redis a new node loads. `dbfilename` and `appendonly` have a say too. */
export const LOADING = {
  'load-from': row(
    text(),
    '',
    'Folder whose `dbfilename` or AOF a new node loads; empty = `dir`. If it has both, `appendonly` decides, or else the younger one counts. Where a copy hides which that is, the node stops.',
  ),
  'load-partial': row(
    yesNo(),
    'no',
    'Load those files without what RingKV cannot take, such as the keys of modules. With no, the node names it and stops.',
  ),
  appenddirname: row(text(), 'appendonlydir', 'Folder of the AOF that a new node loads.'),
  appendfilename: row(text(), 'appendonly.aof', 'Name of that AOF.'),
  'aof-load-truncated': row(
    yesNo(),
    'yes',
    'Load an AOF whose last command or transaction is unfinished, without that.',
    mutable,
  ),
} as const;
