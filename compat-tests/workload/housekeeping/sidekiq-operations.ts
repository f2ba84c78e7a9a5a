import { resolve } from 'node:path';
import { TestProcess } from '../../harness/process.js';
import { settles } from '../../harness/waiting.js';
import { FOLDER } from '../../programs/list.js';
import {
  type Census,
  DAY_MS,
  type Effect,
  type LiveQueue,
  type Operation,
  pileIds,
  type Scene,
} from './operation.js';

const PROGRAM = resolve(FOLDER, 'sidekiq_housekeeping.rb');
/** The worker goes on if it runs so many more jobs. It has ten threads. */
const SOME_JOBS = 20;
/** Sidekiq logs failed jobs and errors of its own threads. Its advice about a slow network is no error. */
const TROUBLE = /^.* (WARN|ERROR): (?!Your Redis network connection).*$/gm;

interface Row extends Effect {
  readonly set: 'schedule' | 'dead';
  /** The jobs' scores are so many days from now. */
  readonly days: number;
  /** Sidekiq's default limit of the set, where the operation would not meet a larger one. */
  readonly atMost?: number;
}

/** The Ruby program has the operations under these names. */
const ROWS: Record<string, Row> = {
  enqueueScheduled: { pile: 'due', set: 'schedule', days: -1 },
  clearScheduled: { pile: 'gone', set: 'schedule', days: 1 },
  retryDead: { pile: 'due', set: 'dead', days: -1, atMost: 10_000 },
  trimDead: { pile: 'gone', set: 'dead', days: -365 },
};

export const SIDEKIQ_OPERATIONS: readonly Operation[] = Object.entries(ROWS).map(([name, row]) => ({
  library: 'sidekiq',
  name: `sidekiq-${name}`,
  pile: row.pile,
  open: (scene) => new SidekiqQueue(name, row, scene),
}));

/**
 * A Sidekiq process and a producer. Both use a node that is not killed, because Sidekiq loses a job with the
 * reply to its `BRPOP`, on Redis too.
 */
class SidekiqQueue implements LiveQueue {
  private worker: TestProcess | undefined;
  private producer: TestProcess | undefined;

  constructor(
    private readonly name: string,
    private readonly row: Row,
    private readonly scene: Scene,
  ) {}

  added(): readonly string[] {
    return this.producer?.output.match(/(?<=^added ).*(?=\n)/gm) ?? [];
  }

  async pileUp(): Promise<readonly string[]> {
    const { set, days, atMost = Infinity } = this.row;
    const ids = pileIds(Math.min(this.scene.jobs, atMost));
    const time = Date.now() + days * DAY_MS;
    const job = (id: string, i: number): string =>
      JSON.stringify({
        class: 'Note',
        args: [id],
        queue: 'default',
        retry: true,
        jid: String(i).padStart(24, '0'),
      });
    await this.scene.look.fill(
      ['ZADD', set],
      ids.map((id, i) => [String((time + i) / 1000), job(id, i)]),
    );
    return ids;
  }

  async start(): Promise<void> {
    const environment = { REDIS_URL: `redis://127.0.0.1:${this.scene.port}` };
    this.worker = new TestProcess('sidekiq', ['-r', PROGRAM], environment);
    this.producer = new TestProcess('ruby', [PROGRAM, this.name], environment);
    await this.producer.says(/^added/m, this.scene.patienceMs);
  }

  async goesOn(): Promise<void> {
    const worked = async (): Promise<number> => Number(await this.scene.look.ask('LLEN', 'worked'));
    const wanted = (await worked()) + SOME_JOBS;
    await settles(worked, (count) => count >= wanted, this.scene.patienceMs, `Sidekiq runs ${wanted} jobs`);
  }

  async prepare(): Promise<void> {}

  async operate(): Promise<void> {
    this.producer!.signal('SIGUSR1');
    await this.producer!.says(/^operated/m, this.scene.patienceMs).catch(() => {
      throw new Error(`the operation did not end: ${this.producerErrors()}`);
    });
  }

  async finish(): Promise<Census> {
    const { look, complain } = this.scene;
    const [producerCode, workerCode] = await Promise.all([this.producer!.stop(), this.worker!.stop()]);
    if (producerCode !== 0) complain(`producer: ${this.producerErrors()}`);
    if (workerCode !== 0) complain(`worker: exit code ${workerCode}`);
    for (const line of this.worker!.output.match(TROUBLE) ?? []) complain(`worker: ${line}`);
    const [worked, waiting, ...sets] = await look.ranges([
      ...['worked', 'queue:default'].map((key) => ['LRANGE', key, '0', '-1']),
      ...['schedule', 'retry', 'dead'].map((key) => ['ZRANGE', key, '0', '-1']),
    ]);
    const idOf = (job: string): string => JSON.parse(job).args[0];
    return { worked, waiting: waiting.map(idOf), active: [], stored: sets.flat().map(idOf) };
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.worker?.stop('SIGKILL'), this.producer?.stop('SIGKILL')]);
  }

  private producerErrors(): string {
    return this.producer!.output.match(/^.*Error.*$/m)?.[0] ?? 'no error was printed';
  }
}
