/**
 * Sessions of a web application: a hash for each, with a time to live of its own, and a code in it that works once and not for long.
 *
 *     npm run example -- sessions                          on three nodes of its own
 *     npm run example -- sessions redis://10.0.0.1:6379    on yours
 */
import { randomInt, randomUUID } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { WiredCluster } from '../compat-tests/harness/wired-cluster.js';

const IDLE_SECONDS = 1800;
const CODE_SECONDS = 60;

export class Sessions {
  constructor(private readonly redis: Redis) {}

  /** Signs a user in; returns what the browser keeps. */
  async begin(user: string): Promise<string> {
    const id = randomUUID();
    await this.redis.multi().hset(key(id), { user, requests: 0 }).expire(key(id), IDLE_SECONDS).exec();
    return id;
  }

  /**
   * What is known of who sends the request; null: nobody is signed in. A session ends when it is not used for
   * half an hour.
   */
  async request(id: string): Promise<Readonly<Record<string, string>> | null> {
    if ((await this.redis.expire(key(id), IDLE_SECONDS)) === 0) return null;
    await this.redis.hincrby(key(id), 'requests', 1);
    return this.redis.hgetall(key(id));
  }

  /**
   * A code to be typed in again, as one gets it by mail. It is gone after a minute, whatever becomes of the
   * session.
   */
  async sendCode(id: string): Promise<string> {
    const code = String(randomInt(100_000, 1_000_000));
    await this.redis.call('HSETEX', key(id), 'EX', CODE_SECONDS, 'FIELDS', 1, 'code', code);
    return code;
  }

  /** Whoever takes the code is the only one: HGETDEL is linearizable. */
  async takesCode(id: string, code: string): Promise<boolean> {
    const [found] = (await this.redis.call('HGETDEL', key(id), 'FIELDS', 1, 'code')) as [string | null];
    return found === code;
  }

  async end(id: string): Promise<void> {
    await this.redis.del(key(id));
  }
}

function key(id: string): string {
  return `session:${id}`;
}

/** Two servers of an application, each with a node of its own; `urls` may be one and the same. */
export async function story(
  urls: readonly [string, string],
): Promise<{ readonly requests: string; readonly codeWorked: number; readonly afterwards: unknown }> {
  const clients = urls.map((url) => new Redis(url));
  const [first, second] = clients.map((client) => new Sessions(client));
  try {
    const id = await first.begin('alice');
    await first.request(id);
    const session = await second.request(id);
    process.stdout.write(
      `Alice has signed in at the first server; the second knows: ${JSON.stringify(session)}\n`,
    );
    const code = await second.sendCode(id);
    const taken = await Promise.all(
      [first, second, first, second].map((server) => server.takesCode(id, code)),
    );
    const codeWorked = taken.filter(Boolean).length;
    process.stdout.write(`Her code is typed in four times at once, and works ${codeWorked} time\n`);
    await first.end(id);
    const afterwards = await second.request(id);
    process.stdout.write(`She signs out at the first; the second knows: ${afterwards}\n`);
    return { requests: session?.['requests'] ?? '', codeWorked, afterwards };
  } finally {
    for (const client of clients) client.disconnect();
  }
}

async function main(url: string | undefined): Promise<void> {
  if (url !== undefined) {
    await story([url, url]);
    return;
  }
  const cluster = await WiredCluster.start(3);
  try {
    const [first, second] = cluster.nodes.map(({ port }) => `redis://127.0.0.1:${port}`);
    await story([first, second]);
  } finally {
    await cluster.stop();
  }
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) await main(process.argv[2]);
