import { mustBe } from '../activity.js';
import type { Library, Site } from './application.js';
import { TaskQueue } from './task-queue.js';

/** In the order in which the worker's threads pop. */
export const QUEUES = ['critical', 'default'] as const;
const JOBS_PER_QUEUE = 3;

/** A producer, and a worker for two queues. Each job counts its own runs. */
export class Sidekiq extends TaskQueue implements Library {
  readonly name = 'Sidekiq';
  private readonly accepted: string[] = [];

  constructor(site: Site) {
    const queues = QUEUES.flatMap((queue) => ['-q', queue]);
    super(site, ['ruby', 'sidekiq_defaults.rb'], ['sidekiq', '-r', './sidekiq_defaults.rb', ...queues]);
  }

  /** The worker's warnings and errors, such as a failed fetch, after which it goes on. */
  get complaints(): string[] {
    return this.output.split('\n').filter((line) => / (WARN|ERROR): /.test(line));
  }

  async round(number: number): Promise<void> {
    const names: string[] = [];
    for (let i = 0; i < JOBS_PER_QUEUE; i++)
      for (const queue of QUEUES) {
        const name = `job ${number} ${queue} ${i}`;
        await this.ask('send', queue, name);
        for (const list of [names, this.accepted]) list.push(name);
      }
    await this.ask('wait', names);
  }

  async check(): Promise<void> {
    await this.ask('wait', this.accepted);
    const runs = (await this.ask('runs', this.accepted)) as unknown[];
    mustBe(
      'jobs that have not run exactly once',
      this.accepted.filter((_, i) => runs[i] !== '1'),
      [],
    );
  }
}
