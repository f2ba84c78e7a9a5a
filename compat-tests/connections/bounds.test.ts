import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';

const MB = 1 << 20;
let ring: RingCluster;
let client: RespConnection;
beforeAll(async () => {
  ring = await RingCluster.start(1, {
    'client-query-buffer-limit': '1mb',
    'client-output-buffer-limit': '1mb',
  });
  client = await ring.nodes[0].connect();
});
afterAll(() => ring.stop());

it('a client that keeps reading gets a reply above the output limit, and the replies after it', async () => {
  await client.command('SETRANGE', 'big', String(8 * MB - 1), 'x');
  const [big, pong] = await client.pipeline([['GET', 'big'], ['PING']]);
  expect([big.length, pong]).toEqual([`$${8 * MB}\r\n\r\n`.length + 8 * MB, '+PONG\r\n']);
});

it('KEYS finds no more than a reply may hold, and says what to do', async () => {
  const names = Array.from({ length: 1500 }, (_, i) => `${i}:${'k'.repeat(1000)}`);
  await client.pipeline(names.map((name) => ['SET', name, '']));
  expect(await client.command('KEYS', '*')).toMatch(/^-ERR so many keys .* use SCAN\r\n$/);
  expect(await client.command('KEYS', '7:*')).toMatch(/^\*1\r\n/);
});

it('a transaction that outgrows the query buffer closes its connection, and applies nothing', async () => {
  const greedy = await ring.nodes[0].connect();
  const commands = Array.from({ length: 30 }, () => ['SET', 'k', 'x'.repeat(MB / 20)]);
  await expect(greedy.pipeline([['MULTI'], ...commands, ['EXEC']])).rejects.toThrow(
    'the connection was closed',
  );
  expect(await client.command('EXISTS', 'k')).toBe(':0\r\n');
});
