import { setTimeout as pause } from 'node:timers/promises';
import { settles } from '../../harness/waiting.js';
import {
  type BullLibrary,
  type End,
  JOB_DATA,
  JOB_NAME,
  type JobOptions,
  type Queue,
  type Worker,
} from './bull-libraries.js';
import { BATCH } from './look.js';
import { type Census, inBatches, type LiveQueue, type Scene } from './operation.js';

export const QUEUE = 'mail';
export const UNSERVED_QUEUE = 'unserved';

const ADD_EVERY_MS = 10;
/** Jobs take longer than the producer's pause, so that a lock is held at nearly every moment. */
const JOB_MS = 20;
/** A worker goes on if it finishes so many more jobs. */
export const JOBS_OF_A_WORKER = 4;
/** `close` gives up on a library that still waits for its server after this time. */
const CLOSE_MS = 2000;

const CUT = /connection is closed|ECONNRESET|ECONNREFUSED|EPIPE/i;
/** The library repeats a command whose reply it has lost, and then finds the job finished. */
const REPEATED = /(?:Missing (?:lock|key) for job|^Job(?= \S+ is not in the active state)) ([\w-]+)/;

export function keyOf(name: string, queue = QUEUE): string {
  return `bull:${queue}:${name}`;
}

export interface Steps {
  pileUp(live: BullQueue): Promise<readonly string[]>;
  prepare?(live: BullQueue): Promise<unknown>;
  operate(live: BullQueue): Promise<unknown>;
}

/** A live queue of BullMQ or Bull. */
export class BullQueue implements LiveQueue {
  /** The operator's connection. The producer has its own. */
  readonly queue: Queue;
  readonly workers: Worker[] = [];
  /** The options of the producer's next jobs. */
  jobOptions: Partial<JobOptions> = {};
  pile: readonly string[] = [];
  private readonly ends: End[] = [];
  private readonly acknowledged: string[] = [];
  private readonly worked: string[] = [];
  private readonly completedBy: number[] = [];
  private producing: Promise<void> | undefined;
  private isOn = true;
  private jobInFlight: string | undefined;

  constructor(
    private readonly library: BullLibrary,
    private readonly steps: Steps,
    readonly scene: Scene,
  ) {
    this.queue = this.connect('operator');
  }

  added(): readonly string[] {
    return this.acknowledged;
  }

  async pileUp(): Promise<readonly string[]> {
    this.pile = await this.steps.pileUp(this);
    return this.pile;
  }

  async start(): Promise<void> {
    for (const port of this.scene.workerPorts) this.startWorker(port);
    this.producing = this.produce(this.connect('producer'));
  }

  async goesOn(): Promise<void> {
    const before = [...this.completedBy];
    await settles(
      () => this.completedBy.map((count, i) => count - before[i]),
      (counts) => counts.every((count) => count >= JOBS_OF_A_WORKER),
      this.scene.patienceMs,
      'every worker finishes jobs',
    );
  }

  async prepare(): Promise<void> {
    await this.steps.prepare?.(this);
  }

  async operate(): Promise<void> {
    await this.steps.operate(this);
  }

  async finish(): Promise<Census> {
    this.isOn = false;
    await this.producing;
    await Promise.all(this.workers.map(({ end }) => end.close()));
    const lists = [keyOf('active'), keyOf('wait'), keyOf('paused'), keyOf('wait', UNSERVED_QUEUE)];
    const sets = ['completed', 'failed', 'delayed', 'waiting-children'].map((name) => keyOf(name));
    const ranges = await this.scene.look.ranges([
      ...lists.map((key) => ['LRANGE', key, '0', '-1']),
      ...sets.map((key) => ['ZRANGE', key, '0', '-1']),
    ]);
    const [active, ...waiting] = ranges.slice(0, lists.length);
    const stored = [...ranges.slice(lists.length).flat(), ...(await this.withHash(waiting.flat()))];
    return { worked: this.worked, waiting: waiting.flat(), active, stored };
  }

  async close(): Promise<void> {
    this.isOn = false;
    const inTime = (end: (one: End) => Promise<void>): Promise<unknown> =>
      Promise.race([Promise.allSettled(this.ends.map(end)), pause(CLOSE_MS, undefined, { ref: false })]);
    await inTime((end) => end.close(true));
    await inTime((end) => end.disconnect());
  }

  /** The jobs of the pile that have a hash. Those that are known to wait are not looked up. */
  private async withHash(waiting: readonly string[]): Promise<string[]> {
    const { look } = this.scene;
    const known = new Set(waiting);
    const exists = (ids: readonly string[]): string[] => [
      'EXISTS',
      ...ids.flatMap((id) => [keyOf(id), keyOf(id, UNSERVED_QUEUE)]),
    ];
    const found: string[] = [];
    for (const ids of inBatches(
      this.pile.filter((id) => !known.has(id)),
      BATCH,
    )) {
      if ((await look.ask(...exists(ids))) === 0) continue;
      const counts = await look.all(ids.map((id) => exists([id])));
      found.push(...ids.filter((_, i) => counts[i] !== 0));
    }
    return found;
  }

  private connect(who: string): Queue {
    const queue = this.library.queue(QUEUE, this.scene.port);
    queue.on('error', ({ message }: Error) => this.scene.complain(`${who}: ${message}`));
    this.ends.push(queue);
    return queue;
  }

  private startWorker(port: number): void {
    const number = this.completedBy.push(0) - 1;
    const worker = this.library.worker(QUEUE, port, async ({ id }) => {
      this.worked.push(id);
      await pause(JOB_MS);
    });
    const failed = ({ message }: Error): void => {
      if (number > 0 || !this.isDueToKill(message)) this.scene.complain(`worker ${number + 1}: ${message}`);
    };
    worker.end.on('completed', () => this.completedBy[number]++);
    worker.end.on('error', failed);
    for (const event of ['failed', 'lock-extension-failed'])
      worker.end.on(event, (_job: unknown, error: Error) => failed(error));
    this.workers.push(worker);
    this.ends.push(worker.end);
  }

  /** The worker at a killed node loses its connection, and with it the reply for at most one job. */
  private isDueToKill(message: string): boolean {
    if (!this.scene.hasKilled()) return false;
    if (CUT.test(message)) return true;
    const id = REPEATED.exec(message)?.[1];
    this.jobInFlight ??= id;
    return id !== undefined && id === this.jobInFlight;
  }

  private async produce(producer: Queue): Promise<void> {
    for (let number = 0; this.isOn; number++) {
      const jobId = `live-${number}`;
      await producer.add(JOB_NAME, JOB_DATA, { ...this.jobOptions, jobId }).then(
        () => this.acknowledged.push(jobId),
        ({ message }: Error) => this.scene.complain(`producer: ${message}`),
      );
      await pause(ADD_EVERY_MS);
    }
  }
}
