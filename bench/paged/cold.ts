// One large collection of each type: filled, read cold, changed, trimmed and deleted.
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { until } from '../../compat-tests/harness/waiting.js';
import { pageOrder } from '../../storage/values/index.js';
import { whole } from '../report.js';
import {
  besideGets,
  type Command,
  fill,
  inBatches,
  LENGTH,
  nameOf,
  TYPES,
  type Type,
  timeOf,
  valueFor,
} from './collections.js';
import { inMs, type Part, type Trial } from './part.js';

/** A command without its key. */
type Probe = readonly [type: Type, name: string, ...args: string[]];
type Way = 'plain' | 'script' | 'failover';

const WAYS: Record<Way, string> = { plain: '', script: ' in a script', failover: ' after a failover' };
const SCRIPT = 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))';
/** Enough to be stored in pages. */
const SMALL = 5000;
/** Each costs two or three pages. A thousand on cold nodes that share their cores take so long that the nodes lose each other. */
const SCATTERED_AT_ONCE = 100;

/** All lie in one slot, so that a small one tells when the large one is served. */
function keyOf(type: Type, kind: 'large' | 'small' = 'large'): string {
  return `{paged}:${kind}:${type}`;
}

/** Each round follows a restart, and touches a collection once. */
function rounds(size: number): Probe[][] {
  const middle = size >> 1;
  return [
    [
      ['hash', 'HGET', nameOf(middle)],
      ['list', 'LPOP'],
      ['stream', 'XADD', '*', 'name', 'new'],
      ['zset', 'ZRANK', nameOf(middle)],
      ['set', 'TYPE'],
    ],
    [
      ['hash', 'HLEN'],
      ['stream', 'XRANGE', `${middle}-0`, '+', 'COUNT', '10'],
      ['zset', 'ZRANGE', String(middle), String(middle + 9)],
      ['set', 'EXPIRE', '1000000'],
    ],
  ];
}

export const cold: Part = {
  async run(trial) {
    const { store, port, size, cell } = trial;
    for (const type of TYPES) {
      await fill(port, type, keyOf(type, 'small'), SMALL);
      await cell(`fill a ${type} of ${whole(size)}`, async () => {
        const figure = await besideGets(port, () => fill(port, type, keyOf(type), size));
        await timeOf(port, [LENGTH[type], keyOf(type)], `:${size}\r\n`);
        return figure;
      });
    }
    const ways: Way[] = store.ports.length > 1 ? ['plain', 'script', 'failover'] : ['plain', 'script'];
    for (const way of ways) for (const probes of rounds(size)) await firstCommands(trial, way, probes);
    await store.restart();
    await trim(trial);
    const deleted: Record<Way, Type> = { plain: 'hash', script: 'zset', failover: 'set' };
    for (const way of ways) await firstCommands(trial, way, [[deleted[way], 'DEL']]);
    await store.restart();
    await timeOf(port, ['DEL', ...TYPES.map((type) => keyOf(type))]);
    await timeOf(port, ['EXISTS', ...TYPES.map((type) => keyOf(type))], ':0\r\n');
  },
};

async function firstCommands({ store, cell }: Trial, way: Way, probes: readonly Probe[]): Promise<void> {
  await store.restart();
  if (way === 'failover') await store.processes()[0].stop('SIGKILL');
  const port = store.ports[way === 'failover' ? 1 : 0];
  for (const [type, name, ...args] of probes) {
    const on = (key: string): Command =>
      way === 'script' ? ['EVAL', SCRIPT, '1', key, name, ...args] : [name, key, ...args];
    await cell(`cold \`${name}\`${WAYS[way]}`, async () => {
      // The collection is cold, not the code.
      await until(async () => !(await RespConnection.once(port, on(keyOf(type, 'small')))).startsWith('-'));
      return inMs(await timeOf(port, on(keyOf(type))));
    });
  }
}

async function trim({ port, size, cell }: Trial): Promise<void> {
  const tenth = Math.floor(size / 10);
  const order = pageOrder(tenth, (i) => nameOf(i * 10));
  const spread = (some: readonly number[]): string[] => some.map((i) => nameOf(order[i] * 10));
  const trims: Record<Type, (key: string) => Promise<unknown>> = {
    hash: (key) => inBatches(port, tenth, (some) => [['HDEL', key, ...spread(some)]]),
    list: (key) => inBatches(port, tenth, ({ length }) => [['LTRIM', key, String(length), '-1']]),
    set: (key) => inBatches(port, tenth, (some) => [['SREM', key, ...spread(some)]]),
    zset: (key) =>
      inBatches(port, tenth, ({ length }) => [['ZREMRANGEBYRANK', key, '0', String(length - 1)]]),
    stream: (key) =>
      inBatches(port, tenth, (some) => [['XTRIM', key, 'MAXLEN', String(size - some.at(-1)! - 1)]]),
  };
  await cell(`change ${whole(size / 200)} random fields of the hash`, () =>
    besideGets(port, () =>
      inBatches(
        port,
        size / 200,
        (some) => [['HSET', keyOf('hash'), ...some.flatMap((i) => [nameOf(i * 200), valueFor(i)])]],
        SCATTERED_AT_ONCE,
      ),
    ),
  );
  for (const type of TYPES)
    await cell(`take a tenth out of the ${type}`, async () => {
      const before = Number((await RespConnection.once(port, [LENGTH[type], keyOf(type)])).slice(1));
      const figure = await besideGets(port, () => trims[type](keyOf(type)));
      await timeOf(port, [LENGTH[type], keyOf(type)], `:${(type === 'stream' ? size : before) - tenth}\r\n`);
      return figure;
    });
}
