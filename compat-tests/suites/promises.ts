/** The README's promises, and the files that test them on real processes. */
export const PROMISES: Readonly<Record<string, string>> = {
  'survive a dead machine without losing an acknowledged write': 'faults/crash faults/lost-disk',
  'connect to any node': 'faults/clients libraries/programs workload/housekeeping',
  'still take any keys, and keep their meaning': 'differential/across-shards',
  'compiles RocksDB': 'packaging/build-rocksdb',
  'With Docker you need no Node.js': 'packaging/image',
  'RingKV has strings, hashes, lists, sets, sorted sets, streams': 'cases/cases differential/differential',
  'Lua scripts, Pub/Sub, databases, RESP3, TLS, ACLs, eviction':
    'limits/long-scripts pubsub/pubsub commands/databases security/tls security/acl commands/eviction',
  'JSON and search, Bloom filters': 'types/json search/search-cluster search/aggregate types/bloom',
  'other sketches, time series, arrays and vector sets':
    'type-answers/type-answers arrays/array-commands vector-sets/vector-commands',
  'collection may be larger than memory': 'faults/huge-collection',
  "imports Redis's files or live data": 'importing/from-redis saved/saved-files following/follow',
  'are RDB files': 'backups/backup',
  'it can replicate to Redis': 'following/psync importing/back-to-redis following/follow-shards',
  'second site': 'following/second-site',
  'undo a mistake': 'backups/undo backups/undo-shards',
  'starts three processes on one machine': 'discovery/launched-cluster',
  'Every node shows the cluster in a browser': 'http/http http/page',
  'a script or `MULTI` takes any keys': 'faults/unsharded',
  'acknowledged when two nodes have synced it': 'disk/power-loss',
  'If any node dies, the other two go on': 'faults/node-death faults/rolling-restart faults/master-death',
  'holds more, but the keys of a script must then share a slot': 'faults/sharding faults/growing',
  'what each fault can lose': 'faults/grown-cluster',
  'both sides of a partition take writes': 'consistency/siblings faults/merges',
  'what is linearizable': 'consistency/cas faults/serial faults/serial-faults faults/serial-lock',
  'is not mistaken for a dead one': 'faults/heavy-commands',
  'keep their Sentinel config': 'discovery/sentinel faults/failover',
};

export const filesNamed = (names: string): string[] =>
  names.split(' ').map((name) => `compat-tests/${name}.test.ts`);

export const PROMISED_FILES: readonly string[] = Object.values(PROMISES).flatMap(filesNamed);
