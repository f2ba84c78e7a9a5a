// @module-tag long
// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { contentsOf, type Readable } from '../following/contents.js';
import { writeWithEveryOption } from '../following/every-option.js';
import { applied, PROMPT_SOURCE } from '../following/writers.js';
import { startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { RedisServer, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { succeeded } from '../importing/ringkv.js';

const { NEWEST_REDIS, VALKEY } = process.env;

/**
 * The last digits of a stored distance depend on the C library. Valkey counts what a group has read otherwise
 * than Redis.
 */
async function roundedContents(server: Readable, isOfValkey: boolean) {
  const contents = await contentsOf([server], { isRecent: true, fieldsExpire: true, databases: 3 });
  const rounded = (text: string) => text.replace(/\d+\.\d{6,}/g, (number) => Number(number).toPrecision(6));
  return Object.fromEntries(
    Object.entries(contents).map(([key, value]) => [
      key,
      rounded(isOfValkey ? value.replace(/"(entries-read|lag)",\w+/g, '') : value),
    ]),
  );
}

it.for([
  ['the newest Redis', NEWEST_REDIS],
  ['Valkey', VALKEY],
])(
  'every option of every write of %s arrives, by its stream and by its AOF',
  { timeout: 300_000 },
  async ([, program], { skip }) => {
    if (program === undefined) return skip();
    const folder = temporaryFolder();
    const [redis, replica, cluster] = await Promise.all([
      RedisServer.of(program, [
        ...PROMPT_SOURCE,
        '--dir',
        folder.path,
        '--appendonly',
        'yes',
        '--appendfsync',
        'no',
      ]),
      RedisServer.of(program, []),
      startAs('one node'),
    ]);
    const [node] = cluster.nodes;
    const move = Move.of(redis, node);
    onTestFinished(() =>
      Promise.all([move, redis, replica, cluster].map((one) => one.stop())).then(folder.remove),
    );
    await replica.command('REPLICAOF', '127.0.0.1', String(redis.port));
    await becomes(replica, ['INFO', 'replication'], /master_link_status:up/);
    const importer = await move.follow();
    const trials = await writeWithEveryOption(redis);
    await applied(redis, importer, 2);
    // In a few facts of streams a replica of Redis differs from its master, and either is right.
    const [source, copy] = await Promise.all(
      [redis, replica].map((one) => roundedContents(one, program === VALKEY)),
    );
    const differences = async () => {
      const ours = await roundedContents(node, program === VALKEY);
      const wrong = Object.keys({ ...source, ...ours }).filter(
        (key) => ours[key] !== source[key] && ours[key] !== copy[key],
      );
      const commandOn = (key: string) =>
        trials.find(({ argv }) => argv.includes(key.slice(2)))?.argv.join(' ');
      return wrong.slice(0, 20).map((key) => `${commandOn(key)}: ${ours[key]} instead of ${source[key]}`);
    };
    expect(await differences()).toEqual([]);
    await node.command('KV.FOLLOW', 'END');
    await succeeded(`ringkv import ${folder.path} --replace --port ${node.port}`);
    expect(await differences()).toEqual([]);
  },
);

it.runIf(VALKEY)('BYPOLYGON, and HSETEX with NX or XX, answer as in Valkey', async () => {
  const [valkey, cluster] = await Promise.all([RedisServer.of(VALKEY!, []), startAs('one node')]);
  onTestFinished(async () => void (await Promise.all([valkey.stop(), cluster.stop()])));
  const places = Array.from({ length: 400 }, (_, i) => `${(i % 20) - 5.5} ${(i / 20 - 5).toFixed(2)} ${i}`);
  const searches = `3 0 0 9 1 4 9 WITHDIST; 5 -3 -3 9 0 2 2 9 9 0 8 COUNT 9 ANY; 4 0 0 9 9 9 0 0 9 DESC WITHDIST; 2 0 0 1 1
    4 0 0 1 1 2 2; x 0 0 1 1 2 2; 3 0 0 1 x 2 2; 3 0 0 1 99 2 2; 3 0 0 9 1 4 9 FROMMEMBER 1; 3 0 0 9 1 4 9 BYRADIUS 1 m`;
  const lines = [
    `GEOADD k ${places.join(' ')}`,
    ...searches.split(/[;\n] +/).map((rest) => `GEOSEARCH k BYPOLYGON ${rest}`),
    ...['XX', 'NX', 'NX', 'XX', 'XX FNX'].flatMap((options, i) => [
      `HSETEX h ${options} FIELDS 1 f ${i}`,
      'HGET h f',
    ]),
  ];
  for (const argv of lines.map((line) => line.split(' ')))
    expect.soft(await cluster.nodes[0].command(...argv), argv.join(' ')).toBe(await valkey.command(...argv));
});
