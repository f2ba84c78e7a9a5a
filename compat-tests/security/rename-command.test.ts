// @module-tag redis
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseReply } from '../differential/reply-tree.js';
import type { RespConnection } from '../harness/connection.js';
import { TestProcess } from '../harness/process.js';
import {
  MAIN,
  RedisServer,
  RingCluster,
  type RingNode,
  spawnRingKV,
  temporaryFolder,
} from '../harness/servers.js';

/** Also a swap of two names, a name that is renamed twice, and a command that only Redis has. */
const RENAMES = [
  ['FLUSHALL', ''],
  ['del', ''],
  ['FUNCTION', ''],
  ['CONFIG', 'Secret'],
  ['EXEC', 'run'],
  ['LPUSH', 'spare'],
  ['RPUSH', 'lpush'],
  ['spare', 'rpush'],
  ['FAILOVER', ''],
];
const textOf = (renames: string[][]): string => renames.map(([from, to]) => `${from} "${to}"`).join(' ');

const LINES = `FLUSHALL; DEL k; CONFIG GET timeout; sECRET GET timeout; SECRET; SECRET nosuch; spare l 1; FAILOVER;
  UNLINK {k}l; LPUSH {k}l a b; RPUSH {k}l c; LPUSH; LRANGE {k}l 0 -1;
  MULTI; LPUSH {k}l d; SECRET GET timeout; RUN; MULTI; DEL k; RUN; MULTI; EXEC; RUN; MULTI; RUN x;
  EVAL return(redis.call('lpush',KEYS[1],'e')) 1 {k}l; EVAL return(redis.pcall('del',KEYS[1])) 1 {k}l;
  MULTI; EVAL return(redis.call('rpush',KEYS[1],'f')) 1 {k}l; RUN; LRANGE {k}l 0 -1;
  COMMAND INFO del config; COMMAND GETKEYS del k; COMMAND LIST FILTERBY PATTERN flush*; COMMAND DOCS flushall`;

async function play(connection: RespConnection, tag: string): Promise<string[]> {
  const replies: string[] = [];
  for (const line of LINES.replaceAll('{k}', `{${tag}}`).split(/\s*;\s*/))
    replies.push(`${line}: ${await connection.command(...line.split(' '))}`);
  connection.close();
  return replies;
}

async function tool(node: RingNode, ...words: string[]): Promise<[code: number | null, said: string]> {
  const run = new TestProcess(process.execPath, [MAIN, ...words, '--port', String(node.port)]);
  return [await run.ended(), run.output];
}

describe('rename-command, on three nodes whose files differ', () => {
  let redis: RedisServer;
  let cluster: RingCluster;
  let renamed: RingNode;
  let plain: RingNode;
  let mute: RingNode;

  beforeAll(async () => {
    const flags = RENAMES.flatMap((pair) => ['--rename-command', ...pair]);
    const ofMute = ['PING', 'KV.RING', 'KV.NODES', 'MULTI'].map((name) => [name, '']);
    [redis, cluster] = await Promise.all([
      RedisServer.start(...flags),
      // Sharded, each node runs the commands of some keys.
      RingCluster.start(3, { sharding: 'dynamo' }, undefined, MAIN, [
        { 'rename-command': textOf(RENAMES) },
        {},
        { 'rename-command': textOf(ofMute), 'http-port': '0' },
      ]),
    ]);
    [renamed, plain, mute] = cluster.nodes;
  });
  afterAll(() => Promise.all([redis?.stop(), cluster?.stop()]));

  /** A hash tag for each node, which coordinates it. */
  async function tags(): Promise<string[]> {
    const byNode = new Map<string, string>();
    for (let i = 0; byNode.size < 3; i++)
      byNode.set(parseReply(await plain.command('KV.WHERE', `t${i}`)).elements[1].elements[0].text, `t${i}`);
    return [...byNode.values()];
  }

  it('gives the replies of Redis, whichever node runs the command', async () => {
    for (const tag of await tags())
      expect(await play(await renamed.connect(), tag)).toEqual(await play(await redis.connect(), tag));
  });

  it('leaves the clients of other nodes their names, also in scripts', async () => {
    for (const key of await tags()) {
      const script =
        "redis.call('rpush', KEYS[1], 'a', 'b') return {redis.call('lpop', KEYS[1]), redis.call('del', KEYS[1])}";
      expect(await plain.command('EVAL', script, '1', key)).toBe('*2\r\n$1\r\na\r\n:1\r\n');
    }
  });

  it('holds inside KV.AT, and shows no new name', async () => {
    expect(await renamed.command('KV.AT', 'ONE', 'DEL', 'k')).toMatch(/^-ERR unknown command 'DEL'/);
    expect(await renamed.command('KV.AT', 'ONE', 'SECRET', 'GET', 'timeout')).toContain('timeout');
    for (const argv of [['SECRET', 'GET', '*'], ['COMMAND'], ['COMMAND', 'DOCS'], ['INFO', 'all']])
      expect(await renamed.command(...argv)).not.toContain('Secret');
  });

  it('is named by the tools that miss a command', async () => {
    const [status, ready, health, exported] = await Promise.all([
      tool(mute, 'status'),
      tool(mute, 'health', '--ready'),
      tool(mute, 'health'),
      tool(renamed, 'export'),
    ]);
    expect(status).toEqual([1, expect.stringMatching(/needs the command KV.RING.*rename-command/)]);
    expect(ready).toEqual([1, expect.stringMatching(/needs the command KV.NODES.*rename-command/)]);
    expect(health[0]).toBe(0);
    expect(exported).toEqual([1, expect.stringMatching(/libraries are left out.*FUNCTION.*rename-command/)]);
  });

  it('never lets the HTTP port write without its guard', async () => {
    await plain.command('SET', 'guarded', 'old');
    const url = `${await mute.httpUrl()}/kv/guarded`;
    const answer = await fetch(url, { method: 'DELETE', headers: { 'if-match': '*' } });
    expect([answer.status, await answer.text()]).toEqual([501, expect.stringContaining('MULTI')]);
    expect(await plain.command('GET', 'guarded')).toContain('old');
    expect((await fetch(url)).status).toBe(200);
  });
});

it('a misspelled command, or a name that is taken, stops the start', async () => {
  const folder = temporaryFolder();
  const config = join(folder.path, 'redis.conf');
  writeFileSync(config, 'rename-command FLUSHAL ""\nrename-command KEYS get\n');
  const node = spawnRingKV({ config, dir: folder.path, port: '0' });
  try {
    await node.says(/flushal: there is no such command.*keys: the new name is already that of/);
    expect(await node.ended()).not.toBe(0);
  } finally {
    await node.stop('SIGKILL');
    folder.remove();
  }
});
