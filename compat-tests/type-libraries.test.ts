// node-redis and redis-py drive time series and every sketch, with their defaults apart from the protocol.
import { join } from 'node:path';
import { createClient } from 'redis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leaderFirst } from './harness/cluster-sight.js';
import { TestProcess } from './harness/process.js';
import { RingCluster } from './harness/servers.js';
import { FOLDER } from './programs/list.js';

/** Debian's redis-py has no RESP3, so the tests take the one that comes with redisvl. */
const { REDISVL_PYTHON } = process.env;

let cluster: RingCluster;
let url: string;
beforeAll(async () => {
  cluster = await RingCluster.start(3);
  url = `redis://127.0.0.1:${(await leaderFirst(cluster.nodes))[1].port}`;
});
afterAll(() => cluster?.stop());

/** The replies have the same form with both protocols. */
const connect = (RESP: 2 | 3) => createClient({ url, RESP: RESP as 3 }).connect();

describe.each([2, 3] as const)('node-redis with RESP%d', (protocol) => {
  let client: Awaited<ReturnType<typeof connect>>;
  beforeAll(async () => {
    client = await connect(protocol);
    await client.flushAll();
  });
  afterAll(() => client?.destroy());

  it('writes and reads a series with a rule', async () => {
    const { ts } = client;
    await ts.create('raw', { RETENTION: 60_000, LABELS: { room: 'hall' } });
    await ts.create('means');
    await ts.createRule('raw', 'means', 'AVG', 1000);
    expect(await ts.add('raw', 1000, 20.5)).toBe(1000);
    const samples = [
      { timestamp: 1500, value: 21.5 },
      { timestamp: 2000, value: 0.25 },
    ];
    expect(await ts.mAdd(samples.map((sample) => ({ key: 'raw', ...sample })))).toEqual([1500, 2000]);
    expect(await ts.range('raw', 1001, '+')).toEqual(samples);
    expect(await ts.range('means', '-', '+')).toEqual([{ timestamp: 1000, value: 21 }]);
    expect(await ts.get('means', { LATEST: true })).toEqual(samples[1]);
    expect(await ts.revRange('raw', 0, 1999, { AGGREGATION: { type: 'MAX', timeBucket: 1000 } })).toEqual([
      { timestamp: 1000, value: 21.5 },
    ]);
    await ts.alter('raw', { RETENTION: 0 });
    expect(await ts.info('raw')).toMatchObject({ totalSamples: 3, retentionTime: 0, lastTimestamp: 2000 });
    expect(await ts.infoDebug('means')).toMatchObject({ sourceKey: 'raw', chunks: [{ samples: 1 }] });
    await ts.deleteRule('raw', 'means');
    expect(await client.multi().ts.add('raw', 3000, 1).ts.del('raw', 0, 1999).exec()).toEqual([3000, 2]);
  });

  it('finds series by their labels', async () => {
    const { ts } = client;
    await ts.incrBy('up', 5, { TIMESTAMP: 1000, LABELS: { kind: 'load', way: 'up' } });
    await ts.decrBy('down', 2, { TIMESTAMP: 1000, LABELS: { kind: 'load', way: 'down' } });
    const sample = { timestamp: 1000, value: 5 };
    expect((await ts.queryIndex('kind=load')).toSorted()).toEqual(['down', 'up']);
    expect(await ts.mGet('way=up')).toMatchObject({ up: { sample } });
    expect(await ts.mGetWithLabels('way=up')).toMatchObject({ up: { labels: { kind: 'load' }, sample } });
    expect(await ts.mRange('-', '+', 'way=up')).toEqual({ up: [sample] });
    expect(await ts.mRevRangeSelectedLabels('-', '+', ['way', 'none'], 'way=up')).toEqual({
      up: { labels: { way: 'up', none: null }, samples: [sample] },
    });
    const groups = await ts.mRangeWithLabelsGroupBy('-', '+', 'kind=load', { label: 'kind', REDUCE: 'SUM' });
    expect(groups['kind=load'].samples).toEqual([{ timestamp: 1000, value: 3 }]);
    expect(groups['kind=load'].sources.toSorted()).toEqual(['down', 'up']);
  });

  it('uses a Bloom filter', async () => {
    const { bf } = client;
    await bf.reserve('bloom', 0.01, 1000);
    expect(await bf.mAdd('bloom', ['a', 'b', 'a'])).toEqual([true, true, false]);
    expect(await bf.mExists('bloom', ['a', 'z'])).toEqual([true, false]);
    expect(await bf.info('bloom')).toMatchObject({ 'Number of items inserted': 2 });
  });

  it('uses a cuckoo filter', async () => {
    const { cf } = client;
    await cf.reserve('cuckoo', 1000, { BUCKETSIZE: 4 });
    expect([await cf.add('cuckoo', 'a'), await cf.addNX('cuckoo', 'a')]).toEqual([true, false]);
    expect(await cf.insert('cuckoo', ['a', 'b'])).toEqual([true, true]);
    expect((await cf.insertNX('cuckoo', ['b', 'c'])).map(Number)).toEqual([0, 1]);
    expect([await cf.count('cuckoo', 'a'), await cf.del('cuckoo', 'b')]).toEqual([2, true]);
    expect([await cf.exists('cuckoo', 'a'), await cf.exists('cuckoo', 'b')]).toEqual([true, false]);
    expect(await cf.info('cuckoo')).toMatchObject({ 'Bucket size': 4, 'Number of items deleted': 1 });
  });

  it('uses a count-min sketch', async () => {
    const { cms } = client;
    await cms.initByDim('counts', 2000, 7);
    await cms.initByProb('sums', 0.001, 0.01);
    expect(await cms.incrBy('counts', { item: 'a', incrementBy: 5 })).toEqual([5]);
    await cms.merge('sums', [{ name: 'counts', weight: 2 }]);
    expect(await cms.query('sums', ['a', 'z'])).toEqual([10, 0]);
    expect(await cms.info('sums')).toEqual({ width: 2000, depth: 7, count: 10 });
  });

  it('uses a Top-K', async () => {
    const { topK } = client;
    const shape = { width: 1000, depth: 5, decay: 0.9 };
    await topK.reserve('top', 2, shape);
    expect(await topK.add('top', ['a', 'b', 'b'])).toEqual([null, null, null]);
    expect(await topK.incrBy('top', { item: 'c', incrementBy: 7 })).toEqual(['a']);
    expect(await topK.query('top', ['a', 'c'])).toEqual([false, true]);
    expect(await topK.count('top', ['a', 'z'])).toEqual([1, 0]);
    expect(await topK.list('top')).toEqual(['c', 'b']);
    expect((await topK.listWithCount('top'))[0]).toEqual({ item: 'c', count: 7 });
    expect(await topK.info('top')).toEqual({ k: 2, ...shape });
  });

  it('uses a t-digest', async () => {
    const { tDigest } = client;
    await tDigest.create('times');
    await tDigest.add('times', [4, 1.5, 3, 2]);
    await tDigest.merge('all', 'times', { COMPRESSION: 200 });
    expect([await tDigest.min('all'), await tDigest.max('all')]).toEqual([1.5, 4]);
    expect(await tDigest.quantile('all', [0, 0.5])).toEqual([1.5, 3]);
    expect(await tDigest.cdf('all', [2.5])).toEqual([0.5]);
    expect([await tDigest.rank('all', [0, 3]), await tDigest.revRank('all', [3])]).toEqual([[-1, 2], [1]]);
    expect(await tDigest.byRank('all', [1, 9])).toEqual([2, Number.POSITIVE_INFINITY]);
    expect(await tDigest.byRevRank('all', [1])).toEqual([3]);
    expect(await tDigest.trimmedMean('all', 0.25, 0.75)).toBe(2.5);
    await tDigest.reset('all');
    expect(await tDigest.min('all')).toBeNaN();
    expect(await tDigest.info('all')).toMatchObject({ Compression: 200, Observations: 0 });
  });
});

it.skipIf(!REDISVL_PYTHON).each([2, 3])('redis-py with RESP%d uses every type', async (protocol) => {
  await cluster.nodes[0].command('FLUSHALL');
  const program = new TestProcess(REDISVL_PYTHON!, [join(FOLDER, 'data-types.py'), url, String(protocol)]);
  expect([await program.ended(), program.output]).toEqual([
    0,
    'series\nbloom\ncuckoo\ncount_min\ntop_k\nt_digest\n',
  ]);
});
