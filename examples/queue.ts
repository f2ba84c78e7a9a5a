/**
 * A job queue whose workers may die: no job is lost.
 *
 *     npm run example -- queue                             on three nodes of its own
 *     npm run example -- queue redis://10.0.0.1:6379       on yours
 *
 * A worker waits with BLMOVE, which takes a job and puts it on the worker's own list in one step. So a job is always on some list until it is
 * done. While a worker lives it renews a key that expires; when that key is gone, the worker's jobs go back to the queue. A job may so be done
 * twice: by a worker that was taken for dead, and by the next one. Whoever finishes it first says so, and only that result counts.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { WiredCluster } from '../compat-tests/harness/wired-cluster.js';

/**
 * What stands between braces decides where a key lives: all of a queue's are together, as BLMOVE wants them.
 */
const JOBS = '{jobs}';
const WORKERS = '{jobs}:workers';
const RESULTS = '{jobs}:results';
/** A worker that has said nothing for so long counts as dead, ms. */
const ALIVE_MS = 1000;

export async function add(redis: Redis, job: string): Promise<void> {
  await redis.lpush(JOBS, job);
}

/** Does one job after the other until it is stopped. */
export class Worker {
  private readonly redis: Redis;
  private readonly heart: Redis;
  private readonly own: string;
  private stopped = false;

  constructor(
    url: string,
    private readonly name: string,
    private readonly work: (job: string) => Promise<string>,
  ) {
    // A connection that waits can do nothing else meanwhile.
    this.redis = new Redis(url);
    this.heart = new Redis(url);
    this.own = `${JOBS}:of:${name}`;
  }

  async run(): Promise<void> {
    await this.beat();
    while (!this.stopped) {
      const job = await this.redis.blmove(JOBS, this.own, 'RIGHT', 'LEFT', 1);
      if (job === null) continue;
      const result = await this.work(job);
      if (this.stopped) return;
      await this.redis.multi().hsetnx(RESULTS, job, result).lrem(this.own, 1, job).exec();
    }
  }

  /** As if the machine had lost power: nothing is tidied up. */
  die(): void {
    this.stopped = true;
    this.redis.disconnect();
    this.heart.disconnect();
  }

  private async beat(): Promise<void> {
    await this.heart.set(`${WORKERS}:${this.name}`, 'alive', 'PX', ALIVE_MS);
    // Each time: it may have been taken for dead.
    await this.heart.sadd(WORKERS, this.name);
    setTimeout(() => {
      if (!this.stopped) this.beat().catch(() => {});
    }, ALIVE_MS / 4);
  }
}

/**
 * Gives the jobs of dead workers back to the queue. Any number of programs may do so, any number of times.
 */
export async function rescue(redis: Redis): Promise<number> {
  let rescued = 0;
  for (const name of await redis.smembers(WORKERS)) {
    if ((await redis.exists(`${WORKERS}:${name}`)) === 1) continue;
    while ((await redis.lmove(`${JOBS}:of:${name}`, JOBS, 'LEFT', 'RIGHT')) !== null) rescued++;
    await redis.srem(WORKERS, name);
  }
  return rescued;
}

/** What became of the jobs. */
export interface Told {
  readonly rescued: number;
  readonly results: Readonly<Record<string, string>>;
}

/** Four workers do the jobs, and two of them die in the middle of one. */
export async function story(
  url: string,
  jobs: number,
  say: (line: string) => void = () => {},
): Promise<Told> {
  const redis = new Redis(url);
  const doomed = new Set(['ann', 'bob']);
  const workers = ['ann', 'bob', 'cleo', 'dan'].map((name): Worker => {
    const worker: Worker = new Worker(url, name, async (job) => {
      if (doomed.has(name)) {
        say(`${name} dies over ${job}`);
        worker.die();
      }
      return `${job} done by ${name}`;
    });
    return worker;
  });
  try {
    const running = workers.map((worker) => worker.run().catch(() => {}));
    for (let i = 1; i <= jobs; i++) await add(redis, `job ${i}`);
    let rescued = 0;
    while ((await redis.hlen(RESULTS)) < jobs) {
      rescued += await rescue(redis);
      await pause(100);
    }
    say(`${rescued} jobs went back to the queue, and all ${jobs} are done`);
    const results = await redis.hgetall(RESULTS);
    for (const worker of workers) worker.die();
    await Promise.all(running);
    return { rescued, results };
  } finally {
    for (const worker of workers) worker.die();
    redis.disconnect();
  }
}

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(url: string | undefined): Promise<void> {
  if (url !== undefined) {
    await story(url, 20, say);
    return;
  }
  const cluster = await WiredCluster.start(3);
  try {
    await story(`redis://127.0.0.1:${cluster.nodes[0].port}`, 20, say);
  } finally {
    await cluster.stop();
  }
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) await main(process.argv[2]);
