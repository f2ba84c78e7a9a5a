import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createClient, defineScript } from 'redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import { python } from '../harness/redis-py.js';
import type { RingCluster, RingNode } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';

/** Two threads take turns at one lock. */
const PYTHON_LOCKS = `
import sys, threading, redis
clients = [redis.Redis(port=int(port)) for port in sys.argv[1:]]
count = 0
def work(client):
    global count
    for _ in range(5):
        with client.lock('python', timeout=30, sleep=0.005) as lock:
            seen = count
            lock.extend(10)
            assert lock.owned()
            count = seen + 1
threads = [threading.Thread(target=work, args=(clients[i % len(clients)],)) for i in range(2)]
for thread in threads: thread.start()
for thread in threads: thread.join()
print(count)
`;

/** Libraries whose locks are scripts, as their users have them. */
describeOn(LAYOUTS, 'on %s', (layout) => {
  const count = layout === 'one node' ? 1 : 3;
  let ring: RingCluster;
  /** The leader comes last. */
  let nodes: RingNode[];
  let clients: Redis[];

  beforeAll(async () => {
    ring = await startAs(layout);
    nodes = (await leaderFirst(ring.nodes)).reverse();
    clients = nodes.map(({ port }) => new Redis(port));
    // One node dies on purpose.
    for (const client of clients) client.on('error', () => {});
  });
  afterAll(() => {
    for (const client of clients ?? []) client.disconnect();
    return ring?.stop();
  });

  it.skipIf(python === undefined)("redis-py's Lock: one at a time", async () => {
    const ports = ring.nodes.map(({ port }) => String(port));
    const { stdout } = await promisify(execFile)(python!, ['-c', PYTHON_LOCKS, ...ports]);
    expect(stdout.trim()).toBe('10');
  });

  it('scripts that ioredis and node-redis define', async () => {
    const script = "return redis.call('incrby', KEYS[1], ARGV[1])";
    for (const client of clients) client.defineCommand('add', { numberOfKeys: 1, lua: script });
    const add = (client: Redis, amount: number): Promise<number> =>
      (client as unknown as { add(key: string, amount: number): Promise<number> }).add('sum', amount);
    const sums = await Promise.all(Array.from({ length: 30 }, (_, i) => add(clients[i % count], 2)));
    expect(Math.max(...sums)).toBe(60);
    const client = createClient({
      url: `redis://127.0.0.1:${ring.nodes[0].port}`,
      scripts: {
        add: defineScript({
          NUMBER_OF_KEYS: 1,
          SCRIPT: script,
          parseCommand: (parser, key: string, amount: number) => {
            parser.pushKey(key);
            parser.push(String(amount));
          },
          transformReply: (reply: unknown) => Number(reply),
        }),
      },
    });
    await client.connect();
    expect(await client.add('sum', 5)).toBe(65);
    client.destroy();
  });

  it('a lock that a script takes is never held twice, while a node dies and comes back', async () => {
    const take =
      "if redis.call('exists', KEYS[1]) == 1 then return 0 end redis.call('set', KEYS[1], ARGV[1]) return 1";
    const letGo =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
    const names = Array.from({ length: 6 }, (_, i) => `lock:${i}`);
    const holders = new Map<string, string>();
    let [taken, isOver] = [0, false];
    const release = async (client: Redis, name: string, token: string): Promise<void> => {
      // Who has heard nothing certain asks again: it may hold the lock.
      while ((await client.eval(letGo, 1, name, token).catch(() => null)) === null) await pause(20);
    };
    const work = async (client: Redis, worker: number): Promise<void> => {
      for (let round = 0; !isOver; round++) {
        const name = names[(worker + round) % names.length];
        const token = `${worker}:${round}`;
        const got = await client.eval(take, 1, name, token).catch(() => null);
        if (got === 1) {
          expect(holders.get(name), name).toBeUndefined();
          holders.set(name, token);
          taken++;
          await pause(1);
          holders.delete(name);
        }
        if (got !== 0) await release(client, name, token);
      }
    };
    const works = Array.from({ length: 8 }, (_, i) => work(clients[i % Math.max(1, count - 1)], i));
    const victim = nodes[count - 1];
    const goesOn = (): Promise<void> => {
      const before = taken;
      return expect.poll(() => taken, { timeout: 10_000 }).toBeGreaterThan(before + 10);
    };
    await goesOn();
    if (count > 1) {
      await victim.process.stop('SIGKILL');
      await clients[0].function(
        'LOAD',
        "#!lua name=five\nredis.register_function('five', function() return 5 end)",
      );
      await goesOn();
      await victim.start();
    }
    await goesOn();
    isOver = true;
    await Promise.all(works);
    if (count === 1) return;
    // What was loaded meanwhile the victim is told.
    await expect.poll(() => clients[count - 1].fcall('five', 0).catch(() => null), { timeout: 5000 }).toBe(5);
  });
});
