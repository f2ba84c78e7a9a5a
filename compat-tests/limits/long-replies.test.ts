// @module-tag redis
// Replies that are larger than `max-command-memory`, from three unsharded nodes.
import { exec } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MAIN, RedisServer, RingCluster } from '../harness/servers.js';

const SIZE = 20_000;
const PIECE = 250;
/** The whole list is more than the sockets between a node and its client hold. */
const itemOf = (i: number): string => String(i).padStart(1000, '0');

let ring: RingCluster;
let redis: RedisServer;
let expected: string;

/** The bytes of the reply. `meanwhile` runs when the first have come, and nothing is read until it ends. */
async function listAt(port: number, meanwhile = async () => {}): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write('LRANGE list 0 -1\r\n');
  await once(socket, 'readable');
  await meanwhile();
  socket.write('QUIT\r\n');
  return Buffer.concat(await socket.toArray()).toString('latin1');
}

beforeAll(async () => {
  const settings = { sharding: 'no', 'max-command-memory': '4mb' };
  [ring, redis] = await Promise.all([RingCluster.start(3, settings), RedisServer.start()]);
  const connections = await Promise.all([ring.nodes[0].connect(), redis.connect()]);
  for (let at = 0; at < SIZE; at += PIECE) {
    const items = Array.from({ length: PIECE }, (_, i) => itemOf(at + i));
    for (const one of connections)
      expect(await one.command('RPUSH', 'list', ...items)).toBe(`:${at + PIECE}\r\n`);
  }
  expected = await listAt(redis.port);
}, 60_000);
afterAll(() => Promise.all([ring.stop(), redis.stop()]));

it('long replies arrive whole from each node', async () => {
  for (const node of ring.nodes) expect((await listAt(node.port)) === expected).toBe(true);
});

it('a command may not store more than max-stored-elements at once', async () => {
  const [node] = ring.nodes;
  const limit = (most: string) =>
    Promise.all(ring.nodes.map((one) => one.command('CONFIG', 'SET', 'max-stored-elements', most)));
  const members = (from: number) => Array.from({ length: 600 }, (_, i) => `member ${from + i}`);
  await limit('1000');
  await node.command('SADD', 'a', ...members(0));
  await node.command('SADD', 'b', ...members(600));
  const refusal =
    /^-ERR this would write at least \d+ elements to 'to' at once, and max-stored-elements is 1000/;
  expect(await node.command('COPY', 'list', 'to')).toMatch(refusal);
  expect(await node.command('SUNIONSTORE', 'to', 'a', 'b')).toMatch(refusal);
  expect(await node.command('ZUNIONSTORE', 'to', '2', 'a', 'b')).toMatch(refusal);
  const script = "redis.call('DEL', 'a') return redis.pcall('COPY', 'list', 'to')";
  expect(await node.command('EVAL', script, '3', 'a', 'list', 'to')).toMatch(refusal);
  expect(await node.command('EXISTS', 'list', 'a', 'to')).toBe(':2\r\n');
  await limit('1200');
  expect(await node.command('SUNIONSTORE', 'to', 'a', 'b')).toBe(':1200\r\n');
  await node.command('DEL', 'a', 'b', 'to');
});

it('long replies do not stop an export', async () => {
  await redis.command('FLUSHALL');
  const exporting = `${process.execPath} ${MAIN} export --port ${ring.nodes[1].port}`;
  const { stdout } = await promisify(exec)(`${exporting} | redis-cli -p ${redis.port} --pipe`);
  expect(stdout).toMatch(/errors: 0,/);
  expect((await listAt(redis.port)) === expected).toBe(true);
});

it('a stalled client gets the list as it was, even if it is deleted meanwhile', async () => {
  const [node] = ring.nodes;
  const reply = await listAt(node.port, async () => {
    expect(await node.command('DEL', 'list')).toBe(':1\r\n');
    expect(await node.command('RPUSH', 'list', 'other')).toBe(':1\r\n');
  });
  expect(reply === expected).toBe(true);
});
