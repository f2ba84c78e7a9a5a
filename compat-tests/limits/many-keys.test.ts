// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RingCluster } from '../harness/servers.js';

let ring: RingCluster;
let alone: RingCluster;
beforeAll(async () => {
  [ring, alone] = await Promise.all([RingCluster.start(3, { 'max-pipeline': '50' }), RingCluster.start(1)]);
  await Promise.all(ring.nodes.map((node) => node.serves()));
});
afterAll(() => Promise.all([ring.stop(), alone.stop()]));

describe('a write of more keys than may be under way at once', () => {
  const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`);

  it('is done whole, the last of a key given twice wins', async () => {
    const [one, other] = await Promise.all([ring.nodes[0].connect(), ring.nodes[1].connect()]);
    const pairs = keys.flatMap((key) => [key, 'first', key, `value of ${key}`]);
    expect(await one.command('MSET', ...pairs)).toBe('+OK\r\n');
    expect(await other.command('EXISTS', ...keys)).toBe(`:${keys.length}\r\n`);
    for (const key of ['k0', 'k49', 'k50', 'k4999']) {
      const value = `value of ${key}`;
      expect(await other.command('GET', key)).toBe(`$${value.length}\r\n${value}\r\n`);
    }
    expect(await other.command('DEL', ...keys, ...keys)).toBe(`:${keys.length}\r\n`);
    expect(await one.command('DBSIZE')).toBe(':0\r\n');
    one.close();
    other.close();
  });

  it('goes to each coordinator in one message, and not key by key', async () => {
    const one = await ring.nodes[0].connect();
    const forwarded = async () =>
      Number(/forwards_sent:(\d+)/.exec(await one.command('INFO', 'everything'))![1]);
    const before = await forwarded();
    expect(await one.command('DEL', ...keys.slice(0, 12))).toBe(':0\r\n');
    expect((await forwarded()) - before).toBeLessThanOrEqual(2);
    one.close();
  });
});

describe('a command of very many keys, on a node alone', () => {
  const keys = Array.from({ length: 3000 }, (_, i) => `k${i}`);
  const ends = [keys[0], keys[keys.length - 1]];
  const ROUNDS = 8;
  const setAll = (value: string): string[] => ['MSET', ...keys.flatMap((key) => [key, value])];

  it('is one step for everybody else, as is a long MULTI', async () => {
    const [node] = alone.nodes;
    const clients = await Promise.all([0, 1, 2, 3, 4].map(() => node.connect()));
    const [many, transaction, few, reader, manyReader] = clients;
    expect(await many.command(...setAll('first'))).toBe('+OK\r\n');
    let writing = 3;
    const write = async (round: (i: number) => Promise<unknown>): Promise<void> => {
      for (let i = 0; i < ROUNDS; i++) await round(i);
      writing--;
    };
    const seen: [string, string][] = [];
    const read = async (client: typeof reader, wanted: readonly string[]): Promise<void> => {
      while (writing > 0) {
        const values = (await client.command('MGET', ...wanted))
          .split('\r\n')
          .filter((_, i) => i > 0 && i % 2 === 0);
        seen.push([values[0], values[wanted.length - 1]]);
      }
    };
    await Promise.all([
      write((i) => many.command(...setAll(`many ${i}`))),
      write(async (i) => {
        await transaction.command('MULTI');
        await Promise.all(keys.map((key) => transaction.command('SET', key, `transaction ${i}`)));
        const reply = await transaction.command('EXEC');
        expect(reply).toBe(`*${keys.length}\r\n${'+OK\r\n'.repeat(keys.length)}`);
      }),
      write((i) => few.command('MSET', ends[0], `few ${i}`, ends[1], `few ${i}`)),
      read(reader, ends),
      read(manyReader, keys),
    ]);
    expect(seen.length).toBeGreaterThan(ROUNDS);
    expect(seen.filter(([first, last]) => first === undefined || first !== last)).toEqual([]);
    expect(await few.command('EXISTS', ...keys, ...keys)).toBe(`:${2 * keys.length}\r\n`);
    expect(await few.command('DEL', ...keys, ...keys)).toBe(`:${keys.length}\r\n`);
    for (const client of clients) client.close();
  });

  it('aborts a long MULTI when a watched key has changed', async () => {
    const [one, other] = await Promise.all([alone.nodes[0].connect(), alone.nodes[0].connect()]);
    await one.command('WATCH', 'watched');
    await other.command('SET', 'watched', 'changed');
    await one.command('MULTI');
    await Promise.all(keys.map((key) => one.command('SET', key, 'never')));
    expect(await one.command('EXEC')).toBe('*-1\r\n');
    expect(await one.command('EXISTS', ...keys)).toBe(':0\r\n');
    one.close();
    other.close();
  });
});

it('a write of several keys to all their replicas succeeds while a node joins', async () => {
  const one = await ring.nodes[0].connect();
  const write = [
    'KV.AT',
    'ALL',
    'MSET',
    ...Array.from({ length: 12 }, (_, i) => [`joining ${i}`, 'v']).flat(),
  ];
  const replies = new Set<string>();
  let hasJoined = false;
  replies.add(await one.command(...write));
  const joining = ring.join().finally(() => {
    hasJoined = true;
  });
  // The new node waits for the operator, because shards split this write.
  const sharded = ring.nodes[1].command('KV.SHARD', 'CONSENSUS');
  while (!hasJoined || !(await one.command('KV.RING')).includes('stable'))
    replies.add(await one.command(...write));
  await joining;
  one.close();
  expect(await sharded).toMatch(/^\+OK/);
  expect([...replies]).toEqual(['+OK\r\n']);
});
