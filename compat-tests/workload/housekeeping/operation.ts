import type { Look } from './look.js';

/** Where an operation takes place. */
export interface Scene {
  /** The size of the pile. */
  readonly jobs: number;
  /** The port of the producer and of the operation. Its node is never killed. */
  readonly port: number;
  /** One port for each worker. Only the first can lead to a node that is killed. */
  readonly workerPorts: readonly number[];
  readonly look: Look;
  readonly patienceMs: number;
  hasKilled(): boolean;
  /** Notes something that must not happen. The trial goes on. */
  complain(problem: string): void;
}

/** Where the jobs are once the workers have stopped. Each list has an id as often as the job is there. */
export interface Census {
  /** A worker has run these. */
  readonly worked: readonly string[];
  readonly waiting: readonly string[];
  /** These were given to a worker that has not finished them. */
  readonly active: readonly string[];
  /** These have data on the server, or a place in a set of finished or delayed jobs. */
  readonly stored: readonly string[];
}

/** One queue of a library, with workers and a producer that have the library's default settings. */
export interface LiveQueue {
  /** The ids of the producer's jobs that the server has acknowledged. */
  added(): readonly string[];
  /** Resolves with the ids of the pile. */
  pileUp(): Promise<readonly string[]>;
  /** Starts the workers and the producer. */
  start(): Promise<void>;
  /** Resolves when every worker has finished some more jobs. */
  goesOn(): Promise<void>;
  /** Does what must precede the operation, and is not timed. */
  prepare(): Promise<void>;
  operate(): Promise<void>;
  /** Stops the producer, and lets the workers finish their current jobs. */
  finish(): Promise<Census>;
  /** Ends all connections and processes, whatever their state. */
  close(): Promise<void>;
}

export interface Effect {
  /** After the operation each job of the pile is gone, or is due to run exactly once. */
  readonly pile: 'gone' | 'due';
  /** The operation also removes the producer's waiting jobs. */
  readonly removesWaiting?: boolean;
}

export interface Operation extends Effect {
  readonly library: 'bullmq' | 'bull' | 'sidekiq';
  /** The library and the operation, as in `bullmq-clean`. */
  readonly name: string;
  open(scene: Scene): LiveQueue;
}

export const DAY_MS = 86_400_000;

export function pileIds(count: number): string[] {
  return Array.from({ length: Math.ceil(count) }, (_, i) => `pile-${i}`);
}

export function inBatches<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) =>
    items.slice(i * size, (i + 1) * size),
  );
}
