import { PYTHON } from '../../programs/list.js';
import { mustBe } from '../activity.js';
import type { Library, Site } from './application.js';
import { TaskQueue } from './task-queue.js';

/** One child process does all tasks, because it remembers which it has rejected. */
const WORKER = ['-m', 'celery', '--quiet', '-A', 'celery_defaults', 'worker', '--concurrency', '1'];

/**
 * A producer and a worker, with the cluster as broker and as the store of results. A worker of Celery 5.2
 * that has lost its broker may reconnect and yet take no more tasks, with Redis too (celery/kombu#2492). So
 * cut it off only `withoutWorker`.
 */
export class Celery extends TaskQueue implements Library {
  readonly name = 'Celery';
  /** While set, each round also has a task that the worker first puts back into the queue. */
  requeues = false;
  /** The number that each accepted task has to square, by the task's id. */
  private readonly accepted = new Map<string, number>();

  constructor(site: Site) {
    super(site, [PYTHON, 'celery_defaults.py'], [PYTHON, ...WORKER]);
  }

  async round(number: number): Promise<void> {
    await this.run('square', number);
    if (this.requeues) await this.run('square_after_requeue', -number);
  }

  async check(): Promise<void> {
    const results = (await this.ask('stored', [...this.accepted.keys()])) as unknown[];
    const wrong = [...this.accepted.values()].filter((number, i) => results[i] !== number ** 2);
    mustBe('tasks without their result', wrong, []);
  }

  private async run(task: string, number: number): Promise<void> {
    this.accepted.set(String(await this.ask('send', task, number)), number);
    mustBe(`${task} of ${number}`, await this.ask('wait', number), number ** 2);
  }
}
