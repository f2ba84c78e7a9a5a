import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { DIST_MAIN, RedisServer, temporaryFolder } from '../../compat-tests/harness/servers.js';
import { filledKey } from '../fill.js';
import { VALUE_BYTES } from '../measure.js';
import { say, table, whole } from '../report.js';
import { RespClient } from '../resp-client.js';
import { ringkv } from '../systems.js';

const HELP = `npm run bench -- backup [--keys 1000000] [--only WORDS]
Times ringkv backup on one idle node and on three, beside SAVE of Redis. Then 50 clients read and overwrite keys, without a backup and during
the first seconds of one. --only runs the rows with these words.
The nodes are unsharded. The clients alternate GET and SET on 10,000 keys.`;

const KEYS = 1_000_000;
const KEYS_AT_ONCE = 500;
const FILLERS = 4;
const CLIENTS = 50;
/** Clients use so many of the keys. */
const HOT_KEYS = 10_000;
const LOAD_MS = 5000;
/** After filling, RocksDB goes on merging for a moment. */
const REST_MS = 3000;
const VALUE = 'y'.repeat(VALUE_BYTES);

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: String(KEYS) },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
  },
});

if (options.help) say(HELP);
else await main(Number(options.keys));

async function main(keys: number): Promise<void> {
  const folder = temporaryFolder();
  const file = join(folder.path, 'backup.rdb');
  const ways: Record<string, () => Promise<string[]>> = {
    'Redis, `SAVE`': () => redisSaves(keys),
    'one node': () => backsUp(1, keys, file),
    'three nodes': () => backsUp(3, keys, file),
  };
  try {
    const rows: string[][] = [];
    for (const [name, run] of Object.entries(ways))
      if (name.includes(options.only!)) {
        rows.push([name, ...(await run())]);
        say(rows.at(-1)!.join('  '));
      }
    const ofClients = ['requests/s before; during', 'slowest ms before; during'];
    const figures = table([`${whole(keys)} keys`, 'seconds', ...ofClients], rows);
    say(figures);
  } finally {
    folder.remove();
  }
}

/**
 * By MSET, which three nodes take much faster than single SETs. The values are random, so nothing compresses
 * them.
 */
async function fill(port: number, keys: number): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    const client = await RespClient.open('127.0.0.1', port);
    while (next < keys) {
      const count = Math.min(KEYS_AT_ONCE, keys - next);
      const text = randomBytes(count * VALUE_BYTES).toString('base64');
      const pairs = Array.from({ length: count }, (_, i) => [
        filledKey(next++),
        text.slice(i * VALUE_BYTES, (i + 1) * VALUE_BYTES),
      ]);
      const reply = await client.command('MSET', ...pairs.flat());
      if (reply instanceof Error) throw reply;
    }
    client.close();
  };
  await Promise.all(Array.from({ length: FILLERS }, work));
}

async function redisSaves(keys: number): Promise<string[]> {
  const redis = await RedisServer.start();
  try {
    await fill(redis.port, keys);
    return [await timed(() => redis.command('SAVE')), '', ''];
  } finally {
    await redis.stop();
  }
}

async function backsUp(nodes: number, keys: number, file: string): Promise<string[]> {
  const { ports, stop } = await ringkv(nodes);
  const [port] = ports;
  const backUp = (): TestProcess =>
    new TestProcess(process.execPath, [DIST_MAIN, 'backup', file, '--port', String(port)]);
  try {
    await fill(port, keys);
    await pause(REST_MS);
    const seconds = await timed(async () => {
      const program = backUp();
      if ((await program.ended()) !== 0 || !program.output.includes(`${keys} keys backed up`))
        throw new Error(`the backup has failed: ${program.output}`);
    });
    const hot = Math.min(keys, HOT_KEYS);
    await load(port, hot, pause(LOAD_MS));
    const usual = await load(port, hot, pause(LOAD_MS));
    const program = backUp();
    const during = await load(port, hot, Promise.race([pause(2 * LOAD_MS), program.ended()]));
    if (/ringkv: /.test(program.output)) throw new Error(`the backup under load says: ${program.output}`);
    await program.stop('SIGTERM');
    const both = (figure: keyof typeof usual): string => `${whole(usual[figure])}; ${whole(during[figure])}`;
    return [seconds, both('rate'), both('longestMs')];
  } finally {
    await stop();
  }
}

/** Seconds. */
async function timed(work: () => Promise<unknown>): Promise<string> {
  const startedAt = performance.now();
  await work();
  return ((performance.now() - startedAt) / 1000).toFixed(1);
}

/** As many GETs as SETs, until `over`. */
async function load(
  port: number,
  keys: number,
  over: Promise<unknown>,
): Promise<{ rate: number; longestMs: number }> {
  const clients = await Promise.all(
    Array.from({ length: CLIENTS }, () => RespClient.open('127.0.0.1', port)),
  );
  const startedAt = performance.now();
  let [requests, longestMs, isOver] = [0, 0, false];
  const work = async (client: RespClient): Promise<void> => {
    for (let i = 0; !isOver; i++, requests++) {
      const key = filledKey(Math.floor(Math.random() * keys));
      const sentAt = performance.now();
      const reply = await (i % 2 === 0 ? client.command('GET', key) : client.command('SET', key, VALUE));
      if (reply instanceof Error) throw reply;
      longestMs = Math.max(longestMs, performance.now() - sentAt);
    }
    client.close();
  };
  const ending = over.then(() => {
    isOver = true;
  });
  await Promise.all([ending, ...clients.map(work)]);
  return { rate: (1000 * requests) / (performance.now() - startedAt), longestMs };
}
