import type { EventEmitter } from 'node:events';
import { library } from '../../programs/list.js';

export interface JobOptions {
  readonly jobId: string;
  readonly delay?: number;
  readonly lifo?: boolean;
  readonly removeOnComplete?: number;
}

type Work = (job: { readonly id: string }) => Promise<void>;

/** A queue or a worker, with its connections. */
export interface End extends EventEmitter {
  close(force?: boolean): Promise<void>;
  disconnect(): Promise<void>;
}

/** The methods of a queue. The comments say which of them only one library has. */
export interface Queue extends End {
  add(name: string, data: object, options: JobOptions): Promise<unknown>;
  addBulk(jobs: readonly { name: string; data: object; opts: JobOptions }[]): Promise<unknown>;
  pause(): Promise<void>;
  obliterate(): Promise<void>;
  retryJobs(): Promise<void>;
  /** BullMQ takes the limit and then the state, and Bull the state and then the limit. */
  clean(graceMs: number, ...limitAndState: (number | string)[]): Promise<string[]>;
  /** BullMQ. */
  drain(): Promise<void>;
  /** BullMQ. */
  promoteJobs(): Promise<void>;
  /** BullMQ. Resolves with 1 if it has removed the job and its children. */
  remove(id: string): Promise<number>;
  /** Bull. */
  empty(): Promise<void>;
}

export interface Worker {
  readonly end: End;
  /** Runs the check that the worker's own timer runs every 30 seconds. */
  checkStalled(): Promise<void>;
}

/** BullMQ and Bull name their keys and events alike. This is how they differ. */
export interface BullLibrary {
  readonly name: 'bullmq' | 'bull';
  queue(name: string, port: number): Queue;
  worker(name: string, port: number, work: Work): Worker;
}

interface Flow {
  readonly name: string;
  readonly queueName: string;
  readonly data: object;
  readonly opts: JobOptions;
  readonly children?: readonly Flow[];
}

/** The libraries' own types are not there before they are installed. */
interface BullMQ {
  Queue: new (name: string, options: object) => Queue;
  Worker: new (name: string, work: Work, options: object) => End & { moveStalledJobsToWait(): Promise<void> };
  FlowProducer: new (options: object) => End & { add(flow: Flow): Promise<unknown> };
}

type Bull = new (
  name: string,
  options: object,
) => Queue & { process(name: string, work: Work): Promise<void>; moveUnlockedJobsToWait(): Promise<void> };

export const JOB_NAME = 'mail';
export const JOB_DATA = { to: 'somebody@example.com', subject: 'Your order is on its way' };

const at = (port: number): object => ({ host: '127.0.0.1', port });
const bullmq = (): BullMQ => library('bullmq') as BullMQ;
const bull = (): Bull => library('bull') as Bull;

export const BULLMQ: BullLibrary = {
  name: 'bullmq',
  queue: (name, port) => new (bullmq().Queue)(name, { connection: at(port) }),
  worker(name, port, work) {
    const end = new (bullmq().Worker)(name, work, { connection: at(port) });
    return { end, checkStalled: () => end.moveStalledJobsToWait() };
  },
};

export const BULL: BullLibrary = {
  name: 'bull',
  queue: (name, port) => new (bull())(name, { redis: at(port) }),
  worker(name, port, work) {
    const end = new (bull())(name, { redis: at(port) });
    end.process(JOB_NAME, work).catch((error: Error) => end.emit('error', error));
    return { end, checkStalled: () => end.moveUnlockedJobsToWait() };
  },
};

export async function addFlow(port: number, flow: Flow): Promise<void> {
  const producer = new (bullmq().FlowProducer)({ connection: at(port) });
  await producer.add(flow).finally(() => producer.close());
}
