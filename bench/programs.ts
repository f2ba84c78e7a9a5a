import type { Programs } from '../compat-tests/harness/launcher.js';

export const BENCHMARKS: Programs = {
  main: ['bench/run.ts', 'throughput, latency, CPU and memory beside redis-server'],
  backup: ['bench/moving/backup.ts', 'a backup of a million keys beside SAVE, and clients meanwhile'],
  builds: ['bench/builds.ts', 'the same loads on this build and on other checkouts'],
  cache: ['bench/cache/run.ts', 'eviction: hit rates beside Redis, speed, and the size of the folder'],
  cas: ['bench/cas/run.ts', 'compare-and-swap beside etcd'],
  elastic: ['bench/elastic/run.ts', 'clients while nodes join, leave, restart and are replaced'],
  failover: [
    'bench/failover/run.ts',
    'applications with Sentinel configs while a machine fails, beside Redis',
  ],
  faults: ['bench/faults/run.ts', 'clients while nodes, links and disks fail'],
  follow: ['bench/moving/follow.ts', 'the lag of three nodes that follow a Redis'],
  growth: [
    'bench/growth/run.ts',
    'what 4, 6 and 12 nodes can do as multiples of three, beside Redis Cluster',
  ],
  heavy: ['bench/heavy/run.ts', 'other clients beside heavy commands; --walk tries the whole command table'],
  housekeeping: [
    'bench/heavy/housekeeping.ts',
    'BullMQ, Bull and Sidekiq clean up 50,000 jobs beside live workers',
  ],
  import: ['bench/moving/import.ts', 'importing an RDB file beside Redis and redis-cli --pipe'],
  install: ['bench/install.ts', 'installation from a tarball and from git'],
  jobs: ['bench/jobs.ts', 'job queues: latency, and losses while nodes are killed'],
  listings: ['bench/scale/listings.ts', 'the processor time of KEYS and of a whole SCAN, beside Redis'],
  many: ['bench/many/run.ts', 'commands, pipelines and transactions of a million keys'],
  memory: ['bench/memory.ts', 'data beyond the caches, and memory-limit'],
  paged: ['bench/paged/run.ts', 'long strings and large collections within 512 MB, beside Kvrocks'],
  repair: ['bench/repair.ts', 'comparing and repairing a million keys'],
  requests: ['bench/paged/requests.ts', 'the memory of nodes whose clients all send the largest requests'],
  ring: ['bench/ring.ts', 'slot placement with up to 1,000 nodes'],
  scale: ['bench/scale/run.ts', 'a crash, joins, SCAN and disk space with much data, beside Kvrocks'],
  search: ['bench/search.ts', 'JSON, indexed writes, selective queries and the nearest vectors'],
  serial: ['bench/serial/run.ts', 'linearizability while nodes are killed, stopped and cut off'],
  soak: ['bench/soak.ts', 'the mixed workload on a machine that other processes keep busy'],
  steady: [
    'bench/work/steady.ts',
    'the latency of reads and writes at a steady rate, beside three synced Redis',
  ],
  work: ['bench/work/run.ts', 'bytes, rows, messages and syncs of one request, beside three synced Redis'],
};
