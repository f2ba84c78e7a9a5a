// With default settings a write is synced before its reply, and writes that arrive together share the sync.
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { asked } from '../harness/cluster-sight.js';
import { type Layout, startAs } from '../harness/layouts.js';
import { UnsyncedBytes } from '../harness/machine/unsynced-bytes.js';
import { type RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';

const WRITES = 100;
const NUMBERS = Array.from({ length: WRITES }, (_, i) => `${i}`);

describe.runIf(UnsyncedBytes.isPossible).each<[Layout, string]>([
  ['one node', 'QUORUM'],
  ['three nodes', 'ONE'],
  ['three Dynamo nodes', 'QUORUM'],
])('%s at %s', (layout, level) => {
  let cluster: RingCluster;
  let disk: UnsyncedBytes;
  let node: RingNode;

  beforeAll(async () => {
    const notes = temporaryFolder();
    disk = new UnsyncedBytes(notes.path);
    for (const [name, value] of Object.entries(disk.environment)) vi.stubEnv(name, value);
    cluster = await startAs(layout, { 'write-quorum': level }).finally(() => vi.unstubAllEnvs());
    [node] = cluster.nodes;
    return () => cluster.stop().then(notes.remove);
  });

  /** Each commit is one sync. */
  async function commitsOf(write: () => Promise<string[]>): Promise<number> {
    const commits = (): Promise<number> => asked(node, (one) => one.figure('store_commits', 'ringkv'));
    const before = await commits();
    expect((await write()).filter((reply) => reply.startsWith('-'))).toEqual([]);
    return (await commits()) - before;
  }

  it('has synced a write on as many nodes as confirm it, when the reply comes', async () => {
    const confirming = level === 'ONE' || layout === 'one node' ? 1 : 2;
    for (const number of NUMBERS.slice(0, 10)) {
      const value = `the value of write ${number}.`;
      expect(await node.command('SET', 'key', value)).toBe('+OK\r\n');
      const synced = cluster.nodes.filter(({ dir }) => disk.isInSyncedCommitLog(dir, value));
      expect(synced.length).toBeGreaterThanOrEqual(confirming);
    }
  });

  it.each([
    ['SET', (number: string) => ['SET', `{a}${number}`, 'value']],
    ['INCR of one key', () => ['INCR', 'count']],
  ])('shares syncs in a pipeline of %s', async (_, command) => {
    const pipeline = (): Promise<string[]> => asked(node, (one) => one.pipeline(NUMBERS.map(command)));
    expect(await commitsOf(pipeline)).toBeLessThan(WRITES / 2);
  });

  it('shares syncs between clients', async () => {
    const clients = await Promise.all(NUMBERS.map(() => node.connect()));
    await Promise.all(clients.map((client) => client.command('PING')));
    const together = async (): Promise<string[]> => {
      await node.process.freeze();
      const replies = clients.map((client, i) => client.command('SET', `{b}${i}`, 'value'));
      node.process.signal('SIGCONT');
      return Promise.all(replies);
    };
    expect(await commitsOf(together)).toBeLessThan(WRITES / 2);
    for (const client of clients) client.close();
  });
});
