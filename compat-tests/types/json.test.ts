import { createClient } from 'redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import type { RingCluster, RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import { describeOn } from '../suites/on-layouts.js';

const REFUSED = /max-command-memory.*nothing was applied/;
/** About 1.2 MB, so that it is stored in chunks. */
const LONG = {
  count: 0,
  items: Array.from({ length: 40 }, (_, id) => ({
    id,
    vector: Array.from({ length: 1536 }, (_, i) => Math.sin(id + i)),
  })),
};

function clientOf({ port }: RingNode, RESP: 2 | 3) {
  return createClient({ socket: { host: '127.0.0.1', port }, RESP }).connect();
}

describeOn(LAYOUTS, 'JSON documents on %s', (layout) => {
  let cluster: RingCluster;
  let writer: Awaited<ReturnType<typeof clientOf>>;
  let reader: typeof writer;

  async function connect(): Promise<void> {
    [writer, reader] = await Promise.all([clientOf(cluster.nodes[0], 2), clientOf(cluster.nodes.at(-1)!, 3)]);
  }
  beforeAll(async () => {
    cluster = await startAs(layout, { 'max-command-memory': '32mb', 'notify-keyspace-events': 'KA' });
    await connect();
  });
  afterAll(async () => {
    writer?.destroy();
    reader?.destroy();
    await cluster?.stop();
  });

  it("serve node-redis's JSON client, and keep their expiry", async () => {
    await writer.json.set('user', '$', {});
    await writer.expire('user', 1000);
    await writer.json.set('user', '$', { name: 'Zoë', tags: ['😀'], age: 1 });
    expect(await reader.json.arrAppend('user', '$.tags', 'b', { c: 1 })).toEqual([3]);
    expect(await reader.json.arrPop('user', { path: '$.tags' })).toEqual([{ c: 1 }]);
    for (const client of [writer, reader]) {
      expect(await client.json.numMultBy('user', '$.age', 1)).toEqual([1]);
      expect(await client.json.type('user', { path: '$.name' })).toEqual(['string']);
    }
    await writer.json.mSet([
      { key: '{user}2', path: '$', value: { age: 5 } },
      { key: 'user', path: '$.age', value: 2 },
    ]);
    expect(await reader.json.get('user')).toEqual({ name: 'Zoë', tags: ['😀', 'b'], age: 2 });
    expect(await reader.json.mGet(['user', 'none', '{user}2'], '$.age')).toEqual([[2], null, [5]]);
    expect(await reader.json.debugMemory('{user}2')).toBe(9);
    expect(await reader.type('user')).toBe('ReJSON-RL');
    expect(await reader.ttl('user')).toBeGreaterThan(0);
  });

  it('have one winner of NX, and lose no concurrent edit', async () => {
    const both = [writer, reader];
    const created = await Promise.all(both.map((client) => client.json.set('sum', '$', [0], { NX: true })));
    expect(created.filter(Boolean)).toEqual(['OK']);
    await Promise.all(Array.from({ length: 100 }, (_, i) => both[i % 2].json.numIncrBy('sum', '$[0]', 1)));
    expect(await reader.json.get('sum')).toEqual([100]);
  });

  it('show nothing of a refused transaction or script', async () => {
    const append = "return redis.call('JSON.ARRAPPEND', KEYS[1], '$', 2)";
    const explosive = `$${`[${Array(200).fill(0)}]`.repeat(3)}`;
    await writer.json.set('t', '$', [[[1]]]);
    await expect(
      writer.multi().json.arrAppend('t', '$', 2).json.clear('t', { path: explosive }).exec(),
    ).rejects.toThrow(REFUSED);
    const script = "redis.call('JSON.ARRAPPEND', KEYS[1], '$', 2) redis.pcall('JSON.GET', KEYS[1], ARGV[1])";
    await expect(writer.eval(script, { keys: ['t'], arguments: [explosive] })).rejects.toThrow(REFUSED);
    expect(await writer.eval(append, { keys: ['t'] })).toEqual([2]);
    expect(await reader.json.get('t', { path: '$[*]' })).toEqual([[[1]], 2]);
  });

  it('count trees, replies and growth against the memory of the request', async () => {
    await writer.json.set('wide', '$', Array(200_000).fill({}));
    await expect(writer.json.arrLen('wide')).rejects.toThrow(REFUSED);
    expect(await reader.json.get('wide')).toHaveLength(200_000);
    const zeros = JSON.stringify(Array(1000).fill(0));
    await writer.sendCommand(['JSON.SET', 'wide', '$', zeros]);
    await expect(reader.sendCommand(['JSON.GET', 'wide', 'INDENT', ' '.repeat(1e5)])).rejects.toThrow(
      REFUSED,
    );
    const grow =
      "for _, k in ipairs(KEYS) do redis.call('JSON.MSET', k, '$', ARGV[1], k, '$[*]', ARGV[2]) end";
    const keys = Array.from({ length: 20 }, (_, i) => `{grown}${i}`);
    await expect(writer.eval(grow, { keys, arguments: [zeros, `"${zeros}"`] })).rejects.toThrow(REFUSED);
    expect(await reader.exists(keys)).toBe(0);
  });

  it('publish an event for each command that changes them', async () => {
    const events: string[] = [];
    await reader.subscribe('__keyspace@0__:e', (event) => events.push(event));
    await writer.json.set('e', '$', { on: true, list: [] });
    await writer.json.arrPop('e', { path: '$.list' });
    await writer.json.toggle('e', '$.on');
    await writer.json.forget('e', { path: '$.on' });
    await writer.json.del('e');
    await until(() => events.length >= 4);
    expect(events).toEqual(['json.set', 'json.toggle', 'json.del', 'json.del']);
    await reader.unsubscribe();
  });

  if (layout === LAYOUTS[0])
    it('share cache-size with the records, also after it was lowered', async () => {
      const bytesOf = (info: string, cache: string): number =>
        Number(new RegExp(`${cache}_cache_bytes:(\\d+)`).exec(info)![1]);
      const size = await writer.configGet('cache-size');
      const keys = Array.from({ length: 500 }, (_, i) => `cached${i}`);
      await Promise.all(keys.map((key) => writer.json.set(key, '$', [key.repeat(500)])));
      await Promise.all(keys.map((key) => writer.json.arrLen(key)));
      await writer.configSet('cache-size', '1mb');
      for (const key of keys.slice(0, 5)) await writer.exists(key);
      const info = String(await writer.info('memory'));
      await writer.configSet('cache-size', String(size['cache-size']));
      expect(bytesOf(info, 'json')).toBeGreaterThan(200_000);
      expect(bytesOf(info, 'json') + bytesOf(info, 'record')).toBeLessThanOrEqual(1 << 20);
    });

  const tags = layout === 'one node' ? ['long'] : [];
  it('may be long, take many edits in a transaction, and survive the death of all nodes', {
    tags,
  }, async () => {
    await writer.json.set('long', '$', LONG);
    expect(await reader.json.get('long', { path: '$.count' })).toEqual([0]);
    const edits = writer.multi();
    for (let i = 0; i < 12; i++) edits.json.numIncrBy('long', '$.count', 1);
    await edits.exec();
    expect(await reader.json.get('long', { path: '$.count' })).toEqual([12]);
    for (const client of [writer, reader]) client.destroy();
    await Promise.all(cluster.nodes.map((node) => node.process.stop('SIGKILL')));
    await cluster.startAll();
    await connect();
    const [removed, whole] = await Promise.all([
      reader.json.del('long', { path: '$.items[?(@.id == 0)]' }),
      reader.json.get('long', { path: '$' }),
    ]);
    expect(removed).toBe(1);
    expect(JSON.stringify(whole) === JSON.stringify([{ count: 12, items: LONG.items.slice(1) }])).toBe(true);
  });
});
