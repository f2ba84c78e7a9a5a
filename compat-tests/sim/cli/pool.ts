import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { RunOptions } from '../run-seed.js';

const WORKER = fileURLToPath(new URL('./worker.js', import.meta.url));
/**
 * V8 flags for the workers, which trade memory for processor time. Each CPU already runs a worker, so extra
 * garbage collector threads only cost time, and pauses do no harm. The young generation is large because most
 * objects are short-lived.
 */
export const V8_FLAGS = [
  '--single-threaded-gc',
  '--no-incremental-marking',
  '--no-flush-bytecode',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=500',
  '--heap-growing-percent=400',
  // Without this flag, the memory of every few Lua states causes a full collection.
  '--external-memory-accounted-in-global-limit',
];

/** A seed to run, or a mutant to look for. */
export type Job = RunOptions | { readonly mutant: string; readonly mostSeeds: number };

/**
 * Runs the jobs in `workers` child processes. `visit` gets each job's result, or undefined if the process
 * died during the job. If `visit` returns false, no further jobs start.
 */
export function doAll<J extends Job, Result>(
  jobs: Iterator<J>,
  workers: number,
  visit: (job: J, result: Result | undefined) => boolean,
): Promise<unknown> {
  let stopped = false;
  const next = (): J | undefined => (stopped ? undefined : (jobs.next().value ?? undefined));
  const keep = (job: J, result: Result | undefined): void => {
    if (!visit(job, result)) stopped = true;
  };
  return Promise.all(Array.from({ length: workers }, () => work(next, keep)));
}

/** Runs jobs one at a time in a child process, and starts a new process whenever one dies. */
async function work<J extends Job, Result>(
  next: () => J | undefined,
  keep: (job: J, result: Result | undefined) => void,
): Promise<void> {
  let child: ChildProcess | undefined;
  for (let job = next(); job !== undefined; job = next()) {
    child ??= fork(WORKER, { execArgv: [...process.execArgv, ...V8_FLAGS] });
    const result = await ask<Result>(child, job);
    if (result === undefined) child = undefined;
    keep(job, result);
  }
  child?.disconnect();
}

function ask<Result>(child: ChildProcess, job: Job): Promise<Result | undefined> {
  return new Promise((resolve) => {
    const died = (): void => resolve(undefined);
    child.once('exit', died);
    child.once('message', (result) => {
      child.off('exit', died);
      resolve(result as Result);
    });
    child.send(job);
  });
}
