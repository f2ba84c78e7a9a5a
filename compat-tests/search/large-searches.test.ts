// @module-tag long
// Searches whose replies take nearly all the memory of one request. The heap has no room for a second copy.
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const SLOW = { timeout: 240_000 };
const DOCUMENTS = 1400;
const TEXT = 'v'.repeat(50_000);
const search = (count: number): string[] => [
  'FT.SEARCH',
  'index',
  `@n:[1 ${count}]`,
  'LIMIT',
  '0',
  `${count}`,
];
const hitsIn = (reply: string): number => reply.split(`$${TEXT.length}\r\n`).length - 1;

let cluster: RingCluster;
beforeAll(async () => {
  // A node has this heap in a container of its `memory-limit`.
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=192');
  cluster = await RingCluster.start(3, { 'memory-limit': '384mb' }).finally(vi.unstubAllEnvs);
  const client = await cluster.nodes[0].connect();
  await client.command('FT.CREATE', 'index', 'SCHEMA', 'n', 'NUMERIC');
  for (let n = 1; n <= DOCUMENTS; n += 50)
    await client.pipeline(
      Array.from({ length: 50 }, (_, i) => ['HSET', `doc${n + i}`, 'n', `${n + i}`, 'text', TEXT]),
    );
  client.close();
}, SLOW.timeout);
afterAll(() => cluster?.stop());

async function ask(place: number, ...commands: string[][]): Promise<string[]> {
  const client = await cluster.nodes[place].connect();
  onTestFinished(() => client.close());
  return client.pipeline(commands);
}

it('the clients of all nodes get the longest reply at once', SLOW, async () => {
  const replies = await Promise.all([0, 1, 2].map((place) => ask(place, search(DOCUMENTS))));
  expect(replies.flat().map(hitsIn)).toEqual([DOCUMENTS, DOCUMENTS, DOCUMENTS]);
});

it('the searches of a transaction share the memory of one request', SLOW, async () => {
  const replies = await ask(1, ['MULTI'], search(DOCUMENTS), search(DOCUMENTS), search(3), ['EXEC']);
  expect(hitsIn(replies[4])).toBe(DOCUMENTS + 3);
  expect(replies[4].includes('-ERR the searches of this transaction need more memory')).toBe(true);
});

it('4 MB of different words are indexed beside a full cache, in the heap of 512 MB', SLOW, async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=320');
  const single = await RingCluster.start(1, { 'memory-limit': '512mb' }).finally(vi.unstubAllEnvs);
  onTestFinished(() => single.stop());
  const client = await single.nodes[0].connect();
  const words = Array.from({ length: 838_000 }, (_, i) => (50_000 + i).toString(36));
  await client.command('FT.CREATE', 'words', 'SCHEMA', 'text', 'TEXT');
  await client.pipeline(Array.from({ length: 1000 }, (_, i) => ['SET', `key${i}`, TEXT]));
  await client.command('HSET', 'words', 'text', words.join(' '));
  expect(await client.command('FT.SEARCH', 'words', words.at(-1)!, 'LIMIT', '0', '0')).toBe('*1\r\n:1\r\n');
});
