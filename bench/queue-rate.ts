import type { EventEmitter } from 'node:events';
import { bullmq } from '../compat-tests/programs/bullmq-library.js';
import { within } from './measure.js';
import type { System } from './systems.js';

/** How many jobs got through in the time given, and how many that is a second. */
export interface Progress {
  readonly jobs: number;
  readonly rate: number;
}

type Address = Pick<System, 'host' | 'ports'>;

const ADDED_AT_ONCE = 500;
const CONCURRENCY = 20;

/** Adds jobs to a queue of BullMQ, with the library's defaults. Rejects when the library meets an error. */
export async function addJobs(
  system: Address,
  name: string,
  jobs: number,
  limitMs: number,
): Promise<Progress> {
  const { Queue } = bullmq();
  const queue = new Queue(name, { connection: connectionTo(system) });
  const began = performance.now();
  let added = 0;
  const add = async (): Promise<void> => {
    while (added < jobs) {
      const length = Math.min(ADDED_AT_ONCE, jobs - added);
      await queue.addBulk(Array.from({ length }, (_, i) => ({ name: 'job', data: { number: added + i } })));
      added += length;
    }
  };
  try {
    await within(limitMs, Promise.race([add(), firstError(queue)]));
    return progress(added, began);
  } finally {
    await within(limitMs, queue.close());
  }
}

/** One worker does so many of the jobs that wait. Rejects when the library meets an error. */
export async function doJobs(
  system: Address,
  name: string,
  jobs: number,
  limitMs: number,
): Promise<Progress> {
  const { Worker } = bullmq();
  const began = performance.now();
  const worker = new Worker(name, async () => 1, {
    connection: connectionTo(system),
    concurrency: CONCURRENCY,
  });
  let done = 0;
  const allDone = new Promise<void>((resolve) => worker.on('completed', () => ++done === jobs && resolve()));
  try {
    await within(limitMs, Promise.race([allDone, firstError(worker)]));
    return progress(done, began);
  } finally {
    await within(limitMs, worker.close(true));
  }
}

function connectionTo({ host = '127.0.0.1', ports }: Address): object {
  return { host, port: ports[0] };
}

function firstError(end: EventEmitter): Promise<never> {
  return new Promise((_, reject) => end.on('error', reject));
}

function progress(jobs: number, began: number): Progress {
  return { jobs, rate: (jobs * 1000) / (performance.now() - began) };
}
