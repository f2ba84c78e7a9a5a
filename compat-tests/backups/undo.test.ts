// @module-tag redis
// `ringkv backup --follow` and `ringkv restore --until`, on real nodes.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { BACKUP_LOG_FILE, restorableSpans } from '../../server/tools/history/generation.js';
import { formatUnixSecond } from '../../server/tools/history/second-text.js';
import {
  expectEnd,
  generations,
  load,
  loadIn,
  recorded,
  recording,
  ringkv,
  spans,
  started,
  thisSecond,
} from '../following/recording.js';
import { hasSuccessors, leaderFirst } from '../harness/cluster-sight.js';
import { TestProcess } from '../harness/process.js';
import { bulk } from '../harness/replies.js';
import { MAIN, RedisServer, type RingNode } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const { NEWEST_REDIS } = process.env;
const LATER = '4102444800000';

it('a restore keeps exact and approximate HNSW fields apart, from the snapshot and from the log', async () => {
  const { nodes, dir } = await started(1);
  const [node] = nodes;
  const options = 'TYPE INT8 DIM 2 DISTANCE_METRIC L2';
  const create = (name: string): Promise<string> =>
    node.command(
      ...`FT.CREATE ${name} SCHEMA a VECTOR HNSW 7 ${options} EXACT b VECTOR HNSW 6 ${options}`.split(' '),
    );
  await create('early');
  const recorder = await recording(node, dir);
  await create('late');
  await recorded(dir);
  await node.command('FLUSHALL');
  const [, time] = await recorder.says(/FLUSHALL was run: the second before it is (\S+)\n/);
  await recorded(dir);
  await expectEnd(
    ringkv(node, 'restore', dir, '--until', time, '--replace'),
    0,
    `including the second ${time}`,
  );
  // A copy of a definition has `HNSW` only for an exact field.
  expect((await node.command('KV.INDEXES')).match(/hnsw/gi)).toEqual(['HNSW', 'hnsw', 'HNSW', 'hnsw']);
});

it('three nodes undo a FLUSHALL under load, and are recorded across the deaths of nodes', {
  timeout: 180_000,
}, async () => {
  const { nodes, dir } = await started(3);
  const [leader, given, third] = await leaderFirst(nodes);
  await leader.command('SET', 'old', '\xff\0', 'PXAT', LATER);
  const recorder = await recording(given, dir);
  const stop = await load(third);
  await leader.command('FT.CREATE', 'index', 'ON', 'JSON', 'SCHEMA', '$.n', 'AS', 'n', 'NUMERIC');
  await leader.command('XADD', 'stream', '*', 'f', 'v');
  await leader.command('XCFGSET', 'stream', 'IDMP-DURATION', '86400');
  const addOnce = (): Promise<string> => leader.command('XADD', 'stream', 'IDMP', 'p', 'once', '*', 'f', 'v');
  const entry = await addOnce();
  await leader.command('JSON.SET', 'document', '$', '{"n":1}');
  await recorded(dir);
  expect(await third.command('FLUSHALL')).toBe('+OK\r\n');
  const [, time] = await recorder.says(/FLUSHALL was run: the second before it is (\S+)\n/);
  await recorded(dir);
  const writes = await stop();

  await expectEnd(
    ringkv(third, 'restore', dir, '--until', time, '--replace'),
    0,
    `including the second ${time}`,
  );
  const [count, second] = [await loadIn(given), Date.parse(time) / 1000];
  expect(count).toBeGreaterThanOrEqual(writes.filter(({ acknowledged }) => acknowledged <= second).length);
  expect(count).toBeLessThanOrEqual(writes.filter(({ sent }) => sent <= second).length);
  expect(await given.command('GET', 'old')).toBe(bulk('\xff\0'));
  expect(await given.command('PEXPIRETIME', 'old')).toBe(`:${LATER}\r\n`);
  expect(await addOnce()).toBe(entry);
  await becomes(given, ['FT.SEARCH', 'index', '@n:[1 1]'], /document/);

  await given.process.stop('SIGKILL');
  await recorded(dir);
  expect(await recorder.stop()).toBe(0);
  await recording(given, dir);
  expect(spans(dir)).toHaveLength(1);

  await Promise.all([leader, third].map(({ process }) => process.stop('SIGKILL')));
  const lost = thisSecond();
  await until(() => thisSecond() > lost);
  await Promise.all([given.start(), third.start()]);
  await becomes(third, ['SET', 'after', 'the failover'], /OK/);
  await recorded(dir);
  const [before, after] = spans(dir);
  await expectEnd(
    ringkv(third, 'restore', dir, '--until', String(lost), '--replace'),
    1,
    `The nearest seconds are ${formatUnixSecond(before.to)} and ${formatUnixSecond(after.from)}`,
  );
  await expectEnd(ringkv(third, 'restore', dir, '--replace'), 0, 'up to its end');
  expect(await loadIn(third)).toBe(count);
  expect(await third.command('GET', 'after')).toBe(bulk('the failover'));
});

it("a FLUSHALL in the second after the leader's death is undone from the same log", {
  tags: ['long'],
}, async () => {
  const { nodes, dir } = await started(3);
  const [leader, , other] = await leaderFirst(nodes);
  const recorder = await recording(leader, dir);
  const stop = await load(other);
  await hasSuccessors(nodes);
  await leader.process.stop('SIGKILL');
  await other.command('SET', 'after', 'the failover');
  await pause(1000);
  expect(await other.command('FLUSHALL')).toBe('+OK\r\n');
  const [, time] = await recorder.says(/FLUSHALL was run: the second before it is (\S+)\n/);
  await recorded(dir);
  const writes = await stop();
  expect(generations(dir)).toHaveLength(1);
  await expectEnd(ringkv(other, 'restore', dir, '--until', time, '--replace'), 0, 'restored');
  const [count, second] = [await loadIn(other), Date.parse(time) / 1000];
  expect(count).toBeGreaterThanOrEqual(writes.filter(({ acknowledged }) => acknowledged <= second).length);
  expect(count).toBeLessThanOrEqual(writes.filter(({ sent }) => sent <= second).length);
});

it.runIf(process.platform === 'linux')(
  'a kill and failed writes leave one whole AOF, which Redis takes',
  { tags: ['long'] },
  async () => {
    const { nodes, dir } = await started(1);
    const [node] = nodes;
    const killed = await recording(node, dir);
    const stop = await load(node);
    await expectEnd(ringkv(node, 'backup', '--follow', dir), 1, 'is in use by another');
    await killed.stop('SIGKILL');
    const [{ path }] = generations(dir);
    appendFileSync(join(path, BACKUP_LOG_FILE), '*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSE');

    const recorder = await recording(node, dir);
    const limitFiles = (bytes: number | string): unknown =>
      execFileSync('prlimit', [`--pid=${recorder.pid}`, `--fsize=${bytes}:`]);
    limitFiles(generations(dir)[0].checkpoint.logBytes + 1000);
    await recorder.says(/interrupted.*EFBIG/);
    limitFiles('unlimited');
    const { length } = await stop();
    const second = String(await recorded(dir));
    await node.command('FLUSHALL');
    await recorder.says(/FLUSHALL/);
    expect(await recorder.stop()).toBe(0);
    expect(generations(dir)).toHaveLength(1);
    await expectEnd(ringkv(node, 'restore', dir, '--until', second), 0, 'restored');
    expect(await loadIn(node)).toBe(length);

    execFileSync('redis-check-aof', [join(path, BACKUP_LOG_FILE)]);
    if (NEWEST_REDIS === undefined) return;
    cpSync(path, join(dir, 'appendonlydir'), { recursive: true });
    const manifest = join(dir, 'appendonlydir', 'appendonly.aof.manifest');
    for (const flags of [[], ['--truncate-to-timestamp', second]])
      execFileSync(NEWEST_REDIS.replace(/server$/, 'check-aof'), [...flags, manifest]);
    const redis = await RedisServer.startNewest(
      '--dir',
      dir,
      '--appendonly',
      'yes',
      '--aof-load-truncated',
      'no',
    );
    onTestFinished(() => redis.stop());
    expect(await loadIn(redis)).toBe(length);
  },
);

it('a lost node is restored into a new one at its address, which is then recorded', {
  tags: ['long'],
}, async () => {
  const { nodes, dir } = await started(1, { 'node-id': 'a'.repeat(32) });
  const [node] = nodes;
  await node.command('SET', 'order', 'paid');
  const first = await recording(node, dir);
  await node.process.stop('SIGKILL');
  await first.stop('SIGKILL');
  rmSync(node.dir, { recursive: true });
  await node.start();
  await becomes(node, ['SET', 'early', 'bird'], /OK/);
  const recorder = await recording(node, dir, '--keep', '1s', '--snapshot-every', '1h');
  const [, lost] = await recorder.says(/new cluster.*`ringkv restore (\S+)`/);
  await expectEnd(ringkv(node, 'restore', dir, '--replace'), 1, `${lost}, which ends at`);
  await recorded(dir);
  await expectEnd(ringkv(node, 'restore', lost, '--replace'), 0, '1 key restored');
  await until(() => !existsSync(lost));
  await expectEnd(ringkv(node, 'restore', dir, '--replace'), 0, 'restored');
  expect(await node.command('MGET', 'order', 'early')).toBe(`*2\r\n${bulk('paid')}$-1\r\n`);
});

it("the recording goes on after the node's clock was an hour ahead", { tags: ['long'] }, async () => {
  const { nodes, dir } = await started(1);
  const [node] = nodes;
  const [flag, clock] = [join(dir, 'ahead'), join(dir, 'clock.cjs')];
  writeFileSync(
    clock,
    `const { now } = Date; Date.now = () => now() + (require('fs').existsSync(${JSON.stringify(flag)}) ? 3600e3 : 0);`,
  );
  await node.process.stop();
  node.process = new TestProcess(process.execPath, [
    ...['--require', clock, MAIN, 'server'],
    ...['--port', String(node.port), '--dir', node.dir],
  ]);
  await node.process.says(/listening on/);
  const recorder = await recording(node, dir);
  writeFileSync(flag, '');
  await recorder.says(/clock has jumped ahead/);
  rmSync(flag);
  await recorder.says(/clock was set back/);
  await node.command('SET', 'key', 'after');
  await recorder.says(/aof-000002, which has every second/);
  const second = thisSecond();
  await until(() => restorableSpans(generations(dir)[1]).some(({ to }) => to >= second));
  await recorder.stop();
  for (const flags of [['--until', String(second)], []]) {
    await expectEnd(ringkv(node, 'restore', dir, '--replace', ...flags), 0, 'restored');
    expect(await node.command('GET', 'key')).toBe(bulk('after'));
  }
});

/** Returns a way to the node on which each request for a snapshot takes more than a second. */
async function withSlowSnapshots({ port }: RingNode): Promise<AddressInfo> {
  async function* delayed(requests: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const bytes of requests) yield bytes.includes('?') ? await pause(1100, bytes) : bytes;
  }
  const proxy = createServer((client) =>
    pipeline(client, delayed, connect(port, '127.0.0.1'), client, () => {}),
  );
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy.address() as AddressInfo;
}

it('new snapshots leave no gap, and old ones are deleted', { tags: ['long'] }, async () => {
  const { nodes, dir } = await started(1);
  const [node] = nodes;
  const stop = await load(node);
  const recorder = await recording(
    await withSlowSnapshots(node),
    dir,
    '--keep',
    '3s',
    '--snapshot-every',
    '1s',
  );
  await until(() => !existsSync(join(dir, 'aof-000001')) && spans(dir).length > 1);
  const { length } = await stop();
  await recorded(dir);
  await recorder.stop();
  const kept = spans(dir);
  expect(kept[0].from).toBeLessThanOrEqual(thisSecond() - 3);
  for (const [i, { from }] of kept.slice(1).entries()) expect(from).toBeLessThanOrEqual(kept[i].to + 1);
  await expectEnd(ringkv(node, 'restore', dir, '--replace'), 0, 'restored');
  expect(await loadIn(node)).toBe(length);
});
