// @module-tag redis
// Replies that depend on how Redis packs a value: trims with `~`, and the pages of HSCAN, SSCAN and ZSCAN.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

const NEWEST = process.env['NEWEST_REDIS'];

let cluster: RingCluster;
let redis: RedisServer;
let theirs: RespConnection;
let ours: RespConnection;
beforeAll(async () => {
  [cluster, redis] = await Promise.all([
    RingCluster.start(1),
    NEWEST ? RedisServer.startNewest() : RedisServer.start(),
  ]);
  [theirs, ours] = await Promise.all([redis, cluster.nodes[0]].map((server) => server.connect()));
});
afterAll(() => Promise.all([cluster?.stop(), redis?.stop()]));

const times = <T>(count: number, one: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => one(i));
const pipeline = (client: RespConnection, lines: readonly string[]): Promise<string[]> =>
  client.pipeline(lines.map((line) => line.split(' ')));

async function expectSame(...lines: string[]): Promise<void> {
  expect(await pipeline(ours, lines)).toEqual(await pipeline(theirs, lines));
}

describe('a trim with ~', () => {
  const limits = (entries: number, bytes: number): string =>
    `CONFIG SET stream-node-max-entries ${entries} stream-node-max-bytes ${bytes}`;
  const event = (i: number): string => `${i + 1}-0 event completed jobId ${i} result ${'x'.repeat(60)}`;
  const mixed = (i: number): string =>
    `${i ** 4 + 1}-${7n ** BigInt(i % 23)} f ${(-2n) ** BigInt(i % 66)}${i % 3 ? '' : ` g ${'x'.repeat(i % 140)}`}`;
  const added = (count: number, entry: (i: number) => string): string[] =>
    times(count, (i) => `XADD s ${entry(i)}`);

  it.each([
    ['short entries', 100, 4096, (i: number) => `1-${i} f v`],
    ['entries above the size of a node', 100, 4096, (i: number) => `1-${i} f ${'x'.repeat(5000)}`],
    ['events', 100, 4096, event],
    ['mixed entries', 100, 4096, mixed],
    ['small nodes', 7, 300, mixed],
    ['no limit of entries', 0, 9000, mixed],
    ['no limit of bytes', 70, 0, event],
    ['no limits', 0, 0, event],
  ])('keeps as many entries as Redis: %s', async (_, entries, bytes, entry) => {
    for (const kept of [1, 60]) {
      const adds = times(300, (i) => [`XADD s MAXLEN ~ ${kept} ${entry(i)}`, 'XLEN s']);
      await expectSame('DEL s', limits(entries, bytes), ...adds.flat());
    }
  });

  it('ends a node at the same byte as Redis', async () => {
    const adds = added(12, (i) => mixed(11 * i));
    const rounds = times(200, (i) => ['DEL s', limits(100, 350 + i), ...adds, 'XTRIM s MAXLEN ~ 1']);
    await expectSame(...rounds.flat());
  });

  it('obeys MINID, LIMIT and the default LIMIT', async () => {
    const trims = ['MINID ~ 30', 'MINID ~ 100', 'MAXLEN ~ 0 LIMIT 30', 'MAXLEN ~ 0 LIMIT 99', 'MAXLEN ~ 0'];
    for (const entries of [100, 1])
      await expectSame(
        'DEL s',
        limits(entries, 4096),
        ...added(400, event),
        ...trims.map((how) => `XTRIM s ${how}`),
      );
  });

  it.runIf(NEWEST)('trims a part of a node with DELREF, if the node is within LIMIT', async () => {
    const trims = ['195 LIMIT 30', '0 LIMIT 60', '140 LIMIT 60', '20'].map(
      (how) => `XTRIM s DELREF MAXLEN ~ ${how}`,
    );
    await expectSame('DEL s', limits(100, 4096), ...added(200, event), ...trims);
  });

  it('trims many megabytes at once as Redis does', async () => {
    const adds = added(130, (i) => `1-${i} f ${'x'.repeat(50_000)}`);
    await expectSame('DEL s', limits(100, 4096), ...adds, 'XTRIM s MAXLEN ~ 3');
  });

  it.each([
    ['XDEL s 2 3 4', 4096, 3],
    [limits(100, 1000), 1000, 0],
  ])('counts the nodes anew after %s', async (change, bytes, deleted) => {
    const adds = added(100, event);
    const trims = times(60, (i) => `XTRIM s MAXLEN ~ ${80 - i}`);
    await pipeline(ours, ['DEL s', limits(100, 4096), ...adds, 'XTRIM s MAXLEN ~ 70', change]);
    await pipeline(theirs, ['DEL s', limits(100, bytes), ...adds.toSpliced(1, deleted)]);
    await expectSame(...trims);
  });

  it.each(['stream-node-max-entries', 'stream-node-max-bytes'])(
    'takes the values of Redis for %s',
    (name) => {
      const values = ['x', '-1', '2kb', '9223372036854775807', '9223372036854775808', '0'];
      return expectSame(...values.flatMap((value) => [`CONFIG SET ${name} ${value}`, `CONFIG GET ${name}`]));
    },
  );
});

describe('a scan of a collection', () => {
  const name = (i: number, length: number): string => String(i).padStart(length, 'n');

  async function pages(
    client: RespConnection,
    scan: string,
    afterFirst: readonly string[] = [],
  ): Promise<string[][]> {
    const found: string[][] = [];
    let cursor = '0';
    do {
      const [next, page] = parseReply(await client.command(scan, 'k', cursor, 'COUNT', '50')) as [
        string,
        string[],
      ];
      if (found.push(page) === 1 && afterFirst.length > 0) await client.command(...afterFirst);
      cursor = next;
    } while (cursor !== '0');
    return found;
  }

  it.each([
    ['HSET', 72, 'long names', (i: number) => `${name(i, 65)} v`],
    ['HSET', 72, 'one long value', (i: number) => `${i} ${name(i, i === 9 ? 65 : 1)}`],
    ['HSET', 512, 'short fields', (i: number) => `${name(i, 64)} ${name(i, 64)}`],
    ['HSET', 513, 'short fields', (i: number) => `${i} v`],
    ['SADD', 72, 'long members', (i: number) => name(i, 65)],
    ['SADD', 129, 'short members', (i: number) => name(i, 4)],
    ['SADD', 512, 'integers', String],
    ['SADD', 513, 'integers', String],
    ['ZADD', 72, 'long members', (i: number) => `${i}.5 ${name(i, 65)}`],
    ['ZADD', 128, 'short members', (i: number) => `${i} ${name(i, 64)}`],
    ['ZADD', 129, 'short members', (i: number) => `${i} ${i}`],
  ])('has pages if Redis has: %s of %i with %s', async (write, count, _, element) => {
    await expectSame('DEL k', `${write} k ${times(count, element).join(' ')}`, 'OBJECT ENCODING k');
    const [due, found] = await Promise.all([theirs, ours].map((client) => pages(client, `${write[0]}SCAN`)));
    expect(found[0].length / (write === 'SADD' ? 1 : 2)).toBe(due.length === 1 ? count : 50);
    expect(found.flat().sort()).toEqual(due.flat().sort());
  });

  it.each([
    ['becomes compact', ['SREM', 'k', name(0, 65)]],
    ['becomes large', ['SADD', 'k', ...times(400, (i) => name(i, 70))]],
  ])('returns each element once if the collection %s meanwhile', async (_, change) => {
    const staying = times(100, (i) => name(i, 4));
    await pipeline(ours, ['DEL k', `SADD k ${name(0, 65)} ${staying.join(' ')}`]);
    const found = await pages(ours, 'SSCAN', change);
    expect(found.length).toBeGreaterThan(1);
    expect(
      found
        .flat()
        .filter(({ length }) => length === 4)
        .sort(),
    ).toEqual(staying.sort());
  });
});
