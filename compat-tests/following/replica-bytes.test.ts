// @module-tag redis

import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { encode } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { IS_LONG } from '../harness/long.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';
import { settles, until } from '../harness/waiting.js';
import { type Commands, commandsIn } from './followed.js';
import { PROMPT_SOURCE } from './writers.js';

const ELEMENTS = Number(process.env['REPLICA_ELEMENTS'] ?? (IS_LONG ? 200_000 : 5000));
const FILL = `local names, pairs = {}, {}
for i = ARGV[1] + 1, ARGV[1] + 1000 do
  table.insert(names, 'element:' .. i) table.insert(pairs, i) table.insert(pairs, 'element:' .. i)
  redis.call('XADD', 'stream', i, 'field', i)
end
redis.call('RPUSH', 'list', unpack(names)) redis.call('SADD', 'set', unpack(names))
redis.call('HSET', 'hash', unpack(pairs)) redis.call('ZADD', 'ranks', unpack(pairs))`;

/** A replica that only measures its stream. */
class Listener {
  private heard = '';
  private ends = 0;
  readonly socket: Socket;

  constructor(private readonly source: RingNode | RedisServer) {
    this.socket = connect(source.port, '127.0.0.1').setEncoding('latin1');
    this.socket.on('data', (text) => {
      this.heard += text;
    });
  }

  async start(fills: Commands): Promise<void> {
    for (const argv of fills) expect(await this.source.command(...argv)).not.toMatch(/^-/);
    this.socket.write(encode(['REPLCONF', 'capa', 'eof', 'capa', 'psync2', 'capa', 'ringkv']));
    await until(() => this.heard !== '');
    this.socket.write(encode(['PSYNC', '?', '-1']));
    const offset = await this.skipSnapshot();
    const timer = setInterval(() => this.socket.write(encode(['REPLCONF', 'ACK', offset])), 100);
    this.socket.on('close', () => clearInterval(timer)).on('error', () => {});
    await this.bytesFor(['PING']);
  }

  /** Returns the snapshot's offset. Only its tail is kept, because each look at a joined string copies it. */
  private async skipSnapshot(): Promise<string> {
    const head = /FULLRESYNC \w+ (\d+)\s+\$EOF:(.{40})\r\n/;
    const heard = await settles(
      () => this.heard,
      (text) => head.test(text),
    );
    const [, offset, delimiter] = head.exec(heard)!;
    while (!this.heard.endsWith(delimiter)) {
      this.heard = this.heard.slice(-delimiter.length);
      await until(() => this.heard.length > delimiter.length);
    }
    return offset;
  }

  async bytesFor(argv: readonly string[]): Promise<number> {
    this.heard = '';
    expect(await this.source.command(...argv)).not.toMatch(/^-/);
    const end = ['SET', 'end', String(++this.ends)];
    await this.source.command(...end);
    await until(() => this.heard.includes(encode(end)));
    return this.heard.replace(/\*\d\r\n\$4\r\nPING\r\n(\$\d+\r\n\d+\r\n)?/gi, '').indexOf(encode(end));
  }
}

let redis: RedisServer;
let cluster: RingCluster;
let ours: Listener;
let theirs: Listener;

beforeAll(async () => {
  [redis, cluster] = await Promise.all([RedisServer.start(...PROMPT_SOURCE), startAs('one node')]);
  [ours, theirs] = [new Listener(cluster.nodes[0]), new Listener(redis)];
  const names = Array.from({ length: 3000 }, (_, i) => `name${i}`);
  const fills = [
    ...Array.from({ length: ELEMENTS / 1000 }, (_, i) => ['EVAL', FILL, '0', String(i * 1000)]),
    ...commandsIn('XGROUP CREATE stream group 0; XREADGROUP GROUP group first COUNT 1000 STREAMS stream >'),
    ['MSET', 'long', 'x'.repeat(1_000_000), 'text', 'x'.repeat(10_000)],
    ['PFADD', 'sketch', ...names],
  ];
  const document = JSON.stringify({ names, ages: Object.fromEntries(names.map((name) => [name, 1])) });
  const ofModules = [
    ['JSON.SET', 'json', '$', document],
    ['BF.INSERT', 'filter', 'CAPACITY', '100000', 'ITEMS', ...names],
  ];
  await Promise.all([ours.start([...fills, ...ofModules]), theirs.start(fills)]);
}, 600_000);

afterAll(async () => {
  for (const one of [ours, theirs]) one.socket.destroy();
  await Promise.all([redis.stop(), cluster.stop()]);
});

it('a small change of a large value sends at most three times the bytes that Redis sends', async () => {
  for (const argv of commandsIn(`HSET hash 7 new; HDEL hash 8; HINCRBY hash count 1; SADD set new; SPOP set
    ZINCRBY ranks 1 element:7; ZPOPMIN ranks; LPUSH list new; RPOP list; LSET list 2000 new; LTRIM list 10 -10
    LINSERT list BEFORE element:3000 element:new; LREM list 1 element:2500; LMOVE list list LEFT RIGHT
    XADD stream * field new; XDEL stream 1; XDEL stream 3000; XTRIM stream MINID 100; XACK stream group 500
    XREADGROUP GROUP group first COUNT 1 STREAMS stream >; XCLAIM stream group second 0 700
    XGROUP DELCONSUMER stream group first; XGROUP DESTROY stream group; XSETID stream 9000000000000
    APPEND long new; SETRANGE long 500000 new; SETBIT long 90000000 1; APPEND text new; SETBIT text 800 1
    PFADD sketch element:new; EXPIRE long 900; EXPIRE list 900; EXPIRE stream 900; PERSIST list; DEL set`)) {
    const [sent, ofRedis] = await Promise.all([ours.bytesFor(argv), theirs.bytesFor(argv)]);
    expect.soft(sent, argv.join(' ')).toBeGreaterThan(0);
    expect.soft(sent, argv.join(' ')).toBeLessThanOrEqual(3 * ofRedis);
  }
});

it('a small edit of a large document sends at most twice its command', async () => {
  for (const argv of commandsIn(`JSON.NUMINCRBY json $.ages.name7 1; JSON.SET json $.ages.new 1; JSON.DEL json $.ages.name9
    JSON.ARRAPPEND json $.names 1; JSON.ARRINSERT json $.names 9 1; JSON.ARRPOP json $.names 0; EXPIRE json 900`))
    expect.soft(await ours.bytesFor(argv), argv.join(' ')).toBeLessThanOrEqual(2 * encode(argv).length);
});

it('an item of a large Bloom filter sends about a kilobyte', async () => {
  expect(await ours.bytesFor(['BF.ADD', 'filter', 'new'])).toBeLessThan(1200);
});

it('a write that changes nothing sends nothing', async () => {
  for (const argv of commandsIn('HSET hash 9 element:9; SETRANGE long 9 x; SETRANGE text 9 x'))
    expect.soft(await ours.bytesFor(argv), argv.join(' ')).toBe(0);
});
