// @module-tag redis
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stepsOf } from '../cases/script.js';
import type { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';

let cluster: RingCluster;
let redis: RedisServer;
beforeAll(async () => {
  [cluster, redis] = await Promise.all([startAs('three nodes'), RedisServer.start()]);
});
afterAll(() => Promise.all([cluster?.stop(), redis?.stop()]));

const SCRIPT = String.raw`
  SET a 1
  GET "b\x00\"\\\n\r\t\x07\x08\xff~"
  NOSUCH
  GET
  MULTI
  SET a 2
  GET b
  EXEC
  MULTI
  SET a 3
  DISCARD
  CONFIG GET timeout
  AUTH secret
  SELECT 3
  DEL a b c
  PING ""
  ECHO end`;

/** What MONITOR says of the script, without the times and addresses. */
async function seen(connect: () => Promise<RespConnection>): Promise<string[]> {
  const [watcher, client] = await Promise.all([connect(), connect()]);
  const lines = [await watcher.command('MONITOR')];
  for (const { argv } of stepsOf(SCRIPT)) await client.command(...argv);
  while (!lines.at(-1)!.includes('"end"')) lines.push(await watcher.next());
  lines.push((await watcher.command('CLIENT', 'INFO')).match(/flags=\w+/)![0]);
  // No line of what comes after it is in front of the next reply.
  lines.push(await watcher.command('RESET'), await client.command('PING'), await watcher.command('PING'));
  for (const one of [watcher, client]) one.close();
  return lines.map((line) => line.replace(/^\+\d{10}\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]/, '$1'));
}

it("MONITOR shows the commands of a node's clients as Redis does, wherever the keys are", async () => {
  const theirs = await seen(() => redis.connect());
  for (const node of cluster.nodes) expect(await seen(() => node.connect())).toEqual(theirs);
});
