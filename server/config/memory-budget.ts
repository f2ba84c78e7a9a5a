import { totalmem } from 'node:os';
import type { SettingName, SettingValues } from './table.js';

const MB = 2 ** 20;
const GB = 2 ** 30;
/** What a node under load takes before it caches anything: Node.js, compiled code, young objects, RocksDB's threads. */
const BASE_BYTES = 256 * MB;
/** More decoded records would make the garbage collector's pauses long; the row cache takes the rest. */
const MOST_CACHE_BYTES = 512 * MB;
/** What a collection may take however small the machine is, unless `cache-size` is set. */
const LEAST_COLLECTION_BYTES = 64 * MB;
/** Of the machine, or what its container may take. */
const MACHINE_BYTES = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

type Limit = Pick<SettingValues, 'memoryLimit'>;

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

/** What one collection may take in memory. */
export function collectionBytes(settings: {
  values: SettingValues;
  isDefault(name: SettingName): boolean;
}): number {
  const half = settings.values.cacheSize / 2;
  return settings.isDefault('cache-size') ? Math.max(half, LEAST_COLLECTION_BYTES) : half;
}

/** What the row cache may take. A node needs the first GB for everything else. */
export function rowCacheBytes(values: Limit & Pick<SettingValues, 'rowCacheSize'>): number {
  return values.rowCacheSize === 'auto' ? Math.max(0, memoryLimitOf(values) - GB) / 8 : values.rowCacheSize;
}

/** By how much the heap may grow before its garbage is collected, percent; undefined: V8's own choice fits, which is up to 300. */
export function heapGrowthWithin(limit: number): number | undefined {
  return limit >= 4 * GB ? undefined : Math.round((60 * limit) / GB);
}

/** A note for the log where caches that were given by name leave no room for the node itself. */
export function overBudget(values: Limit & Pick<SettingValues, 'cacheSize' | 'rowCacheSize'>): string[] {
  const limit = memoryLimitOf(values);
  const caches = values.cacheSize + rowCacheBytes(values);
  if (caches + BASE_BYTES <= limit) return [];
  const mb = (bytes: number): string => `${Math.round(bytes / MB)} MB`;
  return [
    `cache-size and row-cache-size come to ${mb(caches)}, and a node needs ${mb(BASE_BYTES)} beside them: it may exceed its memory-limit of ${mb(limit)}`,
  ];
}
