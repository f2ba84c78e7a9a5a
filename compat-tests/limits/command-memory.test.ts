import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

/** Copies of so many elements take more than `max-command-memory 1mb`, and their replies go in steps. */
const SIZE = 12_000;
const PIECE = 500;
const FILL = `for i = tonumber(ARGV[1]), ARGV[1] + ${PIECE - 1} do
  local name = string.format('element %040d', i)
  redis.call('xadd', KEYS[1], (i + 1) .. '-1', 'f', name)
end`;
const nameOf = (i: number): string => `element ${String(i).padStart(40, '0')}`;
const words = (line: string): string[] =>
  line.split(' ').map((word) => (word[0] === '#' ? nameOf(Number(word.slice(1))) : word));
const sorted = (reply: string): string => reply.split('\r\n').sort().join();

describe('collections that no command can copy', { tags: ['redis'] }, () => {
  let ring: RingCluster;
  let redis: RedisServer;
  let ours: RespConnection;
  let theirs: RespConnection;
  beforeAll(async () => {
    const settings = { 'max-command-memory': '1mb', 'cache-size': '4mb' };
    [ring, redis] = await Promise.all([RingCluster.start(1, settings), RedisServer.start()]);
    [ours, theirs] = await Promise.all([ring.nodes[0].connect(), redis.connect()]);
    await ours.command('CONFIG', 'SET', 'max-command-memory', '64mb');
    const commands = [words('SADD few #5 #11000 other'), words('ZADD zfew 1 #5 2 #11000 3 other')];
    for (let at = 0; at < SIZE; at += PIECE) {
      const names = Array.from({ length: PIECE }, (_, i) => nameOf(at + i));
      commands.push(
        ['RPUSH', 'list', ...names],
        ['SADD', 'set', ...names],
        ['HSET', 'hash', ...names.flatMap((name, i) => [name, `v${i}`])],
        ['ZADD', 'zset', ...names.flatMap((name, i) => [String(at + i), name])],
        ['EVAL', FILL, '1', 'stream', String(at)],
      );
    }
    expect(await ours.pipeline(commands)).toEqual(await theirs.pipeline(commands));
    await ours.command('CONFIG', 'SET', 'max-command-memory', '1mb');
  });
  afterAll(() => Promise.all([ring.stop(), redis.stop()]));

  async function expectAlike(lines: readonly string[], shown = (reply: string) => reply): Promise<void> {
    const commands = lines.map(words);
    const [found, expected] = await Promise.all([ours.pipeline(commands), theirs.pipeline(commands)]);
    for (const [i, line] of lines.entries())
      expect(shown(found[i]) === shown(expected[i]), `${line}: ${found[i].slice(0, 200)}`).toBe(true);
  }

  it('are read whole, in the order of a pipeline', async () => {
    await expectAlike([
      'LRANGE list 0 -1',
      'LLEN list',
      'ZRANGE zset 0 -1 REV WITHSCORES',
      'PING',
      'XRANGE stream - +',
    ]);
    await expectAlike(['HGETALL hash', 'SMEMBERS set'], sorted);
  });

  it('have the pages of pipelined reads loaded together, in the order of the pipeline', async () => {
    // A restart empties the cache.
    await ring.nodes[0].process.stop('SIGTERM');
    await ring.nodes[0].start();
    await ring.nodes[0].serves();
    ours = await ring.nodes[0].connect();
    await expectAlike(['ZCARD zset']);
    const before = await Promise.all(['page_reads', 'pages_read'].map((name) => ours.figure(name, 'memory')));
    const reads = Array.from({ length: 100 }, (_, i) => `ZSCORE zset #${i * 100}`);
    await expectAlike([...reads, 'ZADD zset 0.5 #0', 'ZSCORE zset #0', 'ZADD zset 0 #0']);
    const after = await Promise.all(['page_reads', 'pages_read'].map((name) => ours.figure(name, 'memory')));
    expect(after[0] - before[0]).toBeLessThan((after[1] - before[1]) / 3);
  });

  it('are read as they were, whatever the pipeline does next', () =>
    expectAlike(['LRANGE list 0 -1', 'LSET list 11999 changed', 'LINDEX list -1']));

  it('give dumps that Redis takes', async () => {
    const dump = await ours.command('DUMP', 'list');
    expect(await theirs.command('RESTORE', 'copy', '0', dump.slice(dump.indexOf('\n') + 1, -2))).toBe(
      '+OK\r\n',
    );
    expect(
      (await theirs.command('LRANGE', 'copy', '0', '-1')) ===
        (await ours.command('LRANGE', 'list', '0', '-1')),
    ).toBe(true);
  });

  it('serve commands whose results are small', () =>
    expectAlike(
      [
        ...[
          'LPOS list #11000',
          'LPOS list #3 RANK -1 COUNT 0',
          'LINSERT list AFTER #11000 new',
          'LREM list -1 new',
        ],
        ...[
          'SINTER set few',
          'SINTERCARD 2 set set',
          'SDIFF few set',
          'SDIFF set set',
          'OBJECT ENCODING hash',
        ],
        ...['ZINTER 2 zset zfew WITHSCORES', 'ZINTERCARD 2 zset set', 'ZDIFF 2 zfew zset'],
      ],
      sorted,
    ));

  it.each([
    `EVAL return(redis.call('COPY',KEYS[1],KEYS[2])) 2 hash other`,
    `EVAL return(redis.call('SUNIONSTORE',unpack(KEYS))) 3 other set few`,
    'ZUNION 1 zset',
    'SORT list ALPHA',
    'LPOP list 12000',
    'KV.SIBLINGS set',
  ])('are refused to %s, which changes nothing', async (line) => {
    expect(await ours.command(...words(line))).toMatch(
      /^-ERR this needs at least \d+ bytes .* of '\w+', and max-command-memory is 1048576: .*; nothing was applied/,
    );
    await expectAlike(['EXISTS other', 'HLEN hash', 'LLEN list']);
  });

  it('can be read by a script in parts, and not at once', async () => {
    const inParts = `for i = 0, 11 do redis.call('lrange', KEYS[1], i * 1000, i * 1000 + 999) end return 1`;
    expect(await ours.command('EVAL', inParts, '1', 'list')).toBe(':1\r\n');
    const atOnce = `redis.call('set', 'other', 1) redis.pcall('lrange', KEYS[1], 0, -1)`;
    expect(await ours.command('EVAL', atOnce, '1', 'list')).toMatch(/'list'.*nothing was applied/);
    await expectAlike(['EXISTS other']);
  });

  it('count in each database that a transaction copies them to', async () => {
    const names = Array.from({ length: 2500 }, (_, i) => nameOf(i));
    expect(await ours.command('SADD', 'half', ...names)).toBe(':2500\r\n');
    expect(await ours.command('COPY', 'half', 'half', 'DB', '1')).toBe(':1\r\n');
    const copies = [2, 3, 4, 5].map((db) => words(`COPY half half DB ${db}`));
    const replies = await ours.pipeline([['MULTI'], ...copies, ['EXEC']]);
    expect(replies.at(-1)).toMatch(/'half', and max-command-memory/);
  });

  it('are not copied for the sake of fields that expire together', async () => {
    const half = Array.from({ length: SIZE / 2 }, (_, i) => nameOf(2 * i));
    const replies = await ours.pipeline([
      words('CONFIG SET max-command-memory 64mb'),
      ['HPEXPIRE', 'hash', '1', 'FIELDS', String(half.length), ...half],
      words('CONFIG SET max-command-memory 1mb'),
      ...Array.from({ length: 20 }, () => words('HLEN hash')),
    ]);
    expect(replies.slice(3).join()).not.toContain('-');
    await expect.poll(() => ours.command('HLEN', 'hash')).toBe(`:${SIZE / 2}\r\n`);
  });

  it('are trimmed to a few elements', async () => {
    await expectAlike([
      ...['LTRIM list 5000 5300', 'RPUSH list last', 'LRANGE list 0 -1'],
      ...['ZREMRANGEBYRANK zset 100 -100', 'ZRANGE zset 0 -1 WITHSCORES'],
      ...[
        'XTRIM stream MAXLEN 2000',
        'XADD stream MAXLEN 5 99999-1 f v',
        'XRANGE stream - +',
        'XADD stream 5-5 f v',
      ],
    ]);
    await ours.command('CONFIG', 'SET', 'max-command-memory', '1536kb');
    const popped = await ours.command('SPOP', 'set', String(SIZE - 10));
    const names = `${popped}${await ours.command('SMEMBERS', 'set')}`.match(/element \d+/g)!;
    expect([names.length, new Set(names).size]).toEqual([SIZE, SIZE]);
  });
});
