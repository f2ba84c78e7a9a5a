import { rmSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { IS_LONG } from '../harness/long.js';
import { RingCluster } from '../harness/servers.js';

const FIELDS = IS_LONG ? 1_000_000 : 300;
const AT_ONCE = IS_LONG ? 500 : 20;
const VALUE = 'x'.repeat(IS_LONG ? 20 : 20_000);
const REPLY_POLLING = { timeout: IS_LONG ? 900_000 : 60_000, interval: 100 };

let cluster: RingCluster;
afterAll(() => cluster.stop());

it('a hash several times the cache is written to through a kill, and reaches an emptied replica', {
  timeout: 3 * REPLY_POLLING.timeout,
}, async () => {
  cluster = await RingCluster.start(3, {
    'cache-size': IS_LONG ? '16mb' : '2mb',
  });
  const [first, second, lost] = cluster.nodes;
  const writer = await first.connect();
  for (let at = 0; at < FIELDS; at += AT_ONCE) {
    const pairs = Array.from({ length: AT_ONCE }, (_, i) => [`field ${at + i}`, VALUE]);
    await expect.poll(() => writer.command('HSET', 'hash', ...pairs.flat()), REPLY_POLLING).toMatch(/^:/);
  }
  await lost.process.stop('SIGKILL');
  rmSync(lost.dir, { recursive: true });
  const added: string[] = [];
  let written = 0;
  const add = async (): Promise<boolean> => {
    const field = `late ${written++}`;
    return (await writer.command('HSET', 'hash', field, 'y')) === ':1\r\n' && added.push(field) > 0;
  };
  await expect.poll(add, REPLY_POLLING).toBe(true);
  await lost.start();
  await lost.serves();
  // Only a replica that has all of the hash can confirm a change of it.
  await writer.command('KV.CONSISTENCY', 'WRITE', 'ALL');
  await expect.poll(add, REPLY_POLLING).toBe(true);
  await first.process.stop('SIGKILL');
  await second.process.stop('SIGKILL');
  const reader = await lost.connect();
  await reader.command('KV.CONSISTENCY', 'READ', 'ONE');
  const fields = [...added, ...Array.from({ length: 100 }, (_, i) => `field ${(i * FIELDS) / 100}`)];
  const missing = async (): Promise<string[]> => {
    const missed: string[] = [];
    for (const field of fields)
      if ((await reader.command('HEXISTS', 'hash', field)) !== ':1\r\n') missed.push(field);
    return missed;
  };
  await expect.poll(missing, REPLY_POLLING).toEqual([]);
  expect(Number((await reader.command('HLEN', 'hash')).slice(1))).toBeGreaterThanOrEqual(
    FIELDS + added.length,
  );
});
