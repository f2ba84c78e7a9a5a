import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, type RingNode } from '../harness/servers.js';
import { HAS_SMALL_DISKS } from '../harness/small-disk.js';
import {
  connect,
  DISK_MB,
  FULL,
  fill,
  LONG,
  noise,
  note,
  OK,
  onSmallDisks,
  set,
  takesWrites,
} from './small-disks.js';

async function ringkv(node: RingNode, ...argv: string[]): Promise<[number | null, string]> {
  const tool = new TestProcess(process.execPath, [MAIN, ...argv, '--port', String(node.port)]);
  return [await tool.ended(), tool.output];
}

describe.skipIf(!HAS_SMALL_DISKS).each(LAYOUTS)(`the small disks of %s${note}`, (layout) => {
  const tags = layout === 'three nodes' ? [] : ['long'];

  it('refuse new data when they are full, and take it again after deletes', { ...LONG, tags }, async () => {
    const { nodes } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    const taken = await fill(client);
    expect(taken.length * 50_000).toBeGreaterThan((DISK_MB << 20) / 5);
    expect(await client.command('DBSIZE')).toBe(`:${taken.length}\r\n`);
    for (const i of taken) expect(await client.command('DEL', `key:${i}`)).toBe(':1\r\n');
    await takesWrites(nodes);
    expect((await fill(client)).length).toBeGreaterThan(taken.length / 2);
    expect(await client.command('FLUSHALL')).toBe(OK);
    await takesWrites(nodes);
    for (const { process } of nodes) expect(process.output).not.toMatch(/No space left|refuses writes/);
  });

  it('let a queue drain, and take new jobs then', LONG, async () => {
    const { nodes } = await onSmallDisks(layout);
    const client = await connect(nodes.at(-1)!);
    const jobs = await fill(client, () => ['LPUSH', '{q}waiting', noise()]);
    for (const _ of jobs) {
      expect(await client.command('BRPOPLPUSH', '{q}waiting', '{q}active', '1')).toMatch(/^\$50000/);
      expect(await client.command('LPOP', '{q}active')).toMatch(/^\$50000/);
    }
    await takesWrites(nodes);
  });

  it('keep their reserve from scripts that delete and then add', LONG, async () => {
    const { nodes } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    const body = "redis.call('del', KEYS[1]) return redis.call('set', KEYS[1], ARGV[1])";
    const taken = await fill(client, (i) => ['EVAL', body, '1', `key:${i}`, noise()]);
    for (const node of nodes)
      expect(await node.command('INFO', 'persistence')).not.toContain('disk_ballast_bytes:0');
    for (const i of taken) expect(await client.command('DEL', `key:${i}`)).toBe(':1\r\n');
    await takesWrites(nodes);
    for (const { process } of nodes) expect(process.output).not.toMatch(/No space left|refuses writes/);
  });

  if (layout !== 'one node')
    it('fail no request if only one fills, and it recovers after a flush', LONG, async () => {
      const { nodes } = await onSmallDisks(layout, [30, 400, 400]);
      for (const [at, node] of nodes.entries())
        expect(await fill(await connect(node), (i) => set(at * 250 + i), 250)).toHaveLength(250);
      await nodes[0].process.says(/the disk refuses writes/);
      expect(await nodes[1].command('FLUSHALL')).toBe(OK);
      await takesWrites(nodes);
    });
});

it.skipIf(!HAS_SMALL_DISKS).each([
  ['a write', [set(0)], [OK]],
  ['a transaction', [['MULTI'], set(0), ['EXEC']], [OK, '+QUEUED\r\n', `*1\r\n${OK}`]],
])(`%s waits for a compaction if deleted data holds the reserve${note}`, async (_, commands, replies) => {
  const { nodes } = await onSmallDisks('one node');
  const client = await connect(nodes[0]);
  const taken = await fill(client, set, 240);
  await client.pipeline(taken.map((i) => ['DEL', `key:${i}`]));
  // Beside the ballast, the disk has at most 40 MB free with the deleted values, and 50 without them.
  expect(await client.command('CONFIG', 'SET', 'disk-reserve', '42mb')).toBe(OK);
  expect(await client.pipeline(commands)).toEqual(replies);
});

it('a full node says so in its status, its health checks, its page and its metrics', async () => {
  const ring = await startAs('one node', { 'http-port': '0' });
  onTestFinished(() => ring.stop());
  const [node] = ring.nodes;
  const url = await node.httpUrl();
  const get = async (path: string): Promise<[number, string]> => {
    const response = await fetch(`${url}/${path}`);
    return [response.status, await response.text()];
  };
  expect(await ringkv(node, 'health')).toEqual([0, '']);
  expect(await node.command('CONFIG', 'SET', 'disk-reserve', '100000gb')).toBe(OK);
  const refusal = expect.stringMatching(/disk full on .*add data are refused/);
  for (const argv of [['status'], ['health'], ['health', '--ready']])
    expect(await ringkv(node, ...argv)).toEqual([0, refusal]);
  for (const path of ['health', 'ready']) expect(await get(path)).toEqual([200, refusal]);
  expect((await get('metrics'))[1]).toMatch(/^ringkv_disk_full 1$.*^ringkv_disk_full_slots 16384$/ms);
  expect(JSON.parse((await get('cluster'))[1])).toMatchObject({
    state: 'critical',
    members: [{ diskFull: true }],
    ring: { withoutRoom: 1 },
  });
  expect(await node.command('SET', 'k', 'v')).toMatch(FULL);
  expect(await node.command('CONFIG', 'SET', 'disk-reserve', 'auto')).toBe(OK);
  expect(await node.command('SET', 'k', 'v')).toBe(OK);
  expect(existsSync(join(node.dir, 'ringkv.ballast'))).toBe(false);
});
