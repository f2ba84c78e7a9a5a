// @module-tag long
// @module-tag redis
// Random data goes from Redis and Valkey through files into each kind of cluster, and through its backup back
// again.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { CLUSTERS, LAYOUTS, type Layout, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { IS_LONG } from '../harness/long.js';
import { RedisServer, type RingCluster, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { type Contents, contentsOf, type Omitted } from './contents.js';
import { largeData, playRandomly, withoutShortLives } from './random-data.js';
import { started, succeeded } from './ringkv.js';

const SEQUENCES = IS_LONG ? 1500 : 80;
const FIRST_SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const TIMEOUT_MS = 300_000;

/** The first writes the base of its AOF as commands, and the others as an RDB file. */
const SOURCES = [
  { name: 'Redis 7', program: 'redis-server', format: 'redis-7' },
  { name: 'Redis 8', program: process.env['NEWEST_REDIS'], format: 'redis-8' },
  { name: 'Valkey 9', program: process.env['VALKEY'], format: 'redis-7' },
];

/** Shards and Dynamo mode take only what a Redis Cluster takes, unless it is imported. */
const STRICT = { 'cluster-redirects': 'yes', 'multi-across-slots': 'no' };

const folder = temporaryFolder();
const clusters = new Map<Layout, RingCluster>();
beforeAll(async () => {
  for (const layout of LAYOUTS) {
    const settings = refusesCrossSlot(layout) ? STRICT : {};
    clusters.set(layout, await startAs(layout, settings));
  }
}, TIMEOUT_MS);
afterAll(async () => {
  await Promise.all([...clusters.values()].map((cluster) => cluster.stop()));
  folder.remove();
});

const portOf = (layout: Layout): number => clusters.get(layout)!.nodes.at(-1)!.port;

/** KEYS asks one replica of each slot, which may lack the last writes for a moment. */
async function comesToHold(port: number, expected: Contents, omitted?: Omitted): Promise<void> {
  await expect.poll(() => contentsOf(port, omitted), { timeout: 30_000, interval: 500 }).toEqual(expected);
}

for (const [i, { name, program, format }] of SOURCES.entries())
  describe.skipIf(program === undefined)(name, { timeout: TIMEOUT_MS }, () => {
    const dir = join(folder.path, `source-${i}`);
    const layoutsFor = (turn: number): readonly Layout[] =>
      LAYOUTS.filter((_, at) => IS_LONG || at % SOURCES.length === (i + turn) % SOURCES.length);
    let source: RedisServer;

    beforeAll(async () => {
      mkdirSync(dir);
      const aof = ['--appendonly', 'yes', '--aof-use-rdb-preamble', i === 0 ? 'no' : 'yes'];
      source = await RedisServer.of(program!, ['--dir', dir, '--enable-debug-command', 'yes', ...aof]);
      const connection = await source.connect();
      await playRandomly(connection, FIRST_SEED + 2 * i * SEQUENCES, SEQUENCES, name === 'Redis 8');
      await connection.pipeline([...largeData('base'), ['BGREWRITEAOF']]);
      await becomes(
        connection,
        ['INFO', 'persistence'],
        /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/,
      );
      await playRandomly(connection, FIRST_SEED + (2 * i + 1) * SEQUENCES, SEQUENCES, name === 'Redis 8');
      await connection.pipeline(largeData('later'));
      await connection.pipeline([...withoutShortLives(await contentsOf(source.port)), ['SAVE']]);
      connection.close();
    }, TIMEOUT_MS);
    afterAll(() => source?.stop());

    it.each(layoutsFor(0))(
      "a source's RDB file imports into %s, whose backup loads into the source and another cluster",
      async (layout) => {
        const expected = await contentsOf(source.port);
        expect(new Set(Object.values(expected).map(({ value }) => (value as string[])[0])).size).toBe(7);
        await succeeded(`ringkv import ${dir}/dump.rdb --replace --port ${portOf(layout)}`);
        await comesToHold(portOf(layout), expected);

        const copy = join(dir, layout.replaceAll(' ', '-'));
        mkdirSync(copy);
        await succeeded(`ringkv backup ${copy}/dump.rdb --format ${format} --port ${portOf(layout)}`);
        const back = await RedisServer.of(program!, ['--dir', copy]);
        onTestFinished(() => back.stop());
        const omitted = { fieldExpiries: format === 'redis-7' };
        expect(await contentsOf(back.port, omitted)).toEqual(await contentsOf(source.port, omitted));

        const other = portOf(LAYOUTS[(LAYOUTS.indexOf(layout) + 2) % LAYOUTS.length]);
        await succeeded(`ringkv restore ${copy}/dump.rdb --replace --port ${other}`);
        await comesToHold(other, expected);
      },
    );

    it.each(layoutsFor(1))("a source's AOF gives %s the same data as the source", async (layout) => {
      expect(await source.command('DEBUG', 'LOADAOF')).toBe('+OK\r\n');
      const omitted = { seenTimes: true };
      const said = await succeeded(`ringkv import ${dir}/appendonlydir --replace --port ${portOf(layout)}`);
      expect(said).toMatch(/\d{4} commands.* imported/);
      await comesToHold(portOf(layout), await contentsOf(source.port, omitted), omitted);
    });
  });

it.each(CLUSTERS)(
  'an import into %s goes on through another node when its own is killed',
  { timeout: TIMEOUT_MS },
  async (layout) => {
    const dir = join(folder.path, layout.replaceAll(' ', '-'));
    mkdirSync(dir);
    const source = await RedisServer.start('--dir', dir);
    onTestFinished(() => source.stop());
    const connection = await source.connect();
    await connection.pipeline([...largeData('killed'), ['FUNCTION', 'FLUSH'], ['SAVE']]);
    connection.close();
    const [first] = clusters.get(layout)!.nodes;
    for (const flush of [['FLUSHALL'], ['FUNCTION', 'FLUSH']]) await becomes(first, flush, /^\+OK/);
    await first.command('CLIENT', 'PAUSE', `${TIMEOUT_MS}`, 'WRITE');
    const importer = started(`ringkv import ${dir}/dump.rdb --port ${first.port}`);
    await becomes(first, ['INFO', 'clients'], /blocked_clients:[1-9]/);
    await first.process.stop('SIGKILL');
    expect([await importer.ended(), importer.output]).toEqual([0, expect.stringContaining('keys imported')]);
    await comesToHold(portOf(layout), await contentsOf(source.port));
  },
);
