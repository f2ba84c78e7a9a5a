// Time series and sketches answer as Redis 8.8 did in the recordings. type-answers/README.md describes them.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import { recordingsIn } from '../harness/files/recordings.js';
import { RingCluster, type RingNode } from '../harness/servers.js';
import { KNOWN_DIFFERENCES } from './known-differences.js';
import { replay } from './replay.js';

const { TYPE_ANSWERS } = process.env;
const FOLDER = TYPE_ANSWERS ?? 'compat-tests/type-answers/recordings';
/** At most this share of a file's answers may be known differences. */
const MOST_KNOWN = 0.01;

function testsOn(count: number): void {
  let cluster: RingCluster;
  let node: RingNode;
  beforeAll(async () => {
    // Otherwise the lead would move to the node that gets the writes.
    cluster = await RingCluster.start(count, { 'handover-min-writes': '0' });
    // A follower forwards the writes, and has the leader confirm its reads.
    node = count === 1 ? cluster.nodes[0] : (await leaderFirst(cluster.nodes))[1];
  });
  afterAll(() => cluster?.stop());

  it.each(recordingsIn(FOLDER))(
    '%s agrees, except for the known differences',
    { timeout: 180_000 },
    async (file) => {
      const known = (TYPE_ANSWERS === undefined ? KNOWN_DIFFERENCES : [])
        .filter((one) => one.file === file)
        .flatMap(({ lines }) => lines);
      const [total, misses] = await replay(node, FOLDER, file);
      expect(misses.flatMap(({ line, text }) => (known.includes(line) ? [] : text)).join('\n')).toBe('');
      expect(misses.map(({ line }) => line)).toEqual(known.sort((a, b) => a - b));
      expect(known.length).toBeLessThan(MOST_KNOWN * total);
    },
  );
}

describe('on one node', () => testsOn(1));
describe('on three nodes', { tags: ['long'] }, () => testsOn(3));
