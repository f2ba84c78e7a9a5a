// @module-tag redis
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { compare, report, type Servers } from './compare.js';
import { Random } from './random.js';

/** `ACROSS_SEQUENCES` plays more. */
const SEQUENCES = Number(process.env['ACROSS_SEQUENCES'] ?? 8);

const SET_FIRST = "return redis.call('set', ARGV[1], ARGV[2])";
const COUNT_UP = "return redis.call('incr', KEYS[1])";
const GET_ALL = "return redis.call('mget', unpack(ARGV))";
const CARDS = "return {redis.call('scard', KEYS[1]), redis.pcall('scard', KEYS[2])}";
const FOLLOW = "return redis.pcall('get', redis.call('get', KEYS[1]) or 'none')";

/** Returns a command whose keys are in any slots. */
function commandOf(random: Random): string[] {
  const key = (type: string): string => (random.chance(3) ? 'w0' : type) + random.int(5);
  const keys = (type: string): string[] => random.list(2, 3, () => key(type));
  const counted = (type: string): string[] => ((some) => [String(some.length), ...some])(keys(type));
  const digit = (): string => String(random.int(6));
  return random.pick([
    () => ['SADD', key('s'), digit(), digit(), digit()],
    () => ['SREM', key('s'), digit()],
    () => ['SPOP', key('s'), '10'],
    () => ['ZADD', key('z'), digit(), digit(), digit(), digit()],
    () => ['PFADD', key('h'), digit(), digit()],
    () => ['XADD', key('x'), `${digit()}-1`, 'f', digit()],
    () => ['SET', key('w'), random.pick([digit(), key('w')])],
    () => ['DEL', ...keys(random.pick(['s', 'z', 'w']))],
    () => ['MSETNX', key('w'), digit(), key('w'), digit()],
    () => ['ZMPOP', ...counted('z'), 'MIN'],
    () => [random.pick(['SUNION', 'SINTER', 'SDIFF']), ...keys('s')],
    () => ['SINTERCARD', ...counted('s')],
    () => [random.pick(['ZUNION', 'ZINTER', 'ZDIFF']), ...counted('z'), 'WITHSCORES'],
    () => ['ZUNION', ...counted('z'), 'WEIGHTS'],
    () => ['PFCOUNT', ...keys('h')],
    () => ['LCS', key('w'), key('w')],
    () => ['XREAD', 'STREAMS', key('x'), key('x'), digit(), '0'],
    () => [random.pick(['SORT', 'SORT_RO']), key('s'), 'GET', 'w*', 'GET', '#'],
    () => ['EVAL', SET_FIRST, '0', key('w'), digit()],
    () => ['EVAL', 'return 7', '0'],
    () => ['EVAL', COUNT_UP, '1', key('w')],
    () => ['EVAL_RO', GET_ALL, '0', ...keys('w')],
    () => ['EVAL_RO', CARDS, '2', key('s'), key('s')],
    () => ['EVAL_RO', FOLLOW, '1', key('w')],
    () => [random.chance(20) ? 'FLUSHDB' : 'DBSIZE'],
    () => ['KEYS', random.pick(['*', 's*', '?1'])],
    () => ['SCAN', '0', 'COUNT', '1000', 'MATCH', random.pick(['*', 'z*'])],
    () => ['SELECT', String(random.int(8) === 0 ? 1 : 0)],
  ])();
}

function transactionsOf(seed: number): string[][] {
  const random = new Random(seed);
  const transaction = (): string[][] => [
    ...(random.chance(20) ? [['WATCH', 'w1', 's1']] : []),
    ['MULTI'],
    ...random.list(2, 12, () => commandOf(random)),
    ['EXEC'],
  ];
  return random.list(10, 10, transaction).flat();
}

let redis: RedisServer;
let ring: RingCluster;

beforeAll(async () => {
  [redis, ring] = await Promise.all([RedisServer.start(), startAs('three sharded nodes')]);
});

afterAll(() => Promise.all([redis.stop(), ring.stop()]));

async function differences(seed: number, commands: string[][]): Promise<string> {
  const servers: Servers = {
    redis: () => redis.connect(),
    ringkv: () => ring.nodes[seed % ring.nodes.length].connect(),
    resp: seed % 2 === 0 ? 2 : 3,
    refusesCrossSlot: false,
  };
  return (await compare(commands, servers)).kind === 'same'
    ? ''
    : report({ seed, commands, keys: [] }, servers);
}

it.each(Array.from({ length: SEQUENCES }, (_, i) => i + 1))(
  'seed %i: transactions across shards answer as in redis-server',
  async (seed) => expect(await differences(seed, transactionsOf(seed))).toBe(''),
);

it('so do reads that combine large values, and RANDOMKEY between writes', async () => {
  const members = (from: number): string[] => Array.from({ length: 5000 }, (_, i) => `member ${from + i}`);
  const commands = [
    ...[
      ['MULTI'],
      ['RANDOMKEY'],
      ['SET', 'a', '1'],
      ['RANDOMKEY'],
      ['DEL', 'a', 'b'],
      ['RANDOMKEY'],
      ['EXEC'],
    ],
    ...[
      ['SADD', 'a', ...members(0)],
      ['SADD', 'b', ...members(4990)],
    ],
    ...[
      ['MULTI'],
      ['SREM', 'a', 'member 4995'],
      ['SINTER', 'a', 'b'],
      ['DEL', 'b'],
      ['SINTER', 'a', 'b'],
      ['EXEC'],
    ],
  ];
  expect(await differences(1, commands)).toBe('');
});
