import { setTimeout as pause } from 'node:timers/promises';
import { Balancer } from '../harness/balancer.js';
import { settles } from '../harness/waiting.js';
import { bullmq, type Job, type Queue, type Worker } from '../programs/bullmq-library.js';
import { type Activity, mustBe, type Round, type Tagged } from './activity.js';
import { Tally } from './ledger.js';
import type { Nodes } from './nodes.js';
import type { Referee, Session } from './session.js';

const QUEUE = 'squares';
/** The producer waits while so many jobs are not done. */
const MOST_OPEN = 6;
const WORKER = {
  concurrency: 2,
  // No lock ends because the machine is busy: see `endLocks`.
  lockDuration: 3_600_000,
  stalledInterval: 1000,
  maxStalledCount: 100,
  runRetryDelay: 100,
  drainDelay: 1,
};
/** What the library says of a connection, which it opens again by itself. */
const CUT = /connection is closed|ECONNRESET|EPIPE/i;

/**
 * A queue and a worker of BullMQ behind a load balancer. Some jobs are delayed, and some fail at their first
 * attempt. Every job that was accepted must end as completed, with its result, and is worked on a second time
 * only if the library met an error or an outage while the job was open.
 */
export class Jobs implements Activity {
  readonly name = 'BullMQ';
  private readonly prefix: string;
  private readonly balancer: Balancer<string>;
  private queue: Queue | undefined;
  private worker: Worker | undefined;
  private readonly added = new Tally();
  private readonly open = new Set<string>();
  private readonly worked = new Map<string, number>();
  /** Jobs that the worker has yet to see completed. */
  private readonly unconfirmed = new Set<string>();
  private readonly mayRepeat = new Set<string>();

  constructor(
    prefix: string,
    tagged: Tagged,
    private readonly nodes: Nodes,
    private readonly referee: Referee,
    isOutage: () => boolean,
  ) {
    this.prefix = tagged(prefix);
    let turn = 0;
    const inTurn = (): string[] => {
      const serving = nodes.serving();
      const first = turn++ % serving.length;
      return [...serving.slice(first), ...serving.slice(0, first)];
    };
    this.balancer = new Balancer(inTurn, (address) => nodes.dial(address));
    // A killed node's connection may end without an error. The library then sends its commands again, and
    // says nothing of the lost replies.
    this.balancer.onCut = () => {
      if (isOutage()) this.mayHaveLostReplies();
    };
  }

  async begin(): Promise<void> {
    const { Queue, Worker } = bullmq();
    const port = await this.balancer.listen();
    const { password } = this.nodes.target;
    const connection = {
      host: '127.0.0.1',
      port,
      password,
      maxRetriesPerRequest: null,
      retryStrategy: () => 50,
    };
    const options = { connection, prefix: this.prefix };
    this.queue = new Queue(QUEUE, options);
    this.worker = new Worker(QUEUE, async (job) => this.work(job), { ...options, ...WORKER });
    this.worker.on('completed', ({ id }: Job) => this.unconfirmed.delete(id));
    for (const end of [this.queue, this.worker]) end.on('error', (error: Error) => this.failed(error));
  }

  async round({ number, session }: Round): Promise<void> {
    while (this.open.size >= MOST_OPEN) await pause(5);
    const jobId = `job-${number}`;
    const options = { jobId, attempts: 2, delay: number % 3 === 1 ? 50 : 0 };
    this.open.add(jobId);
    this.unconfirmed.add(jobId);
    try {
      await this.queue!.add('square', { number }, options);
      this.added.note(jobId, 'done');
    } catch (error) {
      this.open.delete(jobId);
      // The library sends a command again after a lost connection, and the error is about the last try alone.
      this.added.note(jobId, 'unknown');
      session.isSpoiled = true;
      this.failed(error as Error);
    }
  }

  async check(session: Session): Promise<void> {
    const key = (name: string): string => this.key(name);
    if ([...this.mayRepeat].some((id) => this.unconfirmed.has(id))) await this.endLocks(session);
    const unfinished = ['wait', 'active', 'delayed'].map(key);
    const isIdle = ['EVAL', "return redis.call('EXISTS', unpack(KEYS))", '3', ...unfinished];
    await settles(
      () => session.read([isIdle]),
      ([keys]) => keys === 0,
      undefined,
      'BullMQ finishes its jobs',
    );
    const [completed, failed] = (await session.read([
      ['ZRANGE', key('completed'), '0', '-1'],
      ['ZRANGE', key('failed'), '0', '-1'],
    ])) as string[][];
    mustBe('failed jobs', failed, []);
    this.added.check('completed jobs', completed);
    const results = await session.read(completed.map((id) => ['HGET', key(id), 'returnvalue']));
    for (const [i, id] of completed.entries()) {
      mustBe(`the result of ${id}`, results[i], `${Number(id.split('-')[1]) ** 2}`);
      if (!this.mayRepeat.has(id)) mustBe(`how often ${id} was done`, this.worked.get(id), 1);
    }
    this.unconfirmed.clear();
  }

  async end(): Promise<void> {
    await Promise.all([this.worker?.close(true), this.queue?.close()]);
    this.balancer.close();
  }

  figures(): string {
    const again = [...this.worked.values()].filter((times) => times > 1).length;
    return `${this.worked.size} jobs done, ${again} of them twice`;
  }

  private key(name: string): string {
    return `${this.prefix}:${QUEUE}:${name}`;
  }

  /**
   * A job that was given out in a lost reply stays active until its lock ends, and is then taken for stalled.
   * This stands in for the wait.
   */
  private async endLocks(session: Session): Promise<void> {
    await this.worker!.pause();
    const ids = [...this.mayRepeat].filter((id) => this.unconfirmed.has(id));
    await session.read(ids.map((id) => ['EVAL', "redis.call('DEL', KEYS[1])", '1', this.key(`${id}:lock`)]));
    await this.worker!.resume();
  }

  private work({ id, data: { number }, attemptsMade }: Job): number {
    if (number % 3 === 2 && attemptsMade === 0) throw new Error('the first attempt fails');
    this.worked.set(id, (this.worked.get(id) ?? 0) + 1);
    this.open.delete(id);
    return number ** 2;
  }

  private mayHaveLostReplies(): void {
    for (const id of this.unconfirmed) this.mayRepeat.add(id);
  }

  private failed({ message }: Error): void {
    this.mayHaveLostReplies();
    if (CUT.test(message)) this.referee.lost(`BullMQ: ${message}`);
    else this.referee.failed(`BullMQ: ${message}`);
  }
}
