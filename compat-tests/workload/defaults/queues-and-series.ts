// The parts of a service that shards refuse unless slot prefixes keep their keys together.
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect } from 'vitest';
import { settles } from '../../harness/waiting.js';
import { bullmq, type Job, type Queue, type Worker } from '../../programs/bullmq-library.js';

const PAUSE_MS = 20;
const DRAIN_MS = 120_000;
const PARKED_MS = 3_600_000;
const SAMPLES_PER_BUCKET = 10;

/** Runs one round after the other, and keeps all errors. */
abstract class Rounds {
  readonly errors: string[] = [];
  done = 0;
  private isOn = true;
  private running: Promise<void> | undefined;

  protected abstract round(): Promise<unknown>;

  protected begin(): void {
    const run = async (): Promise<void> => {
      for (; this.isOn; this.done++) {
        await this.round().catch((error: Error) => this.errors.push(error.message));
        await pause(PAUSE_MS);
      }
    };
    this.running = run();
  }

  protected async end(): Promise<void> {
    this.isOn = false;
    await this.running;
  }
}

/** A queue of BullMQ with its defaults. A third of the jobs is delayed, and a third fails at first. */
export class JobQueue extends Rounds {
  private readonly queue: Queue;
  private readonly worker: Worker;
  private added = 0;
  private worked = 0;
  private readonly attempts: string[] = [];

  constructor(name: string, producerPort: number, workerPort: number) {
    super();
    const { Queue, Worker } = bullmq();
    const at = (port: number): object => ({ connection: { host: '127.0.0.1', port } });
    const defaultJobOptions = { attempts: 2, backoff: 100 };
    this.queue = new Queue(name, { ...at(producerPort), defaultJobOptions });
    this.worker = new Worker(name, async (job) => this.work(job), { ...at(workerPort), concurrency: 8 });
    for (const end of [this.queue, this.worker]) end.on('error', (error) => this.errors.push(error.message));
    this.begin();
  }

  /** Adds jobs that stay delayed until `check`. */
  async park(length: number): Promise<void> {
    const job = () => ({ name: 'parked', data: { number: this.added++ }, opts: { delay: PARKED_MS } });
    await this.queue.addBulk(Array.from({ length }, job));
  }

  /** Each job must complete, and each of its attempts must have run once. */
  async check(): Promise<void> {
    await this.end();
    expect(this.errors).toEqual([]);
    // A job whose short delay ends meanwhile could not be promoted.
    await this.settles(() => this.worked >= this.done);
    await this.queue.promoteJobs({ count: this.added });
    await this.settles(({ completed }) => completed === this.added);
    const attemptsOf = (n: number): string[] => (failsFirst(n) ? [`${n}.0`, `${n}.1`] : [`${n}.0`]);
    const wanted = Array.from({ length: this.added }, (_, n) => attemptsOf(n)).flat();
    expect(this.attempts.toSorted()).toEqual(wanted.sort());
    expect(this.errors).toEqual([]);
  }

  async close(): Promise<void> {
    void this.end();
    await Promise.all([this.worker.close(true), this.queue.close()]);
  }

  protected round(): Promise<unknown> {
    const number = this.added++;
    return this.queue.add('job', { number }, { delay: number % 3 === 1 ? 200 : 0 });
  }

  private work({ data: { number }, attemptsMade }: Job): number {
    this.attempts.push(`${number}.${attemptsMade}`);
    if (failsFirst(number) && attemptsMade === 0) throw new Error('the first attempt fails');
    this.worked++;
    return number;
  }

  private async settles(holds: (counts: Record<string, number>) => boolean): Promise<void> {
    await settles(() => this.queue.getJobCounts(), holds, DRAIN_MS, 'BullMQ finishes its jobs');
  }
}

function failsFirst(number: number): boolean {
  return number % 3 === 2;
}

/** A time series, whose rule sums its samples into a series of another slot. */
export class SummedSeries extends Rounds {
  private readonly client: Redis;

  constructor(port: number) {
    super();
    this.client = new Redis(port, '127.0.0.1').on('error', (error) => this.errors.push(error.message));
    this.begin();
  }

  async check(): Promise<void> {
    await this.end();
    expect(this.errors).toEqual([]);
    const range = (key: string): Promise<unknown> => this.client.call('TS.RANGE', key, '-', '+');
    const samples = (length: number, step: number): unknown =>
      Array.from({ length }, (_, i) => [i * step, String(step)]);
    expect(await range('latency:raw')).toEqual(samples(this.done, 1));
    const closed = Math.floor((this.done - 1) / SAMPLES_PER_BUCKET);
    expect(await range('latency:sums')).toEqual(samples(closed, SAMPLES_PER_BUCKET));
  }

  close(): void {
    void this.end();
    this.client.disconnect();
  }

  protected async round(): Promise<unknown> {
    const { client } = this;
    if (this.done === 0) {
      for (const key of ['latency:raw', 'latency:sums']) await client.call('TS.CREATE', key);
      await client.call(
        'TS.CREATERULE',
        'latency:raw',
        'latency:sums',
        'AGGREGATION',
        'sum',
        SAMPLES_PER_BUCKET,
      );
    }
    return client.call('TS.ADD', 'latency:raw', this.done, 1);
  }
}
