import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { LONG_FILES } from '../suites/projects.js';

/** The README's promises, and the files that test them on real processes. */
const PROMISES = {
  'survive a dead machine without losing an acknowledged write': 'faults/crash faults/lost-disk',
  'connect to any node': 'faults/clients programs housekeeping',
  'It has strings, hashes, lists, sets, sorted sets, streams': 'cases differential',
  'Lua scripts, Pub/Sub, databases, RESP3, TLS, ACLs and eviction':
    'long-scripts pubsub databases tls acl eviction',
  'JSON, search and Bloom filters': 'json search-cluster search-libraries aggregate bloom',
  'collection may be larger than memory': 'faults/huge-collection',
  "loads Redis's files or follows a running Redis": 'from-redis saved-files follow',
  'are RDB files': 'backup',
  'Redis can follow it': 'psync back-to-redis',
  'second site': 'second-site',
  'undoes a mistake': 'undo',
  'Every node shows the cluster in a browser': 'http page',
  'a script or `MULTI` takes any keys': 'faults/unsharded',
  'If any node dies, the other two go on': 'faults/node-death faults/rolling-restart',
  'holds more, but the keys of a script must then share a slot': 'faults/sharding faults/growing',
  'what each fault can lose': 'faults/grown-cluster',
  'both sides of a partition take writes': 'siblings faults/merges',
  'what is linearizable': 'cas faults/serial faults/serial-faults faults/serial-lock',
  'is not taken for a dead one': 'faults/heavy-commands',
  'keep their Sentinel config': 'sentinel faults/failover',
};

it.each(Object.entries(PROMISES))('every run of CI tests the promise "%s"', (_, names) => {
  const files = names.split(' ').map((name) => `compat-tests/${name}.test.ts`);
  expect(files.filter((path) => !existsSync(path) || LONG_FILES.includes(path))).toEqual([]);
});
