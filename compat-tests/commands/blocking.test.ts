import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { CLUSTERS, startAs } from '../harness/layouts.js';
import type { RingCluster } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';

const QUEUES = Array.from({ length: 12 }, (_, i) => `queue:${i}`);
const CONDITION_WAIT_MS = 20_000;

/** A client that has sent a command and has yet to get its reply. */
interface Waiting {
  readonly connection: RespConnection;
  readonly reply: Promise<string>;
}

let cluster: RingCluster;
let admins: readonly RespConnection[];

async function until(holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + CONDITION_WAIT_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error('it never came to that');
    await pause(10);
  }
}

async function blockedOn(node: number): Promise<number> {
  return Number(/blocked_clients:(\d+)/.exec(await admins[node].command('INFO', 'clients'))![1]);
}

/** Resolves when the client is blocked: who comes next is behind it. */
async function wait(node: number, ...argv: string[]): Promise<Waiting> {
  const before = await blockedOn(node);
  const connection = await cluster.nodes[node].connect();
  const reply = connection.command(...argv);
  reply.catch(() => {});
  await until(async () => (await blockedOn(node)) > before);
  return { connection, reply };
}

const popped = (key: string, value: string): string =>
  `*2\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n${value}\r\n`;

describeOn(CLUSTERS, 'clients that wait on %s', (layout) => {
  beforeAll(async () => {
    cluster = await startAs(layout);
    admins = await Promise.all(cluster.nodes.map((node) => node.connect()));
  });
  afterAll(() => cluster.stop());

  it.runIf(layout === 'three nodes')(
    'find the job that a transaction through another node has stored and announced',
    async () => {
      for (let i = 0; i < 150; i++) {
        const [producer, consumer] = [admins[i % 3], admins[(i + 1 + (i % 2)) % 3]];
        const job = `job:${i}`;
        const taken = consumer.command('BLPOP', 'announced', '0');
        const found = taken.then(() => consumer.command('GET', job));
        await producer.pipeline([['MULTI'], ['SET', job, 'payload'], ['RPUSH', 'announced', job], ['EXEC']]);
        expect([await taken, await found]).toEqual([popped('announced', job), '$7\r\npayload\r\n']);
      }
    },
  );

  it('are served in the order in which they came, whichever node they are connected to', async () => {
    const order = [2, 0, 1, 1, 0, 2];
    const all: Waiting[] = [];
    for (const node of order) all.push(await wait(node, 'BLPOP', 'line', '0'));
    for (const [i, { reply }] of all.entries()) {
      await admins[i % 3].command('RPUSH', 'line', `${i}`);
      expect(await reply).toBe(popped('line', `${i}`));
    }
  });

  it('wait for keys of several slots, and take from one of them', async () => {
    const { reply, connection } = await wait(0, 'BRPOP', ...QUEUES, '0');
    await admins[1].command('RPUSH', QUEUES[7], 'job');
    expect(await reply).toBe(popped(QUEUES[7], 'job'));
    expect(await connection.command('BRPOP', ...QUEUES, '0.05')).toBe('*-1\r\n');
  });

  it('leave earlier clients their share, however many elements they ask for', async () => {
    // One of the nodes coordinates the key, and its client is the quicker one.
    for (const node of [0, 1, 2]) {
      const first = await wait((node + 1) % 3, 'BLPOP', 'line', '0');
      const second = await wait(node, 'BLMPOP', '0', '1', 'line', 'LEFT', 'COUNT', '5');
      await admins[0].command('RPUSH', 'line', 'a', 'b');
      expect(await second.reply).toBe('*2\r\n$4\r\nline\r\n*1\r\n$1\r\nb\r\n');
      expect(await first.reply).toBe(popped('line', 'a'));
    }
  });

  it('claim what a consumer gives back', async () => {
    await admins[0].pipeline([
      ['XGROUP', 'CREATE', 'log', 'g', '0', 'MKSTREAM'],
      ['XADD', 'log', '1-1', 'f', 'v'],
      ['XREADGROUP', 'GROUP', 'g', 'first', 'STREAMS', 'log', '>'],
    ]);
    const claiming = 'XREADGROUP GROUP g second BLOCK 0 CLAIM 900000 STREAMS log >';
    const { reply } = await wait(1, ...claiming.split(' '));
    await admins[2].command('XNACK', 'log', 'g', 'FAIL', 'IDS', '1', '1-1');
    expect(await reply).toContain('1-1');
  });

  it('take nothing when they are gone', async () => {
    const gone = await wait(0, 'BLPOP', 'line', '0');
    const next = await wait(1, 'BLPOP', 'line', '0');
    gone.connection.close();
    await until(async () => (await blockedOn(0)) === 0);
    await admins[2].command('RPUSH', 'line', 'job');
    expect(await next.reply).toBe(popped('line', 'job'));
  });

  it('can be unblocked by their client id', async () => {
    const { connection, reply } = await wait(0, 'BLMOVE', 'line', 'line', 'LEFT', 'LEFT', '0');
    const [, id] = /id=(\d+) [^\n]* flags=b [^\n]* cmd=blmove /.exec(
      await admins[0].command('CLIENT', 'LIST'),
    )!;
    expect(await admins[0].command('CLIENT', 'UNBLOCK', id, 'ERROR')).toBe(':1\r\n');
    expect(await reply).toBe('-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n');
    expect(await admins[0].command('CLIENT', 'UNBLOCK', id)).toBe(':0\r\n');
    expect(await connection.command('PING')).toBe('+PONG\r\n');
  });

  it('are served by the next coordinator when theirs is killed, and lose the connection when their own node stops', async () => {
    const waiting: Waiting[] = [];
    for (const [i, queue] of QUEUES.entries()) waiting.push(await wait(i % 2, 'BLPOP', queue, '0'));
    const brief = await wait(0, 'BLPOP', ...QUEUES.map((queue) => `${queue}:none`), '1');
    await cluster.nodes[2].process.stop('SIGKILL');
    const pushed = QUEUES.map((queue, i) => admins[i % 2].command('RPUSH', queue, 'job'));
    expect(await Promise.all(pushed)).toEqual(QUEUES.map(() => ':1\r\n'));
    expect(await Promise.all(waiting.map(({ reply }) => reply))).toEqual(
      QUEUES.map((queue) => popped(queue, 'job')),
    );
    expect(await brief.reply).toBe('*-1\r\n');
    const stopped = await wait(1, 'BLPOP', 'line', '0');
    void cluster.nodes[1].process.stop('SIGTERM');
    await expect(stopped.reply).rejects.toThrow('the connection was closed');
  });
});
