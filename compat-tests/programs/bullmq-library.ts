import type { EventEmitter } from 'node:events';
import { library } from './list.js';

export interface Job {
  readonly id: string;
  readonly data: { readonly number: number };
  readonly attemptsMade: number;
  readonly returnvalue: unknown;
}

export interface Queue extends EventEmitter {
  add(name: string, data: Job['data'], options?: object): Promise<Job>;
  addBulk(jobs: readonly { name: string; data: Job['data'] }[]): Promise<Job[]>;
  getJobCounts(): Promise<Record<string, number>>;
  getCompleted(): Promise<Job[]>;
  promoteJobs(options: { count: number }): Promise<void>;
  pause(): Promise<void>;
  resume(): Promise<void>;
  close(): Promise<void>;
  disconnect(): Promise<void>;
}

export interface Worker extends EventEmitter {
  pause(): Promise<void>;
  resume(): Promise<void>;
  close(force: boolean): Promise<void>;
}

interface BullMQ {
  Queue: new (name: string, options: object) => Queue;
  Worker: new (name: string, work: (job: Job) => Promise<number>, options: object) => Worker;
}

/**
 * What tests and benchmarks use of BullMQ in their own process. Its own types are not there before it is
 * installed.
 */
export function bullmq(): BullMQ {
  return library('bullmq') as BullMQ;
}
