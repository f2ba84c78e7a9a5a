// @module-tag redis
// Strings that are stored in chunks of their real size, and large collections that are renamed.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RedisServer, RingCluster } from '../harness/servers.js';

const LENGTH = 5 << 20;
const LONG = Array.from({ length: LENGTH / 8 }, (_, i) => i.toString(36).padStart(8, '.')).join('');
const MEMBERS = Array.from({ length: 5000 }, (_, i) => [String(i), `member ${i}`]).flat();

function testsOn(count: number, sharding: string): void {
  let ring: RingCluster;
  let redis: RedisServer;
  let turn = 0;
  beforeAll(async () => {
    [ring, redis] = await Promise.all([RingCluster.start(count, { sharding }), RedisServer.start()]);
  });
  afterAll(() => Promise.all([ring.stop(), redis.stop()]));

  /** Each call sends one pipeline, to the next node. */
  async function alike(...lines: (string | string[])[]): Promise<void> {
    const commands = lines.map((line) => (typeof line === 'string' ? line.split(' ') : line));
    const connections = await Promise.all([ring.nodes[turn++ % count].connect(), redis.connect()]);
    const [found, expected] = await Promise.all(connections.map((one) => one.pipeline(commands)));
    for (const one of connections) one.close();
    const short = (replies: string[]) => replies.map((reply) => reply.slice(0, 200));
    expect(short(found)).toEqual(short(expected));
    expect(found.join() === expected.join()).toBe(true);
  }

  it('a short string that padding has put into chunks answers as in Redis', async () => {
    await alike('SET {k}p head PXAT 4000000000000', 'SETRANGE {k}p 70000 x', 'SETBIT {k}q 900000 1');
    await alike('GET {k}p', 'PEXPIRETIME {k}p', 'APPEND {k}p y', 'BITOP OR {k}r {k}p {k}q', 'BITCOUNT {k}r');
    await alike('MGET {k}p {k}q', 'BITPOS {k}q 1', 'RENAME {k}q {k}r', 'GETDEL {k}r', 'GETSET {k}p z');
  });

  it.each([30_000, 700_000])(
    'BITOP over its own earlier result of %i bytes answers as in Redis',
    async (bytes) => {
      const again = (operation: string): string[] => [`BITOP ${operation} {k}all {k}a {k}b`, 'GET {k}all'];
      await alike(['SET', '{k}a', LONG.slice(0, bytes)], 'DEL {k}b', 'SETBIT {k}b 9 1', ...again('OR'));
      await alike('SETBIT {k}b 99999 1', ...again('OR'), 'WATCH {k}all', ...again('OR'), 'MULTI', 'EXEC');
      await alike(`SETBIT {k}b ${8 * bytes + 70_000} 0`, ...again('OR'), ...again('AND'), ...again('AND'));
      await alike('PEXPIRE {k}all 900000', ...again('AND'), 'PTTL {k}all', 'DEL {k}b', ...again('AND'));
      await alike('MULTI', ...again('XOR'), 'SETBIT {k}a 7 1', ...again('XOR'), 'EXEC');
      await alike('DEL {k}all', 'SADD {k}all a', ...again('OR'), 'BITOP OR {k}all {k}all {k}a', 'GET {k}all');
    },
  );

  it('long strings and renamed collections answer as in Redis, also after all nodes are killed', async () => {
    await alike(['SET', '{k}s', LONG, 'PXAT', '4000000000000'], 'STRLEN {k}s', 'PEXPIRETIME {k}s');
    await alike(
      ['SET', '{k}s', LONG, 'NX'],
      ['SET', '{k}s', LONG, 'EX', 'never'],
      ['SET', '{k}s', `${LONG}!`, 'KEEPTTL'],
    );
    await alike('SETBIT {k}s 33554431 1', 'APPEND {k}s end', `SETRANGE {k}s 4090 ${'x'.repeat(9000)}`);
    await alike('BITFIELD {k}s SET u32 32760 7 INCRBY i64 8388600 -9 GET u16 32770', 'PEXPIRETIME {k}s');
    await alike(
      'SETBIT {k}sparse 400000000 1',
      'PERSIST {k}s',
      'OBJECT ENCODING {k}s',
      'INCR {k}s',
      'PFCOUNT {k}s',
    );
    await alike(['ZADD', '{k}new', ...MEMBERS], ['RPUSH', '{k}board', ...MEMBERS]);
    await alike('RENAME {k}new {k}board', 'ZINCRBY {k}board 9 x', 'RENAME {k}s {k}t', 'COPY {k}t {k}copy');
    await alike(
      'MULTI',
      'RENAME {k}board {k}b',
      'ZREM {k}b x',
      'RENAME {k}b {k}board',
      'APPEND {k}copy 1',
      'EXEC',
    );
    await alike([
      'EVAL',
      "redis.call('setbit', KEYS[1], 9, 1) return #redis.call('get', KEYS[1])",
      '1',
      '{k}t',
    ]);
    const reads =
      `GET {k}t; GET {k}copy; BITCOUNT {k}t; BITCOUNT {k}t 2097150 20971530 BIT; GETRANGE {k}t 4000 -9;
      BITPOS {k}sparse 1; STRLEN {k}sparse; ZRANGE {k}board 0 -1; MGET {k}s {k}t; EXISTS {k}s {k}new`.split(
        /;\s+/,
      );
    for (const line of reads) await alike(line);
    await Promise.all(ring.nodes.map(({ process }) => process.stop('SIGKILL')));
    await Promise.all(ring.nodes.map((node) => node.start()));
    await Promise.all(ring.nodes.map((node) => node.serves()));
    for (const line of reads) await alike(line);
  }, 300_000);

  it('clients cannot stage a value', async () => {
    expect(await ring.nodes[0].command('KV.STAGE', 'name', '0', 'x')).toMatch(/^-ERR KV.STAGE is only for/);
  });
}

describe('on one node', { tags: ['long'] }, () => testsOn(1, 'auto'));
describe('on three nodes', () => testsOn(3, 'auto'));
describe('on four sharded nodes', () => testsOn(4, 'consensus'));
describe('on four Dynamo nodes', { tags: ['long'] }, () => testsOn(4, 'dynamo'));
