import { MB } from './kinds.js';
import {
  BASE_BYTES,
  COPIES,
  ledgerShares,
  loadedStringBytes,
  luaBytes,
  requestBytes,
  rowCacheBytes,
  searchBytes,
  vectorShares,
} from './memory-budget.js';
import type { SettingValues } from './table.js';

export type LimitRow = readonly [what: string, bytes: (values: SettingValues) => number, atTheLimit: string];

const share =
  (name: keyof ReturnType<typeof ledgerShares>) =>
  (values: SettingValues): number =>
    ledgerShares(values)[name];
const ofRequest =
  (copies: number) =>
  (values: SettingValues): number =>
    requestBytes(values) / copies;
/** No amount of memory allows a longer string than Node.js can hold. */
const ofString =
  (bytes: LimitRow[1]) =>
  (values: SettingValues): number =>
    Math.min(bytes(values), 512 * MB);

/** The limits that follow `memory-limit`. `docs/limits.md` is generated from this table. */
export const LIMITS = {
  /** These add up to `memory-limit`. */
  node: [
    [
      'Node.js, RocksDB and the links to other nodes',
      () => BASE_BYTES,
      'this part is set aside, and not measured',
    ],
    [
      '`cache-size`: records, up to a quarter for parsed JSON, and up to a third for the names that `KEYS` and `SCAN` list (`name_cache_bytes` in `INFO memory`)',
      ({ cacheSize }) => cacheSize,
      'unused ones go',
    ],
    ['`row-cache-size`', rowCacheBytes, 'the oldest rows go'],
    ['the cache of search indexes', searchBytes, 'broad searches load each match'],
    [
      'all requests: `ledger_bytes`',
      share('capacity'),
      'input, commands and reads keep an eighth of their shares',
    ],
  ],
  /** These share the node's memory for requests. */
  accounts: [
    [
      '`input`: commands that have not started (`max-pending-write-bytes`)',
      (values) => values.maxPendingWriteBytes,
      'one long command at a time is read on, as a large request',
    ],
    [
      '`commands`: ordinary commands in progress (the same setting)',
      (values) => values.maxPendingWriteBytes,
      'connections take turns; short commands pass',
    ],
    ['`reads`: room for the values of short reads', share('reads'), 'reads take turns; pipelines get half'],
    ['`large`: long requests, those with very many keys, and `KEYS`', share('large'), 'they take turns'],
    ['`replies`: long ones that are built whole', share('replies'), 'the next such reply waits'],
    [
      '`backlog`: unread replies, commands whose rest does not come, and pipelines behind a blocked or paused command',
      share('backlog'),
      'only short commands start; the client that is furthest behind does not count',
    ],
  ],
  request: [
    ['the arguments of a command with keys, or of a transaction', ofRequest(COPIES.argument), 'an error'],
    ['the value of a `SET` outside transactions and scripts', ofString(ofRequest(COPIES.staged)), 'an error'],
    [
      'the values that it loads; those that a script writes; replies that are built whole',
      ofRequest(COPIES.value),
      'an error',
    ],
    ['the reply to one command of a script', ofRequest(COPIES.intoLua), 'an error'],
    ["the memory of a script's Lua", luaBytes, '`not enough memory`'],
    [
      "a client's unread replies (`client-output-buffer-limit`)",
      (values) => values.clientOutputBufferLimit.normal.hard,
      'the connection is closed',
    ],
    ['a string in a file that is loaded at the start', ofString(loadedStringBytes), 'the start fails'],
  ],
  vectors: [
    [
      'the codes of all vector fields and vector sets: `vector_cache_bytes`',
      (values) => vectorShares(values).own + vectorShares(values).borrowed,
      'those that were searched longest ago go; the rest of a larger one is read from disk for each search',
    ],
  ],
  hints: [
    [
      '`max-hints-bytes`',
      ({ maxHintsBytes }) => maxHintsBytes,
      'repair brings the writes that a node has missed',
    ],
  ],
} as const satisfies Record<string, readonly LimitRow[]>;
