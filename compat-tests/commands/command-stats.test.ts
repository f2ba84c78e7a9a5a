// @module-tag redis
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { stepsOf } from '../cases/script.js';
import type { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';

let cluster: RingCluster;
let redis: RedisServer;
let clients: RespConnection[];
beforeAll(async () => {
  [cluster, redis] = await Promise.all([startAs('three nodes'), RedisServer.start()]);
  clients = await Promise.all([redis, cluster.nodes[0]].map((server) => server.connect()));
});
afterAll(() => Promise.all([cluster?.stop(), redis?.stop()]));

const SCRIPT = `
  CONFIG SET slowlog-log-slower-than 0
  CONFIG RESETSTAT
  SLOWLOG RESET
  GET a
  GET
  NOSUCH
  MULTI
  SET a 1
  GET b
  EXEC
  MULTI
  LPUSH a 1
  INCR
  EXEC
  MULTI
  INCR c
  LPUSH c 1
  EXEC
  LPUSH a 1
  MULTI
  SET a 2
  DISCARD
  WATCH a
  SET a 3
  MULTI
  GET a
  EXEC
  MULTI
  AUTH secret
  EXEC
  SUBSCRIBE channel
  GET a
  UNSUBSCRIBE`;

/** What has run, as the log of slow commands and INFO tell it when every command is slow. */
async function told(client: RespConnection): Promise<{ logged: string[]; calls: string[] }> {
  for (const { argv } of stepsOf(SCRIPT)) await client.command(...argv);
  const entries = parseReply(await client.command('SLOWLOG', 'GET', '100')) as [0, 0, 0, string[]][];
  const stats = parseReply(await client.command('INFO', 'commandstats')) as string;
  const calls = [...stats.matchAll(/cmdstat_(\w+):(calls=\d+),.*(rejected_calls=\d+,failed_calls=\d+)/g)].map(
    ([, ...told]) => told.join(),
  );
  return { logged: entries.map(([, , , argv]) => argv.join(' ')), calls: calls.sort() };
}

it('statistics and the slow log include the executed commands of a transaction, and no others', async () => {
  // In a cluster the commands are spread over the logs of its nodes (`slow-log.test.ts`).
  const single = await startAs('one node');
  onTestFinished(() => single.stop());
  const [theirs, ours] = await Promise.all([clients[0], await single.nodes[0].connect()].map(told));
  expect(ours).toEqual(theirs);
  expect(ours.logged).toContain('AUTH (redacted)');
});

it('error statistics count errors by their first word', async () => {
  const errors = async (client: RespConnection): Promise<unknown> => {
    await client.command('CONFIG', 'RESETSTAT');
    await client.command('SET', 'text', '1');
    await client.command('LPUSH', 'text', '1');
    await client.command('INCR', 'text', 'one too many');
    for (const error of ['MY own', 'Nospace', `A${'B'.repeat(31)} is long`, `A${'B'.repeat(29)} is not`])
      await client.command('EVAL', `return redis.error_reply('${error}')`, '0');
    for (const error of ['Error: no job', 'A:b#c,d=e f'])
      await client.command('EVAL', `return {err = '${error}'}`, '0');
    return parseReply(await client.command('INFO', 'errorstats'));
  };
  const [theirs, ours] = await Promise.all(clients.map(errors));
  expect(ours).toEqual(theirs);
  expect(ours).toContain('errorstat_WRONGTYPE:count=1');
});

/** INFO's fields of a section, by name. */
async function info(client: RespConnection, section: string): Promise<Map<string, string>> {
  const text = parseReply(await client.command('INFO', section)) as string;
  return new Map([...text.matchAll(/^(\w+):(.*)\r$/gm)].map(([, name, value]) => [name, value]));
}

it('INFO has what monitors look for: snapshots, the log, memory and traffic', async () => {
  const wanted =
    /^((rdb|aof)_|used_memory_peak|mem_fragmentation_|instantaneous_(ops_per_sec|(in|out)put_kbps))/;
  const [theirs, ours] = await Promise.all(
    clients.map(async (client) => {
      const sections = await Promise.all(
        ['persistence', 'memory', 'stats'].map((name) => info(client, name)),
      );
      return sections.flatMap((fields) => [...fields.keys()]);
    }),
  );
  expect(ours).toEqual(expect.arrayContaining(theirs.filter((name) => wanted.test(name))));

  const [, client] = clients;
  await client.command('KV.CONSISTENCY', 'WRITE', 'ALL');
  for (const ttl of ['100', '300'])
    await client.command('SET', `for ${ttl} s`, 'v'.repeat(100_000), 'EX', ttl);
  const memory = await info(client, 'memory');
  expect(Number(memory.get('used_memory_peak'))).toBeGreaterThanOrEqual(Number(memory.get('used_memory')));
  const [, ttl] = /expires=2,avg_ttl=(\d+)/.exec((await info(client, 'keyspace')).get('db0')!)!;
  expect(Math.abs(Number(ttl) - 200_000)).toBeLessThan(10_000);
  await expect
    .poll(async () => Number((await info(client, 'stats')).get('instantaneous_input_kbps')))
    .toBeGreaterThan(1);
});
