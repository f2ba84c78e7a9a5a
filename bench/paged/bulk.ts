// Work on much data at once: whole collections, a long string, the count of keys at a start, a move from Redis.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { DIST_MAIN, RedisServer, temporaryFolder } from '../../compat-tests/harness/servers.js';
import { whole } from '../report.js';
import { UNCAPPED_NODE } from './cap.js';
import { besideGets, elapsed, fill, inBatches, nameOf, scoreOf, timeOf, valueFor } from './collections.js';
import { inMs, type Part } from './part.js';

const WHOLE_COMMANDS = [
  'HGETALL {a}hash',
  'XRANGE {a}stream - +',
  'SUNIONSTORE {a}union {a}set',
  'DUMP {a}hash',
  'RENAME {a}hash {a}renamed',
];
const STRING_BYTES_PER_ELEMENT = 10;

export const beside: Part = {
  async run({ store, port, size, cell }) {
    const elements = Math.ceil(size / 10);
    for (const type of ['hash', 'stream', 'set'] as const) await fill(port, type, `{a}${type}`, elements);
    await store.restart();
    for (const command of WHOLE_COMMANDS)
      await cell(`\`${command.split(' ')[0]}\` of ${whole(elements)}`, () =>
        // Another process takes the reply, so that this one can time its GETs.
        besideGets(port, () => run('sh', ['-c', `exec redis-cli -e -p ${port} ${command} > /dev/null`])),
      );
  },
};

export const string: Part = {
  async run({ store, port, size, cell }) {
    const value = randomBytes(size * STRING_BYTES_PER_ELEMENT).toString('latin1');
    const name = `${whole(value.length / 1e6)} MB`;
    await cell(`\`SET\` of ${name}`, async () => inMs(await timeOf(port, ['SET', 'long', value])));
    // Once it is in a table.
    await store.restart();
    const reply = `$${value.length}\r\n${value}\r\n`;
    await cell(`cold \`GET\` of ${name}`, async () => inMs(await timeOf(port, ['GET', 'long'], reply)));
  },
};

export const start: Part = {
  needs: 'RingKV',
  async run({ store, port, size, cell }) {
    await inBatches(port, size, (some) =>
      some.map((i) => ['SET', nameOf(i), valueFor(i), ...(i % 2 === 0 ? ['EX', '1000000'] : [])]),
    );
    await store.restart();
    const keys = `of ${whole(size)} keys after a start`;
    await cell(`\`DBSIZE\` ${keys}`, async () => inMs(await timeOf(port, ['DBSIZE'], `:${size}\r\n`)));
    await store.restart();
    await cell(`\`INFO keyspace\` ${keys}`, async () => inMs(await timeOf(port, ['INFO', 'keyspace'])));
  },
};

export const move: Part = {
  needs: 'RingKV',
  async run({ store, port, size, cell }) {
    const members = Math.ceil(size / 2);
    const rank = ['ZRANK', 'board', nameOf(members >> 1)];
    const folder = temporaryFolder();
    const redis = await RedisServer.start('--dir', folder.path);
    try {
      await inBatches(redis.port, members, (some) => [
        ['ZADD', 'board', ...some.flatMap((i) => [scoreOf(i), nameOf(i)])],
      ]);
      const expected = await redis.command(...rank);
      await redis.command('SAVE');
      await redis.stop();
      const flags = [DIST_MAIN, 'import', join(folder.path, 'dump.rdb'), '--port', String(port)];
      await cell(`\`ringkv import\` of a zset of ${whole(members)}`, async () => {
        const ms = await elapsed(() => run(UNCAPPED_NODE, flags));
        await timeOf(port, ['ZCARD', 'board'], `:${members}\r\n`);
        return `${(ms / 1000).toFixed(1)} s`;
      });
      await cell('then `ZRANK`', async () => inMs(await timeOf(store.ports.at(-1)!, rank, expected)));
    } finally {
      await redis.stop();
      folder.remove();
    }
  },
};

async function run(program: string, args: readonly string[]): Promise<void> {
  const process = new TestProcess(program, args);
  if ((await process.ended()) !== 0) throw new Error(process.output.slice(-1000));
}
