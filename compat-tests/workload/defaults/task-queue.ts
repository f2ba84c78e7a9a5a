import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { FOLDER } from '../../programs/list.js';
import { LibraryError, type Site } from './application.js';

type Argv = readonly [program: string, ...args: string[]];

/**
 * The two processes of a task queue in another language. The producer reads requests from its input, one JSON
 * array a line, and answers each with a line.
 */
export class TaskQueue {
  private readonly producer: ChildProcessWithoutNullStreams;
  private worker: ChildProcessWithoutNullStreams;
  private readonly answers: AsyncIterator<string>;
  /** What both have logged. */
  protected output = '';

  constructor(
    private readonly site: Site,
    producerArgv: Argv,
    private readonly workerArgv: Argv,
  ) {
    this.producer = this.start(producerArgv);
    this.worker = this.startWorker();
    this.answers = createInterface(this.producer.stdout)[Symbol.asyncIterator]();
  }

  /** Kills the worker, and starts another after `outage`. */
  async withoutWorker(outage: () => Promise<unknown>): Promise<void> {
    this.worker.removeAllListeners('exit');
    process.kill(-this.worker.pid!, 'SIGKILL');
    await outage();
    this.worker = this.startWorker();
  }

  end(): void {
    // The worker's children are in its process group.
    for (const { pid, exitCode, signalCode } of [this.producer, this.worker])
      if (exitCode === null && signalCode === null) process.kill(-pid!, 'SIGKILL');
  }

  protected async ask(...request: unknown[]): Promise<unknown> {
    this.producer.stdin.write(`${JSON.stringify(request)}\n`);
    const { done, value: line } = await this.answers.next();
    if (done) throw new Error('the producer has ended');
    const { value, error } = JSON.parse(line);
    if (error !== undefined) throw new LibraryError(`${error}\n${this.output.slice(-2000)}`);
    return value;
  }

  private startWorker(): ChildProcessWithoutNullStreams {
    const worker = this.start(this.workerArgv);
    worker.stdout.on('data', this.log);
    return worker;
  }

  private start([program, ...args]: Argv): ChildProcessWithoutNullStreams {
    const { port, failed } = this.site;
    const env = { ...process.env, REDIS_URL: `redis://127.0.0.1:${port}`, PYTHONDONTWRITEBYTECODE: '1' };
    const child = spawn(program, args, { cwd: FOLDER, env, detached: true });
    child.stdin.on('error', () => {});
    child.stderr.on('data', this.log);
    child.on('exit', () => failed(new Error(`${args.join(' ')} has ended:\n${this.output.slice(-4000)}`)));
    return child;
  }

  private readonly log = (bytes: Buffer): void => {
    this.output += bytes;
  };
}
