// @module-tag redis
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { NEWEST_CLUSTER_LEVEL } from '../../cluster/ring/index.js';
import { parseReply } from '../differential/reply-tree.js';
import type { RespConnection } from '../harness/connection.js';
import { LAYOUTS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

interface Server {
  connect(): Promise<RespConnection>;
  command(...argv: string[]): Promise<string>;
}

interface Entry {
  readonly usec: number;
  readonly command: string;
  readonly client: string;
}

const OWN = /^(config|info|slowlog|client|kv\.where)/i;
const COUNT = "local n = 0 for i = 1, ARGV[1] do n = n + i end return redis.call('incr', KEYS[1])";

let redis: RedisServer;
beforeAll(async () => {
  redis = await RedisServer.start();
});
afterAll(() => redis?.stop());

async function reset(servers: readonly Server[], slowerThan: number): Promise<void> {
  for (const server of servers) {
    await server.command(
      'CONFIG',
      'SET',
      'slowlog-log-slower-than',
      String(slowerThan),
      'slowlog-max-len',
      '10000',
    );
    await server.command('CONFIG', 'RESETSTAT');
    await server.command('SLOWLOG', 'RESET');
  }
}

async function logOf(server: Server): Promise<Entry[]> {
  const entries = parseReply(await server.command('SLOWLOG', 'GET', '-1')).elements.map(
    ({ elements: [, , usec, argv, address, name] }) => ({
      usec: Number(usec.text),
      command: argv.elements.map(({ text }) => text).join(' '),
      client: `${address.text} ${name.text}`,
    }),
  );
  return entries.filter(({ command }) => !OWN.test(command));
}

/** Returns the sums of a section's figures over the servers, by names such as `get calls`. */
async function sums(
  servers: readonly Server[],
  section: string,
  fields: RegExp,
): Promise<Record<string, number>> {
  const all: Record<string, number> = {};
  for (const server of servers)
    for (const [, name, figures] of (await server.command('INFO', section)).matchAll(
      /^[a-z]+stat_(\S+):(.*)/gm,
    ))
      for (const [field, count] of figures.split(',').map((figure) => figure.split('=')))
        if (!OWN.test(name) && fields.test(field) && Number(count) > 0)
          all[`${name} ${field}`] = (all[`${name} ${field}`] ?? 0) + Number(count);
  return all;
}

/** Returns a connection with this name, and how the slow log shows it. */
async function named(server: Server, name: string): Promise<[RespConnection, string]> {
  const client = await server.connect();
  onTestFinished(() => client.close());
  await client.command('CLIENT', 'SETNAME', name);
  return [client, `${/ addr=(\S+)/.exec(await client.command('CLIENT', 'INFO'))![1]} ${name}`];
}

const linesOf = (text: string): string[][] => text.split(/\s*;\s*/).map((line) => line.split(' '));

describe.each(LAYOUTS)('on %s', (layout) => {
  let cluster: RingCluster;
  beforeAll(async () => {
    cluster = await startAs(layout, { 'handover-min-writes': '0' });
    for (const node of cluster.nodes)
      await becomes(node, ['INFO', 'ring'], new RegExp(`ring_cluster_level:${NEWEST_CLUSTER_LEVEL}`));
  });
  afterAll(() => cluster?.stop());

  it('the slow log names the client of a slow script, and the wait of other commands is shown apart', async () => {
    const { nodes } = cluster;
    for (const node of nodes) {
      await reset(nodes, 10_000);
      const [culprit, shown] = await named(node, 'culprit');
      const [victim] = await named(nodes[0], 'victim');
      let isOver = false;
      const script = culprit.command('EVAL', COUNT, '1', 'counter', '20000000').finally(() => {
        isOver = true;
      });
      for (let i = 0; i < 100 || !isOver; i++) await victim.command('INCR', 'counter');
      expect(await script).toMatch(/^:/);

      const logs = await Promise.all(nodes.map(logOf));
      const scripts = logs.map((log) => log.filter(({ command }) => command.startsWith('EVAL')));
      expect(scripts.flat()).toMatchObject([{ client: shown }]);
      const runner = nodes[scripts.findIndex(({ length }) => length > 0)];
      const ran = await sums([runner], 'commandstats', /^(calls|usec)$/);
      expect(ran).toMatchObject({ 'eval calls': 1 });
      expect(ran['eval usec']).toBeGreaterThanOrEqual(scripts.flat()[0].usec);
      const waited = await sums([nodes[0]], 'waitstats', /^usec$/);
      const { 'incr usec': incrUsec } = await sums(nodes, 'commandstats', /^usec$/);
      expect(waited['incr usec']).toBeGreaterThan(incrUsec);
    }
  });

  it('a write is logged and counted on the node that runs it', async () => {
    const { nodes } = cluster;
    await reset(nodes, 0);
    const shown: string[] = [];
    for (const [i, node] of nodes.entries()) {
      const [client, name] = await named(node, `editor${i}`);
      await client.command('JSON.SET', 'document', '$', '1');
      shown.push(name);
    }
    const logs = await Promise.all(nodes.map(logOf));
    expect(
      logs
        .flat()
        .map(({ client }) => client)
        .sort(),
    ).toEqual(shown.sort());
    const counts = await Promise.all(nodes.map((node) => sums([node], 'commandstats', /^calls$/)));
    expect(counts.map((count) => Object.values(count)[0] ?? 0)).toEqual(logs.map(({ length }) => length));
  });

  it('the nodes together log and count the commands that Redis does', async () => {
    const play = async (entry: Server, all: readonly Server[], tag: string): Promise<unknown> => {
      await entry.command('DEL', ...['a', 'l', 's'].map((key) => tag + key));
      await reset(all, 0);
      const [client, shown] = await named(entry, 'app');
      const lines = `SET {T}a 1; GET {T}a; LPUSH {T}a 1; RPUSH {T}l a b c; BLPOP {T}l 0; BLPOP {T}none 0.01;
        MULTI; INCR {T}a; PING; LPUSH {T}a 1; GET {T}a; BLPOP {T}none 0; EXEC; SORT {T}l ALPHA;
        EVAL return(redis.call('incr',KEYS[1])) 1 {T}a; EVAL return(redis.call('incr','{T}a')) 0;
        XGROUP CREATE {T}s g 0 MKSTREAM; XADD {T}s 1-1 f v; XREADGROUP GROUP g c STREAMS {T}s >;
        XREAD BLOCK 10 STREAMS {T}s 0; XREAD BLOCK 10 STREAMS {T}s 2`;
      for (const argv of linesOf(lines.replaceAll('{T}', tag))) await client.command(...argv);
      const log = (await Promise.all(all.map(logOf))).flat();
      // Redis 7.0 names no client for the calls of a script.
      if (entry !== redis) expect(log.filter(({ client }) => client !== shown)).toEqual([]);
      // Redis logs a blocking command only if it has not waited in vain.
      const commands = log
        .map(({ command }) => command)
        .filter((text) => !/none 0.01|STREAMS \S+ 2/.test(text));
      return { counts: await sums(all, 'commandstats', /calls$/), commands: commands.sort() };
    };
    for (const [i, node] of cluster.nodes.entries())
      expect(await play(node, cluster.nodes, `{t${i}}`)).toEqual(await play(redis, [redis], `{t${i}}`));
  });

  it('a command with keys of many slots counts once, also in a pipeline and in a transaction', async () => {
    const keys = Array.from({ length: 3000 }, (_, i) => `key${i}`);
    const few = keys.slice(0, 12);
    const each = [...few.map((key) => ['SET', key, '1']), ...few.map((key) => ['GET', key])];
    const several = [
      ['MSET', ...few.flatMap((key) => [key, '2'])],
      ['MGET', ...few],
      ['EXISTS', ...few],
    ];
    const play = async (entry: Server, all: readonly Server[]): Promise<unknown> => {
      await reset(all, -1);
      const [client] = await named(entry, 'app');
      for (const argv of several) await client.command(...argv);
      await client.pipeline(each);
      await client.pipeline(each.slice(few.length));
      await client.pipeline([['MULTI'], ...each, ...several, ['EXEC']]);
      if (!refusesCrossSlot(layout)) await client.command('RENAME', few[0], few[1]);
      await client.command('DEL', ...keys);
      return sums(all, 'commandstats', /calls$/);
    };
    expect(await play(cluster.nodes[0], cluster.nodes)).toEqual(await play(redis, [redis]));
  });

  it('a command that pauses is logged with the work of all its turns', async () => {
    const { nodes } = cluster;
    await nodes[0].command('CMS.INITBYDIM', 'deep', '20', '100000');
    const items = Array.from({ length: 150 }, (_, i) => [`e${i}`, '1']).flat();
    const count = ['CMS.INCRBY', 'deep', ...items];
    const script = ['EVAL', "return redis.call('CMS.INCRBY', KEYS[1], unpack(ARGV))", '1', 'deep', ...items];
    for (const request of [[count], [['MULTI'], count, ['EXEC']], [script]]) {
      await reset(nodes, 0);
      const [client] = await named(nodes[0], 'counter');
      await client.pipeline(request);
      const name = request.includes(script) ? 'eval' : 'cms.incrby';
      const ran = await sums(nodes, 'commandstats', /^usec$/);
      // The first and last turns take about 60 ms, and the others over a second. A slow machine only adds.
      expect(ran[`${name} usec`]).toBeGreaterThan(200_000);
    }
  });

  it('an error of a read that has paused is counted', async () => {
    const { nodes } = cluster;
    await nodes[0].command('CF.RESERVE', 'wide', '1000', 'BUCKETSIZE', '255');
    await reset(nodes, -1);
    const [client] = await named(nodes[0], 'reader');
    const items = Array.from({ length: 200_000 }, (_, i) => String(i));
    expect(await client.pipeline([['CF.MEXISTS', 'wide', ...items]])).toEqual([
      expect.stringMatching(/^-ERR/),
    ]);
    expect(await sums(nodes, 'commandstats', /^failed_calls$/)).toEqual({ 'cf.mexists failed_calls': 1 });
    expect(await nodes[0].command('INFO', 'errorstats')).toContain('errorstat_ERR:count=1');
  });

  it('a command whose reply is written in slices is logged once', async () => {
    const { nodes } = cluster;
    await nodes[0].command('RPUSH', 'long', ...Array.from({ length: 12_000 }, (_, i) => String(i)));
    await reset(nodes, 0);
    for (const node of nodes) await node.command('LRANGE', 'long', '0', '-1');
    const log = (await Promise.all(nodes.map(logOf))).flat();
    expect(log.map(({ command }) => command)).toEqual(nodes.map(() => 'LRANGE long 0 -1'));
    expect(await sums(nodes, 'commandstats', /^calls$/)).toEqual({ 'lrange calls': nodes.length });
  });
});
