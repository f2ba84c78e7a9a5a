// A busy machine may add a full processor to the causes, so these tests ask only that theirs is among them,
// unless it outweighs a processor.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestProcess } from '../harness/process.js';
import { MAIN } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

const DELAY_MS = 50;

let cluster: WiredCluster;
beforeAll(async () => {
  cluster = await WiredCluster.start(3);
});
afterAll(() => cluster?.stop());

const doctor = (node: number): Promise<string> => cluster.nodes[node].command('LATENCY', 'DOCTOR');

it('INFO has the time of a sync, and the round trip to each peer', async () => {
  const [first, ...others] = cluster.nodes;
  await until(async () => {
    await first.command('KV.AT', 'ALL', 'INCR', 'counter');
    return /^disk_sync_recent_usec:[1-9]/m.test(await first.command('INFO', 'persistence'));
  });
  for (const { port } of others)
    await becomes(
      first,
      ['INFO', 'ringkv'],
      new RegExp(`^peer\\d:ip=127.0.0.1,port=${port},round_trip_usec=[1-9]`, 'm'),
    );
});

it('every node names a command that keeps the leader busy', async () => {
  const script = "for i = 1, 20000000 do end return redis.call('incr', KEYS[1])";
  for (const node of cluster.nodes.keys())
    await until(async () => {
      await cluster.nodes[1].command('EVAL', script, '1', 'counter');
      return (await doctor(node)).includes('a command. EVAL ran on 127.0.0.1:');
    });
});

it('the doctor answers in a transaction too', async () => {
  const client = await cluster.nodes[0].connect();
  const replies = await client.pipeline([['MULTI'], ['LATENCY', 'DOCTOR'], ['INCR', 'counter'], ['EXEC']]);
  client.close();
  expect(replies.at(-1)).toMatch(/^\*2\r\n.*main thread.*\r\n:\d+\r\n$/s);
});

it('the doctor and `ringkv status` name a slow link', async () => {
  cluster.wires.delayMs = DELAY_MS;
  await until(async () => /^\$\d+\r\nLikeliest cause of slowness: a link/.test(await doctor(0)));
  const [, ms] = /a link\. A round trip .* takes (\d+) ms/.exec(await doctor(0))!;
  expect(Number(ms)).toBeGreaterThan(DELAY_MS);
  const status = new TestProcess(process.execPath, [MAIN, 'status', '--port', String(cluster.nodes[2].port)]);
  expect(await status.ended()).toBe(0);
  expect(status.output).toMatch(
    /\n\nIf requests are slow, the likeliest cause is a link\. .* Check the network/,
  );
}, 60_000);
