import { Cluster, Redis } from 'ioredis';
import { slotOf } from '../../cluster/ring/index.js';
import { VALUE_BYTES } from '../measure.js';
import { addJobs, doJobs } from '../queue-rate.js';

const HOST = '127.0.0.1';
const KEYS = 30_000;
const VALUE = 'v'.repeat(VALUE_BYTES);
const SCRIPT = "local n = redis.call('incr', KEYS[1]) redis.call('expire', KEYS[1], 3600) return n";
/** For each node: the requests under way, and the connections that carry them. */
const UNDER_WAY = 48;
const CONNECTIONS = 8;
const LIMIT_MS = 600_000;
export const QUEUES = 12;

type Request = (client: Redis | Cluster) => Promise<unknown>;

const anyKey = (prefix: string): string => `${prefix}:${Math.floor(Math.random() * KEYS)}`;

export const REQUESTS: Readonly<Record<string, Request>> = {
  SET: (client) => client.set(anyKey('s'), VALUE),
  GET: (client) => client.get(anyKey('s')),
  INCR: (client) => client.incr(anyKey('n')),
  HSET: (client) => client.hset(anyKey('h'), 'field', VALUE),
  EVAL: (client) => client.eval(SCRIPT, 1, anyKey('n')),
  MSET: (client) => client.mset(anyKey('s'), VALUE, anyKey('s'), VALUE),
};
/** The keys of these requests lie in several slots, which a client that routes by slot cannot send. */
export const ACROSS_SLOTS: readonly string[] = ['MSET'];

/** Clients of ioredis, whose number grows with the cluster. */
export class Clients {
  readonly errors: string[] = [];
  private readonly clients: readonly (Redis | Cluster)[];

  /**
   * `ports` has an entry for each node. Clients are spread over them, unless they get `leaders`, the port for
   * each slot: then they route by slot.
   */
  constructor(
    private readonly ports: readonly number[],
    private readonly leaders?: readonly number[],
  ) {
    const connect = (): (Redis | Cluster)[] =>
      leaders === undefined
        ? ports.map((port) => new Redis(port, HOST))
        : [new Cluster([{ host: HOST, port: ports[0] }], { slotsRefreshTimeout: LIMIT_MS })];
    this.clients = Array.from({ length: CONNECTIONS }, connect).flat();
    for (const client of this.clients) client.on('error', ({ message }: Error) => this.errors.push(message));
  }

  async send(request: Request, count: number): Promise<void> {
    const { clients, ports, errors } = this;
    let left = count;
    const keepSending = async (client: Redis | Cluster): Promise<void> => {
      while (left-- > 0) await request(client).catch(({ message }: Error) => errors.push(message));
    };
    const length = ports.length * UNDER_WAY;
    await Promise.all(Array.from({ length }, (_, i) => keepSending(clients[i % clients.length])));
  }

  /** Adds and does jobs in all queues. A queue has one slot, so routing means connecting to its leader. */
  async runQueues(jobs: number): Promise<void> {
    const each = jobs / QUEUES;
    const run = async (queue: number): Promise<void> => {
      const name = `{queue-${queue}}`;
      const ports = [this.leaders?.[slotOf(name)] ?? this.ports[queue % this.ports.length]];
      await addJobs({ ports }, name, each, LIMIT_MS);
      const done = await doJobs({ ports }, name, each, LIMIT_MS);
      if (done.jobs < each) this.errors.push(`${name} did only ${done.jobs} of ${each} jobs`);
    };
    await Promise.all(Array.from({ length: QUEUES }, (_, queue) => run(queue)));
  }

  close(): void {
    for (const client of this.clients) client.disconnect();
  }
}
