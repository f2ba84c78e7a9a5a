import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterEach, describe, expect, it } from 'vitest';
import { Balancer } from '../harness/balancer.js';
import { RespConnection } from '../harness/connection.js';
import { CLUSTERS, type Layout, startAs } from '../harness/layouts.js';
import type { RingCluster } from '../harness/servers.js';

const HOST = '127.0.0.1';
/** Keys of an application: on all nodes. */
const COUNTERS = 20;
/** Between two restarts, ms. */
const BETWEEN_MS = 500;
/** Plain connections, and how long each pauses between two commands, ms. */
const PLAIN = 10;
const PAUSE_MS = 150;

/** What an application has of a client library. */
interface Client {
  incr(key: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  close(): void;
}

function ioredis(port: number): Client {
  const client = new Redis(port, HOST);
  client.on('error', () => {});
  return { incr: (key) => client.incr(key), get: (key) => client.get(key), close: () => client.disconnect() };
}

/** `asks`: for which kind of endpoint; by itself the library asks for an external one at this address. */
async function nodeRedis(port: number, asks?: 'none' | 'internal-ip'): Promise<Client> {
  const client = createClient({ socket: { port, host: HOST }, maintEndpointType: asks });
  client.on('error', () => {});
  await client.connect();
  return { incr: (key) => client.incr(key), get: (key) => client.get(key), close: () => client.destroy() };
}

/** An application that counts without a pause, and how often it had an error. */
class App {
  counted = 0;
  errors: string[] = [];
  private running = Promise.resolve();
  private isOver = false;

  constructor(
    private readonly name: string,
    private readonly client: Client,
  ) {
    this.running = this.run();
  }

  /** Resolves with what its counters have come to. */
  async stop(): Promise<number> {
    this.isOver = true;
    await this.running;
    const keys = Array.from({ length: COUNTERS }, (_, i) => this.key(i));
    const counters = await Promise.all(keys.map((key) => this.client.get(key)));
    this.client.close();
    return counters.reduce((sum, text) => sum + Number(text), 0);
  }

  private key(number: number): string {
    return `${this.name} ${number % COUNTERS}`;
  }

  private async run(): Promise<void> {
    while (!this.isOver) {
      try {
        await this.client.incr(this.key(this.counted));
        this.counted++;
      } catch (error) {
        this.errors.push((error as Error).message);
      }
    }
  }
}

/** Connections without a library, which say how many commands stayed without an answer. */
class PlainApps {
  unanswered = 0;
  private isOver = false;

  constructor(private readonly port: number) {
    for (let i = 0; i < PLAIN; i++) void this.run(i);
  }

  stop(): void {
    this.isOver = true;
  }

  private async run(number: number): Promise<void> {
    await pause((number * PAUSE_MS) / PLAIN);
    let connection = await RespConnection.open(this.port);
    while (!this.isOver) {
      if (connection.closed) connection = await RespConnection.open(this.port);
      else await connection.command('SET', `plain ${number}`, 'x').catch(() => this.unanswered++);
      await pause(PAUSE_MS);
    }
    connection.close();
  }
}

let cluster: RingCluster;
let balancer: Balancer;
afterEach(async () => {
  balancer.close();
  await cluster.stop();
});

async function restartUnderLoad(layout: Layout, rounds: number): Promise<void> {
  balancer = new Balancer(() => cluster.nodes.map(({ port }) => port));
  const port = await balancer.listen();
  cluster = await startAs(layout, { 'moving-endpoint': `${HOST}:${port}` });
  // One library sends again what was under way when its connection ended, the other leaves when it is told
  // to.
  const repeating = [...cluster.nodes, { port }].map((at, i) => new App(`repeating ${i}`, ioredis(at.port)));
  const moving = [
    new App('none', await nodeRedis(port, 'none')),
    new App('internal', await nodeRedis(port, 'internal-ip')),
  ];
  const untold = new App('untold', await nodeRedis(port));
  const apps = [...repeating, ...moving, untold];
  const plain = new PlainApps(port);

  for (let round = 0; round < rounds; round++) {
    for (const node of cluster.nodes) {
      await pause(BETWEEN_MS);
      expect(await node.process.stop('SIGTERM')).toBe(0);
      await node.start();
      await node.serves();
      const before = apps.map(({ counted }) => counted);
      await expect
        .poll(() => apps.every(({ counted }, i) => counted > before[i] + 20), { timeout: 20_000 })
        .toBe(true);
    }
  }
  plain.stop();
  const sums = await Promise.all(apps.map((app) => app.stop()));
  expect([...repeating, ...moving].flatMap(({ errors }) => errors)).toEqual([]);
  // What is sent again may be counted twice.
  for (const [i, { counted }] of apps.entries()) expect(sums[i]).toBeGreaterThanOrEqual(counted);
  for (const app of moving) expect(sums[apps.indexOf(app)]).toBe(app.counted);
  // It sends the next command at the moment of a reply, and does not send again what was lost with a
  // connection.
  expect(untold.errors.length).toBeLessThanOrEqual(rounds * cluster.nodes.length);
  // A busy machine may hold a client up for longer than its pause.
  expect(plain.unanswered).toBeLessThanOrEqual(PLAIN / 3);
}

describe('a rolling restart costs applications no error, with or without a load balancer', {
  timeout: 240_000,
}, () => {
  it('on three nodes', () => restartUnderLoad('three nodes', 1));
  it('on three sharded nodes', { tags: ['long'] }, () => restartUnderLoad('three sharded nodes', 1));
  it.each(CLUSTERS)('twice on %s', { tags: ['long'] }, (layout) => restartUnderLoad(layout, 2));
});
