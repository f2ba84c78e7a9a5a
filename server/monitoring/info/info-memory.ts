import { totalmem } from 'node:os';
import type { Sweeper } from '../../../cluster/healing/index.js';
import type { RecordStore } from '../../../storage/records/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import { cacheBytes, memoryLimitOf, rowCacheBytes } from '../../settings/config/index.js';
import type { InfoFields } from './info-fields.js';

const MACHINE_BYTES = totalmem();

export function memory(server: ServerContext, store: RecordStore, sweeper: Sweeper): InfoFields {
  const used = server.stats.sampleMemory();
  const { memoryPeak: peak, memoryPeakMs, memoryAtStart } = server.stats;
  const rss = process.memoryUsage.rss();
  const { maxmemory, maxmemoryPolicy } = server.settings.values;
  return {
    used_memory: used,
    used_memory_human: human(used),
    used_memory_rss: rss,
    used_memory_rss_human: human(rss),
    used_memory_peak: peak,
    used_memory_peak_human: human(peak),
    used_memory_peak_time: Math.floor(memoryPeakMs / 1000),
    used_memory_peak_perc: `${((used * 100) / peak).toFixed(2)}%`,
    used_memory_startup: memoryAtStart,
    total_system_memory: MACHINE_BYTES,
    total_system_memory_human: human(MACHINE_BYTES),
    used_memory_dataset: server.memory.liveBytes,
    ...scripts(server),
    maxmemory,
    maxmemory_human: human(maxmemory),
    maxmemory_policy: maxmemoryPolicy,
    eviction_tables_bytes: server.memory.uses.bytes + server.memory.candidates.listBytes,
    mem_fragmentation_ratio: (rss / used).toFixed(2),
    mem_fragmentation_bytes: rss - used,
    mem_clients_normal: sum([...server.clients.values()].map(bytesOf)),
    mem_cluster_links: sum(server.links().map((link) => link.queuedBytes)),
    mem_aof_buffer: store.gatheringBytes,
    lazyfree_pending_objects: sweeper.flushedLeft,
    lazyfreed_objects: sweeper.counters.flushed,
    memory_limit_bytes: memoryLimitOf(server.settings.values),
    record_cache_bytes: store.cachedBytes,
    page_cache_bytes: store.bodies.cache.bytes,
    page_reads: store.bodies.cache.counters.reads,
    pages_read: store.bodies.cache.counters.pagesRead,
    pages_written: store.bodies.cache.counters.pagesWritten,
    page_checkpoints: store.bodies.cache.counters.checkpoints,
    record_cache_records: store.cachedRecords,
    record_cache_max_bytes: cacheBytes(server.settings.values),
    row_cache_bytes: store.rows.bytes,
    row_cache_max_bytes: rowCacheBytes(server.settings.values),
    row_cache_hits: store.rows.hits,
  };
}

function scripts({ scripts: { cached, functions } }: ServerContext): InfoFields {
  const libraries = [...functions.all.values()];
  return {
    used_memory_scripts_eval: sum(cached.map(({ body }) => body.length)),
    number_of_cached_scripts: cached.length,
    number_of_functions: sum(libraries.map((library) => library.functions.size)),
    number_of_libraries: libraries.length,
  };
}

function bytesOf({ buffers, transaction }: ClientState): number {
  const { input, output } = buffers();
  return input + output + transaction.bytes;
}

function sum(figures: readonly number[]): number {
  return figures.reduce((all, one) => all + one, 0);
}

/** Formats a size as Redis's INFO does, such as `1.11M`. */
function human(bytes: number): string {
  const units = ['B', 'K', 'M', 'G', 'T'];
  let unit = 0;
  while (bytes >= 1024 && unit < units.length - 1) {
    bytes /= 1024;
    unit++;
  }
  return unit === 0 ? `${bytes}B` : `${bytes.toFixed(2)}${units[unit]}`;
}
