// @module-tag redis
import { execFile } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseReply } from '../differential/reply-tree.js';
import { KEYS } from '../harness/cluster-sight.js';
import { MAIN, RingCluster } from '../harness/servers.js';
import { openSmartClient, type SmartClientName } from '../harness/smart-clients.js';
import { becomes, settles } from '../harness/waiting.js';
import { QUICK_MOVES } from '../workload/workload.js';

let cluster: RingCluster;
beforeAll(async () => {
  cluster = await RingCluster.start(3, QUICK_MOVES);
}, 120_000);
afterAll(() => cluster?.stop());

function run(program: string, ...args: string[]): Promise<{ code: number; text: string }> {
  return new Promise((done) => {
    execFile(program, args, (error, out, err) => done({ code: Number(error?.code ?? 0), text: out + err }));
  });
}

const port = (): string => String(cluster.nodes[0].port);
const ringkv = (...args: string[]): ReturnType<typeof run> =>
  run(process.execPath, MAIN, ...args, '--port', port());

describe('an unsharded cluster', { timeout: 120_000 }, () => {
  it('tells cluster clients of one range for each node, the same on all of them', async () => {
    for (const node of cluster.nodes) {
      const { elements } = parseReply(await node.command('CLUSTER', 'SLOTS'));
      expect(elements.map((range) => range.elements[1].text)).toEqual(['5460', '10922', '16383']);
    }
    const { text } = await run('redis-cli', '--cluster', 'check', `127.0.0.1:${port()}`);
    expect(text).toContain('[OK] All nodes agree about slots configuration.');
  });

  it('serves redis-benchmark --cluster', async () => {
    const { text } = await run(
      'redis-benchmark',
      '--cluster',
      '-p',
      port(),
      '-n',
      '500',
      '-q',
      '-t',
      'set,get',
    );
    expect(text).not.toMatch(/error|MOVED|Invalid/i);
    expect(text.match(/requests per second/g)).toHaveLength(2);
  });

  describe.each(['yes', 'auto'])('with cluster-redirects %s', (redirects) => {
    it.each<SmartClientName>(['ioredis Cluster', 'node-redis createCluster'])('serves %s', async (name) => {
      for (const node of cluster.nodes) await node.command('CONFIG', 'SET', 'cluster-redirects', redirects);
      const client = await openSmartClient(name, [cluster.nodes[0].port]);
      const keys = KEYS.slice(0, 20);
      for (const key of keys) expect(await client.set(key, name)).toBe('OK');
      expect(await client.mget(keys)).toEqual(keys.map(() => name));
      expect(new Set(await client.pipeline(keys, 'piped'))).toEqual(new Set(['OK', 'piped']));
      expect(await client.transaction(`{tag}${redirects}${name}`)).toHaveLength(2);
      await client.close();
    });
  });

  it('keeps a fourth node waiting when a client would be refused, until the operator shards it', async () => {
    expect(await ringkv('shard', '--check')).toMatchObject({ code: 0 });
    const script = "return redis.call('set', 'queue:mail:' .. ARGV[1], 'job')";
    expect(await cluster.nodes[1].command('EVAL', script, '1', 'queue:mail:id', '7')).toBe('+OK\r\n');
    expect(await cluster.nodes[2].command('MSET', 'job:7', 'a', 'owner:7', 'b')).toBe('+OK\r\n');
    const joining = cluster.join();
    const status = await settles(
      () => ringkv('status'),
      ({ text }) => /no node can join.*EVAL/.test(text),
    );
    expect(status.text).toMatch(/, unsharded\nno node can join: .*\(EVAL on queue:mail:\*[;)]/);
    expect(status.text).toMatch(/: on a member, run ringkv shard,.*ringkv replicas 5$/m);
    const check = await settles(
      () => ringkv('shard', '--check'),
      ({ text }) => text.includes('EVAL'),
    );
    expect(check.text).toContain('`ringkv replicas 5`');
    expect(check.text).not.toContain('MSET');
    expect(check.code).toBe(3);
    expect(check.text).toMatch(/^EVAL +queue:mail:\* +queue:\*:$.*slot-prefixes "queue:\*:"/ms);
    expect(check.text).toMatch(/^- set slot-prefixes "queue:\*:": 1 key moves.*^- let [\d.:]+ join/ms);

    expect(await cluster.nodes[0].command('RENAME', 'job:7', 'done:7')).toBe('+OK\r\n');
    const obstacle = /^- shards refuse RENAME on done:\* job:\*: no slot prefix helps/m;
    await settles(
      () => ringkv('shard', '--check'),
      ({ text }) => obstacle.test(text),
    );
    expect(JSON.parse((await ringkv('shard', '--check', '--json')).text)).toMatchObject({
      slotPrefixes: 'queue:*:',
      move: { keys: 1 },
      obstacles: [expect.stringContaining('RENAME')],
    });
    for (const flags of [[], ['--consensus'], ['--dynamo']])
      expect(await ringkv('shard', ...flags)).toEqual({ code: 1, text: expect.stringMatching(obstacle) });
    expect(await ringkv('prefixes')).toEqual({ code: 0, text: 'slot-prefixes ""\n' });

    expect((await ringkv('prefixes', 'queue:', 'rq:')).text).toMatch(
      /^1 key moves.*\nslot-prefixes "queue: rq:"\n$/s,
    );
    for (const node of cluster.nodes) await becomes(node, ['INFO', 'everything'], /ring_cross_slot_uses:1\r/);
    expect(await ringkv('prefixes', '{')).toMatchObject({ code: 1 });
    expect((await ringkv('prefixes', '')).text).toMatch(/ drops "queue: rq:"\n.*\nslot-prefixes ""\n$/);

    expect(await ringkv('shard', '--force')).toMatchObject({
      code: 0,
      text: expect.stringMatching(/^--force overrules.*RENAME.*"queue:\*:".*one leader for each shard\n$/s),
    });
    expect((await ringkv('status')).text).toMatch(/^4 of 4 nodes up.*stable/);
    const fourth = await joining;
    expect(await fourth.command('GET', 'queue:mail:7')).toBe('$3\r\njob\r\n');
    expect(await fourth.command('EVAL', script, '1', 'queue:mail:id', '8')).toBe('+OK\r\n');
    expect(await fourth.command('RENAME', 'queue:mail:7', 'done')).toMatch(/^-CROSSSLOT/);
    expect(await ringkv('shard')).toMatchObject({ code: 0 });
    expect(await ringkv('unshard')).toMatchObject({
      code: 1,
      text: expect.stringMatching(/at most 3 members/),
    });
  });
});

it('ringkv shard keeps a prefix of the config that is not ASCII', { timeout: 60_000 }, async () => {
  const single = await RingCluster.start(1, { 'slot-prefixes': 'größe:' });
  onTestFinished(() => single.stop());
  const [node] = single.nodes;
  const ask = (command: string): ReturnType<typeof run> =>
    run(process.execPath, MAIN, command, '--port', String(node.port));
  await node.command('LMOVE', 'a:wait', 'a:busy', 'LEFT', 'LEFT');
  expect((await ask('prefixes')).text).toBe('slot-prefixes "größe:"\n');
  expect(await ask('shard')).toMatchObject({ code: 0 });
  expect((await ask('prefixes')).text).toBe('slot-prefixes "größe: a:"\n');
});
