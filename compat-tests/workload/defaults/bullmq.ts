import { settles } from '../../harness/waiting.js';
import { bullmq, type Job, type Queue, type Worker } from '../../programs/bullmq-library.js';
import { mustBe } from '../activity.js';
import { Tally } from '../ledger.js';
import { called, type Library, LibraryError, type Site } from './application.js';

const PILED_JOBS = 20;

/** A queue and its worker. Every accepted job must complete once, with its result. */
export class BullMq implements Library {
  readonly name = 'BullMQ';
  private readonly queue: Queue;
  private readonly worker: Worker;
  private readonly added = new Tally();
  private readonly open = new Set<string>();
  private readonly worked: string[] = [];
  private jobs = 0;
  private isPaused = false;

  constructor({ port, prefix, failed }: Site) {
    const { Queue, Worker } = bullmq();
    const options = { connection: { host: '127.0.0.1', port } };
    const square = async ({ id, data }: Job): Promise<number> => {
      this.worked.push(id);
      return data.number ** 2;
    };
    this.queue = new Queue(`${prefix}squares`, options);
    this.worker = new Worker(`${prefix}squares`, square, options);
    this.worker.on('completed', ({ id }: Job) => this.open.delete(id));
    for (const end of [this.queue, this.worker])
      end.on('error', ({ message }: Error) => failed(new LibraryError(message)));
  }

  async round(): Promise<void> {
    await this.add();
    await settles(
      () => [...this.open],
      (open) => open.length === 0 || this.isPaused,
      undefined,
      'jobs end',
    );
  }

  /** Pauses the queue, and leaves jobs waiting in it. */
  async pileUp(): Promise<void> {
    this.isPaused = true;
    await this.queue.pause();
    for (let i = 0; i < PILED_JOBS; i++) await this.add();
  }

  async resume(): Promise<void> {
    await this.queue.resume();
    this.isPaused = false;
  }

  async check(): Promise<void> {
    this.added.check('jobs that were worked on', this.worked);
    const completed = await this.queue.getCompleted();
    this.added.check(
      'completed jobs',
      completed.map(({ id }) => id),
    );
    for (const { id, data, returnvalue } of completed) mustBe(id, returnvalue, data.number ** 2);
  }

  async end(): Promise<void> {
    await Promise.all([this.worker.close(true), this.queue.close()]);
  }

  private async add(): Promise<void> {
    const number = ++this.jobs;
    // With an id, a job is added only once if the library repeats the command.
    const jobId = `job-${number}`;
    this.added.note(jobId, 'unknown');
    this.open.add(jobId);
    await called(this.queue.add('square', { number }, { jobId })).catch((error) => {
      this.open.delete(jobId);
      throw error;
    });
    this.added.note(jobId, 'done');
  }
}
