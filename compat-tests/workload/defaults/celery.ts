import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { FOLDER, PYTHON } from '../../programs/list.js';
import { mustBe } from '../activity.js';
import { type Library, LibraryError, type Site } from './application.js';

/** One child process does all tasks, because it remembers which it has rejected. */
const WORKER = ['-m', 'celery', '--quiet', '-A', 'celery_defaults', 'worker', '--concurrency', '1'];

/** A producer and a worker, with the cluster as broker and as the store of results. */
export class Celery implements Library {
  readonly name = 'Celery';
  private readonly producer: ChildProcessWithoutNullStreams;
  private worker: ChildProcessWithoutNullStreams;
  private readonly startWorker: () => ChildProcessWithoutNullStreams;
  private readonly answers: AsyncIterator<string>;
  /** The number that each accepted task has to square, by the task's id. */
  private readonly accepted = new Map<string, number>();
  private output = '';

  constructor({ port, failed }: Site) {
    const env = { ...process.env, REDIS_URL: `redis://127.0.0.1:${port}`, PYTHONDONTWRITEBYTECODE: '1' };
    const start = (args: readonly string[]): ChildProcessWithoutNullStreams => {
      const child = spawn(PYTHON, args, { cwd: FOLDER, env, detached: true });
      child.stdin.on('error', () => {});
      child.stderr.on('data', (bytes) => {
        this.output += bytes;
      });
      child.on('exit', () => failed(new Error(`${args.join(' ')} has ended:\n${this.output}`)));
      return child;
    };
    this.producer = start(['celery_defaults.py']);
    this.startWorker = () => start(WORKER);
    this.worker = this.startWorker();
    this.answers = createInterface(this.producer.stdout)[Symbol.asyncIterator]();
  }

  round(number: number): Promise<void> {
    return this.run('square', number);
  }

  /** Runs a task that the worker first puts back into the queue. Call it while no round is under way. */
  requeues(): Promise<void> {
    return this.run('square_after_requeue', -1 - this.accepted.size);
  }

  /**
   * Kills the worker, and starts another after `outage`. A worker of Celery 5.2 that has lost its broker may
   * reconnect and yet take no more tasks, with Redis too (celery/kombu#2492).
   */
  async withoutWorker(outage: () => Promise<unknown>): Promise<void> {
    this.worker.removeAllListeners('exit');
    process.kill(-this.worker.pid!, 'SIGKILL');
    await outage();
    this.worker = this.startWorker();
  }

  async check(): Promise<void> {
    const results = (await this.ask('stored', [...this.accepted.keys()])) as unknown[];
    const wrong = [...this.accepted.values()].filter((number, i) => results[i] !== number ** 2);
    mustBe('tasks without their result', wrong, []);
  }

  end(): void {
    // The worker's children are in its process group.
    for (const { pid, exitCode, signalCode } of [this.producer, this.worker])
      if (exitCode === null && signalCode === null) process.kill(-pid!, 'SIGKILL');
  }

  private async run(task: string, number: number): Promise<void> {
    this.accepted.set(String(await this.ask('send', task, number)), number);
    mustBe(`${task} of ${number}`, await this.ask('wait', number), number ** 2);
  }

  private async ask(...request: unknown[]): Promise<unknown> {
    this.producer.stdin.write(`${JSON.stringify(request)}\n`);
    const { done, value: line } = await this.answers.next();
    if (done) throw new Error('the producer has ended');
    const { value, error } = JSON.parse(line);
    if (error !== undefined) throw new LibraryError(`${error}\n${this.output.slice(-2000)}`);
    return value;
  }
}
