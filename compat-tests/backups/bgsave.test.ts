// @module-tag redis
// BGSAVE and its kin, as backup scripts use them.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { keysIn } from '../harness/files/rdb-keys.js';
import { freePorts } from '../harness/ports.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, RingCluster, RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const commands = (lines: string): string[][] => lines.split(/\s*[;\n]\s*/).map((line) => line.split(' '));

/** The fields of INFO persistence once no save is under way. */
function whenSaved(server: Pick<RespConnection, 'command'>): Promise<string> {
  return becomes(server, ['INFO', 'persistence'], /rdb_bgsave_in_progress:0/);
}

describe('a single node', () => {
  const folder = temporaryFolder();
  const dir = join(folder.path, 'data');
  const dump = join(dir, 'night.rdb');
  let node: RingNode;
  beforeAll(async () => {
    const [port] = await freePorts(1);
    node = new RingNode(port, relative('.', dir), { dbfilename: 'night.rdb' });
    await node.start();
  });
  afterAll(async () => {
    await node.process.stop('SIGKILL');
    folder.remove();
  });

  it('answers as Redis does', async () => {
    // Its save of one key lasts as long as the test.
    const redis = await RedisServer.start('--rdb-key-save-delay', '5000000');
    const [ours, theirs] = await Promise.all([node.connect(), redis.connect()]);
    onTestFinished(async () => {
      // That ends the process which saves.
      await theirs.command('FLUSHALL');
      for (const one of [ours, theirs]) one.close();
      await redis.stop();
    });
    const refusals = [
      ...commands(`SAVE; BGSAVE now; BGSAVE SCHEDULE now; MULTI; SAVE; EXEC; MULTI; SYNC; EXEC
        REPLCONF; REPLCONF a; REPLCONF a b; REPLCONF rdb-only 2; REPLCONF rdb-only x; REPLCONF rdb-filter-only x
        REPLCONF listening-port x; REPLCONF capa other listening-port 1; MEMORY PURGE; LATENCY GRAPH nothing; LOLWUT VERSION x
        MULTI; BGREWRITEAOF; BGSAVE; DISCARD; SET k v`),
      ...['SAVE', 'BGSAVE'].map((name) => ['EVAL', `return redis.pcall('${name}').err`, '0']),
      ['EVAL', "return redis.call('LASTSAVE') > 0", '0'],
    ];
    const alike = (replies: string[]): string[] =>
      replies.map((reply) => reply.replace(/^\$\d+\r\n(.*script).*/s, '$1'));
    expect(alike(await ours.pipeline(refusals))).toEqual(alike(await theirs.pipeline(refusals)));
    const busy = commands('BGSAVE SCHEDULE; BGSAVE; BGSAVE SCHEDULE; SAVE');
    expect(await ours.pipeline(busy)).toEqual(await theirs.pipeline(busy));
    await whenSaved(ours);
    await theirs.command('FLUSHALL');
    await whenSaved(theirs);
    const scheduled = commands('MULTI; SET after 1; BGSAVE; BGREWRITEAOF; DEL after; EXEC');
    expect(await ours.pipeline(scheduled)).toEqual(await theirs.pipeline(scheduled));
    expect(await whenSaved(ours)).toMatch(/rdb_saves:3\r/);
    expect(await keysIn(dump)).toEqual(['k']);
  });

  it('serves a script that waits for LASTSAVE and copies the file', async () => {
    const before = await node.command('LASTSAVE');
    await node.command('SET', 'new', '1');
    expect(await whenSaved(node)).toMatch(/rdb_changes_since_last_save:[1-9]/);
    await until(() => Date.now() / 1000 >= Number(parseReply(before)) + 1);
    expect(await node.command('BGSAVE')).toBe('+Background saving started\r\n');
    await until(async () => (await node.command('LASTSAVE')) !== before);
    const [, name, , where] = parseReply(
      await node.command('CONFIG', 'GET', 'dir', 'dbfilename'),
    ) as string[];
    expect(join(where, name)).toBe(dump);
    expect(await keysIn(dump)).toEqual(['k', 'new']);
    expect(await whenSaved(node)).toMatch(/rdb_changes_since_last_save:0\r.*rdb_last_bgsave_status:ok/s);
  });

  it('shows the latency of a SAVE in LATENCY GRAPH, and its version in LOLWUT', async () => {
    await node.command('CONFIG', 'SET', 'latency-monitor-threshold', '1');
    await until(async () => {
      await node.command('SAVE');
      return /command - high \d+ ms, low \d+ ms .*\n.* ago #+ \d+ ms/.test(
        await node.command('LATENCY', 'GRAPH', 'command'),
      );
    });
    expect(await node.command('LOLWUT')).toMatch(/RingKV [\d.]+, Redis ver\./);
  });

  it.each(['dir', 'dbfilename', 'backup-dir'])('lets no client set %s', async (name) => {
    expect(await node.command('CONFIG', 'SET', name, 'elsewhere')).toMatch(/^-ERR CONFIG SET failed/);
  });

  it('reports a save that fails, and goes on', async () => {
    rmSync(dump);
    mkdirSync(dump);
    const lastSave = await node.command('LASTSAVE');
    await node.command('BGSAVE');
    expect(await whenSaved(node)).toMatch(/rdb_last_bgsave_status:err.*backups_failed:1\r/s);
    expect(await node.command('SAVE')).toMatch(/^-ERR the backup has failed: EISDIR/);
    expect(await node.command('LASTSAVE')).toBe(lastSave);
    expect(readdirSync(dir).filter((name) => name.endsWith('.tmp'))).toEqual([]);
    expect(await node.command('SET', 'last', '1')).toBe('+OK\r\n');
    rmSync(dump, { recursive: true });
  });

  it('goes on if the save of SHUTDOWN SAVE fails, unless it is forced, as Redis does', async () => {
    const redis = await RedisServer.start();
    onTestFinished(() => redis.stop());
    const [, redisDir] = parseReply(await redis.command('CONFIG', 'GET', 'dir')) as string[];
    for (const path of [dump, join(redisDir, 'dump.rdb')]) mkdirSync(path);
    const [ours, theirs] = await Promise.all([node.connect(), redis.connect()]);
    const refused = commands('SHUTDOWN SAVE; PING; SHUTDOWN NOW SAVE; PING');
    expect(await ours.pipeline(refused)).toEqual(await theirs.pipeline(refused));
    for (const one of [ours, theirs])
      await expect(one.command('SHUTDOWN', 'SAVE', 'FORCE')).rejects.toThrow();
    expect(await node.process.ended()).toBe(await redis.process.ended());
    rmSync(dump, { recursive: true });
    await node.start();
  });

  it('saves at SHUTDOWN SAVE, and starts again on its own data, not on that file', async () => {
    await node.command('SHUTDOWN', 'SAVE').catch(() => {});
    expect(await node.process.ended()).toBe(0);
    expect(await keysIn(dump)).toEqual(['k', 'last', 'new']);
    await node.start();
    await node.command('DEL', 'k');
    await node.process.stop();
    await node.start({ dbfilename: 'ringkv.json' });
    expect(await node.command('EXISTS', 'k', 'last')).toBe(':1\r\n');
  });

  it('never saves over its own files', async () => {
    expect(await node.command('SAVE')).toMatch(/dbfilename must be a file name that the node does not use/);
    expect(readFileSync(join(dir, 'ringkv.json'), 'utf8')).toContain('nodeId');
  });

  it('keeps the newest scheduled backups, and fails one that would fill the disk', async (context) => {
    const backups = join(dir, 'backups');
    mkdirSync(backups);
    // Only root may mount.
    const isSmall = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', backups]).status === 0;
    onTestFinished(() => void (isSmall && spawnSync('umount', ['-l', backups])));
    const { nodeId } = JSON.parse(readFileSync(join(dir, 'ringkv.json'), 'utf8'));
    const ofLostDisk = join(backups, `ringkv-20200101T000000Z-${nodeId.slice(0, 8)}.rdb`);
    writeFileSync(ofLostDisk, 'good');
    await node.command('CONFIG', 'SET', 'backup-interval', '1', 'backup-keep', '1');
    await becomes(node, ['INFO', 'persistence'], /backups_completed:[2-9]/);
    await node.command('CONFIG', 'SET', 'backup-interval', '0');
    await becomes(node, ['INFO', 'persistence'], /backups_in_progress:0/);
    expect(readFileSync(ofLostDisk, 'utf8')).toBe('good');
    rmSync(ofLostDisk);
    await until(() => readdirSync(backups).length === 1);
    expect(await keysIn(join(backups, readdirSync(backups)[0]))).toEqual(['last', 'new']);
    if (!isSmall) context.skip();
    const good = readdirSync(backups);
    await node.command('SETRANGE', 'large', '990000', 'x');
    await node.command('CONFIG', 'SET', 'backup-interval', '1');
    await node.process.says(/it would leave less than [\d.]+ KB free/);
    await node.command('CONFIG', 'SET', 'backup-interval', '0');
    await until(() => readdirSync(backups).join() === good.join());
  });
});

it('a node that has yet to load its file stops at SHUTDOWN SAVE, and leaves the file alone', async () => {
  const folder = temporaryFolder();
  const file = join(folder.path, 'dump.rdb');
  // No keys, and no checksum.
  const empty = Buffer.from(`REDIS0009\xff${'\0'.repeat(8)}`, 'latin1');
  writeFileSync(file, empty);
  const [port, bus, absent] = await freePorts(3);
  const seeds = `127.0.0.1:${bus},127.0.0.1:${absent}`;
  const node = new RingNode(port, folder.path, {
    seeds,
    'bus-port': String(bus),
    'cluster-secret': 'secret',
  });
  onTestFinished(() => node.process.stop('SIGKILL').then(folder.remove));
  await node.start();
  await expect(node.command('SHUTDOWN', 'SAVE')).rejects.toThrow();
  expect(await node.process.ended()).toBe(0);
  expect(readFileSync(file)).toEqual(empty);
});

it.each(['dynamo', 'auto'])(
  'any node saves the whole cluster, also in a transaction: sharding %s',
  async (sharding) => {
    const cluster = await RingCluster.start(3, { sharding });
    onTestFinished(() => cluster.stop());
    const keys: string[] = [];
    for (const [i, node] of cluster.nodes.entries()) {
      const client = await node.connect();
      keys.push(`key-${i}`);
      const replies = await client.pipeline(commands(`MULTI; SET key-${i} 1; BGSAVE; EXEC`));
      expect(replies.at(-1)).toBe('*2\r\n+OK\r\n+Background saving scheduled\r\n');
      expect(await whenSaved(client)).toMatch(/rdb_saves:1\r/);
      expect(await keysIn(join(node.dir, 'dump.rdb'))).toEqual(keys);
      client.close();
    }
  },
);
