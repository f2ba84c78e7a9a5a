import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { cgroupLimit } from './cgroup-limit.js';
import type { SettingName, SettingValues } from './table.js';
import { LEAST_MEMORY_BYTES } from './topics/memory.js';

const MB = 2 ** 20;
const GB = 2 ** 30;
/**
 * What a node under load takes before it caches anything: Node.js, compiled code, young objects, RocksDB's
 * threads.
 */
const BASE_BYTES = 256 * MB;
/** More decoded records would make the garbage collector's pauses long; the row cache takes the rest. */
const MOST_CACHE_BYTES = 512 * MB;
/** With `max-command-memory auto` a command may take so much, however small the machine is. */
const LEAST_COMMAND_BYTES = 128 * MB;
/** Of the machine, or what its container may take. */
const MACHINE_BYTES = Math.min(totalmem(), cgroupLimit());
/**
 * V8 ends the process at this limit, and fixes it before any of our code runs: by default about half of the
 * memory, and 4 GB at most.
 */
const HEAP_BYTES = heapLimit();
/** Of the heap, for the program and its requests. */
const BASE_HEAP_BYTES = 64 * MB;

/** Every cluster takes a step of this many keys, whatever its memory and the versions of its nodes. */
export const SMALL_STEP_KEYS = 20_000;

/** The memory of a key whose value is long, but not stored in parts. A cluster makes six copies of it. */
const LONG_RECORD_BYTES = 6 * 256 * 1024;

/** No Lua interpreter takes more, however high the limit is. */
export const MOST_LUA_BYTES = 256 * MB;

type Limit = Pick<SettingValues, 'memoryLimit'>;

/**
 * Where old objects are limited by a flag, V8's figure has up to 192 MB more that only young ones may use.
 */
function heapLimit(): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Math.min(getHeapStatistics().heap_size_limit, Number(given) * MB || Number.POSITIVE_INFINITY);
}

/** What the process may take, bytes. */
export function memoryLimitOf({ memoryLimit }: Limit): number {
  return memoryLimit === 'auto' ? MACHINE_BYTES : memoryLimit;
}

/** Defaults of the settings that share the limit. */
export function defaultsWithin(limit: number): Partial<Record<SettingName, string>> {
  const spare = limit - BASE_BYTES;
  const size = (bytes: number, most: number): string =>
    `${Math.max(8, Math.floor(Math.min(bytes, most) / MB))}mb`;
  return {
    'cache-size': size(spare / 6, Math.min(MOST_CACHE_BYTES, Math.max(128 * MB, limit / 16))),
    'max-hints-bytes': size(spare / 7, 256 * MB),
    'max-pending-write-bytes': size(spare / 16, 64 * MB),
    'client-output-buffer-limit': size(spare / 3, 256 * MB),
  };
}

/**
 * What the record cache may take: `cache-size`, up to half of the heap's rest. Values may fill V8's pages to
 * two thirds only, and garbage needs room.
 */
export function cacheBytes({ cacheSize }: Pick<SettingValues, 'cacheSize'>): number {
  return Math.min(cacheSize, Math.max(MB, (HEAP_BYTES - BASE_HEAP_BYTES) / 2));
}

/** What one request may take of `memory-limit`. The caches and the other requests share the last third. */
export function requestBytes(values: Limit): number {
  return Math.floor(((Math.max(LEAST_MEMORY_BYTES, memoryLimitOf(values)) - BASE_BYTES) * 2) / 3);
}

/**
 * What one Lua interpreter may take. A script that restarts in another thread has two for a moment, and the
 * values that it reads and writes need room too.
 */
export function luaBytes(values: Limit): number {
  return Math.min(MOST_LUA_BYTES, Math.floor(requestBytes(values) / 2 / MB) * MB);
}

/** The bounds of a Lua interpreter. What a script copies out of it is in memory three times. */
export function luaLimits(values: Limit): { bytes: number; copiedBytes: number } {
  return { bytes: luaBytes(values), copiedBytes: Math.floor(requestBytes(values) / 3) };
}

/**
 * The longest string that a node loads from the files of a Redis. The node is both client and server then,
 * and has the string in memory up to eight times, beside the garbage of the one before.
 */
export function loadedStringBytes(values: Limit): number {
  return Math.floor((Math.max(LEAST_MEMORY_BYTES, memoryLimitOf(values)) - BASE_BYTES) / 10);
}

/** What the heap has left beside the program and the record cache. */
export function heapRoomBytes(values: Pick<SettingValues, 'cacheSize'>): number {
  return Math.floor(HEAP_BYTES - BASE_HEAP_BYTES - cacheBytes(values));
}

/**
 * So many keys fit into one request even if their values are long. The values of more keys are measured
 * before they are loaded together.
 */
export function unmeasuredKeys(values: Limit): number {
  return Math.min(SMALL_STEP_KEYS, Math.floor(requestBytes(values) / LONG_RECORD_BYTES));
}

/** What the keys and elements of one command, script or transaction may take. */
export function commandBytes(values: Limit & Pick<SettingValues, 'cacheSize' | 'maxCommandMemory'>): number {
  if (values.maxCommandMemory !== 'auto') return values.maxCommandMemory;
  const inHeap = (heapRoomBytes(values) * 2) / 3;
  return Math.floor(Math.max(LEAST_COMMAND_BYTES, Math.min(requestBytes(values), inHeap)));
}

/** What the row cache may take. A node needs the first GB for everything else. */
export function rowCacheBytes(values: Limit & Pick<SettingValues, 'rowCacheSize'>): number {
  return values.rowCacheSize === 'auto' ? Math.max(0, memoryLimitOf(values) - GB) / 8 : values.rowCacheSize;
}

/**
 * By how much the heap may grow before its garbage is collected, percent; undefined: V8's own choice fits,
 * which is up to 300.
 */
export function heapGrowthWithin(limit: number): number | undefined {
  return limit >= 4 * GB ? undefined : Math.round((60 * limit) / GB);
}

/** Notes for the log where the caches leave no room for the node itself, in the heap or in the limit. */
export function overBudget(values: Limit & Pick<SettingValues, 'cacheSize' | 'rowCacheSize'>): string[] {
  const { cacheSize } = values;
  const limit = memoryLimitOf(values);
  const caches = cacheSize + rowCacheBytes(values);
  const mb = (bytes: number): string => `${Math.round(bytes / MB)} MB`;
  const notes: string[] = [];
  if (cacheSize > cacheBytes(values))
    notes.push(
      `cache-size is ${mb(cacheSize)}, but the cache is limited to ${mb(cacheBytes(values))}, since Node.js limits its heap to ${mb(HEAP_BYTES)}: lower cache-size or, if the machine has enough memory, restart with NODE_OPTIONS=--max-old-space-size=${Math.ceil((2 * cacheSize + BASE_HEAP_BYTES) / MB)}`,
    );
  if (caches + BASE_BYTES > limit)
    notes.push(
      `cache-size and row-cache-size come to ${mb(caches)}, and a node needs ${mb(BASE_BYTES)} more, so this node may exceed its memory-limit of ${mb(limit)}: lower the cache sizes, or raise memory-limit`,
    );
  return notes;
}
