/** The README's promises, and the files that test them on real processes. */
export const PROMISES: Readonly<Record<string, string>> = {
  'survive a dead machine without losing an acknowledged write': 'faults/crash faults/lost-disk',
  'connect to any node': 'faults/clients programs housekeeping',
  'the way without Node.js': 'image',
  'It has strings, hashes, lists, sets, sorted sets, streams': 'cases differential',
  'Lua scripts, Pub/Sub, databases, RESP3, TLS, ACLs and eviction':
    'long-scripts pubsub databases tls acl eviction',
  'JSON, search and Bloom filters': 'json search-cluster aggregate bloom',
  'collection may be larger than memory': 'faults/huge-collection',
  "loads Redis's files or follows a running Redis": 'from-redis saved-files follow',
  'are RDB files': 'backup',
  'Redis can follow it': 'psync back-to-redis follow-shards',
  'second site': 'second-site',
  'undoes a mistake': 'undo undo-shards',
  'starts three processes on one machine': 'launched-cluster',
  'Every node shows the cluster in a browser': 'http page',
  'a script or `MULTI` takes any keys': 'faults/unsharded',
  'acknowledged when two nodes have synced it': 'power-loss',
  'If any node dies, the other two go on': 'faults/node-death faults/rolling-restart faults/master-death',
  'holds more, but the keys of a script must then share a slot': 'faults/sharding faults/growing',
  'what each fault can lose': 'faults/grown-cluster',
  'both sides of a partition take writes': 'siblings faults/merges',
  'what is linearizable': 'cas faults/serial faults/serial-faults faults/serial-lock',
  'is not taken for a dead one': 'faults/heavy-commands',
  'keep their Sentinel config': 'sentinel faults/failover',
};

export const filesNamed = (names: string): string[] =>
  names.split(' ').map((name) => `compat-tests/${name}.test.ts`);

export const PROMISED_FILES: readonly string[] = Object.values(PROMISES).flatMap(filesNamed);
