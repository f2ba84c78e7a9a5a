// @module-tag long
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { LAYOUTS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import type { RingCluster } from '../harness/servers.js';

/** With `max-command-memory 2mb` a script or transaction can write one of these, and not two. */
const HUGE = 'x'.repeat(1_200_000);
const [JOBS, DONE, COUNT] = ['{q}jobs', '{q}done', '{q}count'];
const TOO_LARGE =
  /^-ERR this needs at least \d+ bytes .*'\{q\}done', and max-command-memory is 2097152: .*; nothing was applied\r\n$/;
const TAKE = [
  ['LPOP', JOBS],
  ['DECR', COUNT],
];
const PUSH = ['RPUSH', DONE, HUGE];
const FILE = [...PUSH, HUGE];
const TAKE_IN_LUA = `redis.call('lpop', KEYS[1]) redis.call('decr', KEYS[3]) redis.call('publish', 'news', 'taken')`;

const script = (rest: string, ...args: string[]) => [
  'EVAL',
  `${TAKE_IN_LUA} ${rest}`,
  '3',
  JOBS,
  DONE,
  COUNT,
  ...args,
];
const FILING = script(`return redis.call('rpush', KEYS[2], ARGV[1], ARGV[1])`, HUGE);
const multi = (...commands: string[][]) => [['MULTI'], ...commands, ['EXEC']];
const counting = (times: number) => Array.from({ length: times }, () => ['DECR', COUNT]);

describe.each(LAYOUTS)('a refusal that Redis would not make, on %s', (layout) => {
  let ring: RingCluster;
  let clients: RespConnection[];
  let subscriber: RespConnection;
  beforeAll(async () => {
    ring = await startAs(layout, { 'max-command-memory': '2mb' });
    clients = await Promise.all(ring.nodes.map((node) => node.connect()));
    subscriber = await ring.nodes[0].connect();
    await subscriber.command('SUBSCRIBE', 'news');
  });
  afterAll(() => ring.stop());
  beforeEach(async () => {
    await clients[0].pipeline([['DEL', JOBS, DONE], ['RPUSH', JOBS, 'job'], PUSH, ['SET', COUNT, '1']]);
  });

  /** Through each node: the coordinator, and those that forward. */
  async function expectNothingLeft(commands: string[][], error: RegExp, through = clients): Promise<void> {
    for (const client of through) {
      expect((await client.pipeline(commands)).at(-1)).toMatch(error);
      const state = await client.pipeline([
        ['LLEN', JOBS],
        ['LLEN', DONE],
        ['GET', COUNT],
      ]);
      expect(await client.command('EXISTS', 'far', 'away')).toBe(':0\r\n');
      expect(state).toEqual([':1\r\n', ':1\r\n', '$1\r\n1\r\n']);
      await client.command('PUBLISH', 'news', 'the end');
      expect(await subscriber.next()).toContain('the end');
    }
  }

  it.each<[string, string[][]]>([
    ['a script', [FILING]],
    [
      'a script that catches it',
      [script(`pcall(redis.call, 'rpush', KEYS[2], ARGV[1], ARGV[1]) return 1`, HUGE)],
    ],
    ['a script that ignores it', [script(`redis.pcall('rpush', KEYS[2], ARGV[1], ARGV[1]) return 1`, HUGE)]],
    ['a transaction', multi(...TAKE, FILE)],
    ['a transaction that goes on behind it', multi(FILE, ...TAKE)],
    ['a transaction that publishes', multi(['PUBLISH', 'news', 'taken'], ...TAKE, FILE)],
    ['a transaction that watches', [['WATCH', JOBS], ...multi(...TAKE, FILE)]],
    ['a transaction around a script', multi(['DECR', COUNT], FILING, ['DECR', COUNT])],
    [
      'a transaction over several slots',
      multi(['SET', 'far', '1'], ['PUBLISH', 'news', 'taken'], ['RPUSH', 'away', 'x'], FILE),
    ],
    ['a long transaction', multi(...TAKE, ...counting(2000), FILE)],
    [
      'a long transaction whose pieces are too much together',
      multi(['DEL', DONE], PUSH, ...counting(2000), PUSH),
    ],
  ])('for size applies nothing of %s, and names the key', (_, commands) =>
    expectNothingLeft(commands, TOO_LARGE),
  );

  it('leaves nothing of a long script', () => {
    const slowly = 'local begun = os.clock() while os.clock() < begun + 0.6 do end';
    const long = script(`${slowly} redis.pcall('rpush', KEYS[2], ARGV[1], ARGV[1]) return 1`, HUGE);
    return expectNothingLeft([long], TOO_LARGE, clients.slice(-1));
  });

  it('leaves nothing of a function', async () => {
    const body = `function(KEYS, ARGV) ${TAKE_IN_LUA} return redis.call('rpush', KEYS[2], ARGV[1], ARGV[1]) end`;
    await clients[0].command('FUNCTION', 'LOAD', `#!lua name=jobs\nredis.register_function('file', ${body})`);
    await expectNothingLeft([['FCALL', 'file', '3', JOBS, DONE, COUNT, HUGE]], TOO_LARGE);
  });

  it.each<[string, string[][], RegExp]>([
    [
      'a swap of databases',
      [script(`redis.call('swapdb', 0, 1)`)],
      /SWAPDB is not allowed from script; nothing was applied/,
    ],
    [
      'a count',
      multi(['SADD', '{q}set', 'a'], ...TAKE, ['SRANDMEMBER', '{q}set', '-2000000']),
      /^-ERR value is out of/,
    ],
    ['a MIGRATE', multi(...TAKE, ['MIGRATE', '127.0.0.1', '1', DONE, '0', '10']), /^-ERR MIGRATE is not/],
  ])('of %s leaves nothing either', (_, commands, error) =>
    expectNothingLeft(commands, error, clients.slice(-1)),
  );

  it("differs from Redis's own errors, which keep the earlier writes", async () => {
    const [client] = clients;
    expect(await client.command(...script(`redis.call('incr', KEYS[2])`))).toMatch(/^-WRONGTYPE/);
    expect(await subscriber.next()).toContain('taken');
    const replies = await client.pipeline(multi(['DECR', COUNT], ['SADD', DONE, 'a'], ['PING']));
    expect(replies.at(-1)).toMatch(/^\*3\r\n:-1\r\n-WRONGTYPE[^\n]*\n\+PONG/);
  });

  it('does not happen if the trial run and the real run each fit', async () => {
    const [client] = clients;
    for (const between of [[], [['PING']], counting(2000)]) {
      const replies = await client.pipeline(multi(['DEL', DONE], ...between, PUSH));
      expect(replies.at(-1)).toMatch(/\r\n:1\r\n$/);
    }
  });

  it('is detected across slots by a trial run that leaves no trace', async () => {
    for (const client of clients) {
      const counted = ['EVAL', "return redis.call('hincrby', KEYS[1], 'f', 1)", '1', 'counted'];
      const replies = await client.pipeline(
        multi(['DEL', 'counted', 'pushed', DONE], PUSH, counted, ['RPUSH', 'pushed', 'x']),
      );
      expect(replies.at(-1)).toMatch(/^\*4\r\n:\d\r\n:1\r\n:1\r\n:1\r\n$/);
      const again = await client.pipeline(multi(counted, ['RPUSH', 'pushed', 'x']));
      expect(again.at(-1)).toBe('*2\r\n:2\r\n:2\r\n');
    }
  });

  it('is detected by a trial run that publishes nothing', async () => {
    const [client] = clients;
    const listener = await ring.nodes[0].connect();
    await client.command('CONFIG', 'SET', 'notify-keyspace-events', 'Em');
    await listener.command('SUBSCRIBE', '__keyevent@0__:keymiss');
    await client.pipeline([...multi(['LLEN', '{q}none'], ['PING'], ['LPOP', JOBS]), ['GET', 'last']]);
    expect(await listener.next()).toContain('{q}none');
    expect(await listener.next()).toContain('last');
    await client.command('CONFIG', 'SET', 'notify-keyspace-events', '');
    listener.close();
  });

  if (layout === 'one node')
    it("of Lua's memory leaves nothing of a script that it ends", () =>
      expectNothingLeft(
        [script(`local s = ARGV[1] while true do s = s .. s .. s .. s end`, HUGE)],
        /not enough memory; nothing was applied/,
      ));

  if (layout === 'one node')
    it.each([
      ['', [] as string[][]],
      [' with a script', [['EVAL', "return redis.call('set', 'after', 'kept')", '0']]],
      [' that is long', counting(2000)],
    ])('respects the position of a flush in a transaction%s', async (_, more) => {
      const [client] = clients;
      await expectNothingLeft(multi(['FLUSHALL'], PUSH, ...more, PUSH), TOO_LARGE);
      const replies = await client.pipeline(multi(['SET', 'before', '1'], ['FLUSHDB'], ...more, PUSH));
      expect(replies.at(-1)).toMatch(/\r\n:1\r\n$/);
      expect(
        await client.pipeline([
          ['EXISTS', 'before'],
          ['LLEN', DONE],
        ]),
      ).toEqual([':0\r\n', ':1\r\n']);
    });
  if (refusesCrossSlot(layout))
    it('of a key in another slot leaves nothing of a script, unless the script handles it', async () => {
      await expectNothingLeft(
        [script(`redis.call('set', 'elsewhere', 1)`)],
        /non local key.*; nothing was applied/,
      );
      expect(await clients[0].command(...script(`redis.pcall('set', 'elsewhere', 1) return 7`))).toBe(
        ':7\r\n',
      );
      expect(await subscriber.next()).toContain('taken');
    });
});
