import { afterAll, beforeAll, expect, it } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const document = (items: number): string => JSON.stringify(Array(items).fill('x'.repeat(1000)));
const JSON_USE = [
  ['JSON.ARRINSERT', 'k', '$', '0', '1'],
  ['JSON.ARRINDEX', 'k', '.', `"${'x'.repeat(1000)}"`],
];
const FILTER_USE = [
  ['BF.ADD', 'k', 'new'],
  ['BF.EXISTS', 'k', 'old'],
];
const TRAVELS =
  'COPY k a; EXPIRE a 999; RENAME a b; PERSIST b; MOVE b 1; SELECT 1; COPY b k DB 0 REPLACE; DEL b; SELECT 0'
    .split('; ')
    .map((line) => line.split(' '));

let cluster: RingCluster;
beforeAll(async () => {
  cluster = await RingCluster.start(3, { 'cache-size': '1mb' });
});
afterAll(() => cluster?.stop());

it.each([
  ['a short document', ['JSON.SET', 'k', '$', document(1)], JSON_USE],
  ['a document beyond the cache', ['JSON.SET', 'k', '$', document(1200)], JSON_USE],
  ['a short filter', ['BF.ADD', 'k', 'old'], FILTER_USE],
  ['a long filter', ['BF.INSERT', 'k', 'CAPACITY', '1000000', 'ITEMS', 'old'], FILTER_USE],
])('%s stays the same through copies, moves and expiries', async (_, create, [edit, read]) => {
  const [writer, reader] = await Promise.all(cluster.nodes.slice(1).map((node) => node.connect()));
  const [, , dump] = await writer.pipeline([['DEL', 'k'], create, ['DUMP', 'k']]);
  const replies = await writer.pipeline([...TRAVELS, ['MULTI'], ...TRAVELS, ['EXEC']]);
  expect(replies.join('')).not.toMatch(/^(-|:0)/m);
  expect((await reader.command('DUMP', 'k')) === dump).toBe(true);
  expect(await writer.command(...edit)).not.toMatch(/^-/);
  expect(await reader.command(...read)).toBe(':1\r\n');
  for (const connection of [writer, reader]) connection.close();
});
