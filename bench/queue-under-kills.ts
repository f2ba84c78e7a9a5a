import { setTimeout as pause } from 'node:timers/promises';
import { type Seeded, seeded } from '../compat-tests/harness/seeded.js';
import { RingCluster } from '../compat-tests/harness/servers.js';
import { ConnectionLost, type Reply } from './resp-client.js';
import { Caller } from './serial/caller.js';

/** Their slots have different coordinators. */
const QUEUES = 6;
const WORKERS = 48;
const PRODUCERS = 6;
/** Pushes of one producer that wait for their answers. */
const AT_ONCE = 16;
/**
 * Beyond so many waiting jobs producers slow down: jobs are to be taken while nodes are killed, and not
 * afterwards.
 */
const BACKLOG = 5000;
const PEACE_MS = [1000, 3000] as const;
const DOWN_MS = [200, 2000] as const;
/** Of so many kills one ends all nodes at once. */
const ALL_EVERY = 5;
/** All nodes are up, and nobody has got a job for so long: the others are lost, ms. */
const NEXT_JOB_WAIT_MS = 30_000;
const AGAIN_MS = 50;

/** Errors that say for certain that nothing was written. */
const SURELY_NOT = /was not applied|nothing was|CLUSTERDOWN/;

/** What became of the jobs. */
export interface Told {
  readonly jobs: number;
  readonly seconds: number;
  readonly kills: number;
  readonly lost: number;
  /** Given out more than once. */
  readonly twice: number;
}

/**
 * Jobs go through queues on three nodes, while one or all of these are killed at random. A worker takes a job
 * with BLMOVE to a list of its own, and removes it there when it is done. Where an answer is missing, it
 * looks at that list.
 */
class Fight {
  private readonly acknowledged = new Set<string>();
  private readonly givenOut = new Map<string, number>();
  private isOver = false;
  private kills = 0;

  constructor(
    private readonly cluster: RingCluster,
    private readonly serial: boolean,
    private readonly jobs: number,
    private readonly random: Seeded,
  ) {}

  async run(): Promise<Told> {
    const began = performance.now();
    const chaos = new AbortController();
    const killing = this.kill(chaos.signal);
    const working = Array.from({ length: WORKERS }, (_, i) => this.work(i));
    const all = Promise.all([killing, ...working]);
    await Promise.race([all, Promise.all(Array.from({ length: PRODUCERS }, (_, i) => this.produce(i)))]);
    chaos.abort();
    await killing;
    let before = this.givenOut.size;
    for (let last = performance.now(); this.left.length > 0; await pause(AGAIN_MS)) {
      if (this.givenOut.size === before && performance.now() - last > NEXT_JOB_WAIT_MS) break;
      if (this.givenOut.size > before) last = performance.now();
      before = this.givenOut.size;
    }
    const seconds = (performance.now() - began) / 1000;
    this.isOver = true;
    await all;
    const twice = [...this.givenOut.values()].filter((times) => times > 1).length;
    return { jobs: this.acknowledged.size, seconds, kills: this.kills, lost: this.left.length, twice };
  }

  /** Jobs that nobody has got. */
  private get left(): readonly string[] {
    return [...this.acknowledged].filter((job) => !this.givenOut.has(job));
  }

  private caller(): Caller {
    return new Caller(
      this.cluster.nodes.map(({ port }) => port),
      this.random,
      this.serial,
    );
  }

  /**
   * A job whose answer is missing may be in the queue or not: it does not count, and nobody adds it again.
   */
  private async produce(producer: number): Promise<void> {
    const caller = this.caller();
    for (let next = 0; this.acknowledged.size < this.jobs;) {
      await caller.connected();
      if (this.acknowledged.size - this.givenOut.size > BACKLOG) await pause(AGAIN_MS * 4);
      const jobs = Array.from({ length: AT_ONCE }, () => `${producer}.${next++}`);
      const pushes = jobs.map(async (job) => {
        const reply = await answerOf(caller, 'LPUSH', queueOf(producer), job);
        if (typeof reply === 'number') this.acknowledged.add(job);
      });
      await Promise.all(pushes);
    }
    caller.close();
  }

  private async work(worker: number): Promise<void> {
    const caller = this.caller();
    const queue = queueOf(worker);
    const own = `${queue}:${worker}`;
    const mine = new Set<string>();
    const doIt = async (job: string): Promise<void> => {
      if (!mine.has(job)) this.givenOut.set(job, (this.givenOut.get(job) ?? 0) + 1);
      mine.add(job);
      await this.sure(caller, 'LREM', own, '0', job);
    };
    while (!this.isOver) {
      await caller.connected();
      const reply = await answerOf(caller, 'BLMOVE', queue, own, 'RIGHT', 'LEFT', '1');
      if (typeof reply === 'string') await doIt(reply);
      else if (reply !== null)
        for (const job of (await this.sure(caller, 'LRANGE', own, '0', '-1')) as string[]) await doIt(job);
    }
    // What an answer that never came has taken, and was on a node that was down.
    for (const job of (await this.sure(caller, 'LRANGE', own, '0', '-1')) as string[]) await doIt(job);
    caller.close();
  }

  /** Until there is an answer: it does no harm twice. */
  private async sure(caller: Caller, ...command: string[]): Promise<Reply> {
    for (;;) {
      await caller.connected();
      const reply = await answerOf(caller, ...command);
      if (!(reply instanceof Error)) return reply;
      await pause(AGAIN_MS);
    }
  }

  private async kill(signal: AbortSignal): Promise<void> {
    const { random, cluster } = this;
    const between = ([from, to]: readonly [number, number]): number => from + random.below(to - from);
    while (!signal.aborted) {
      await pause(between(PEACE_MS), undefined, { signal }).catch(() => {});
      if (signal.aborted) return;
      const isAll = random.below(ALL_EVERY) === 0;
      const victims = isAll ? cluster.nodes : [cluster.nodes[random.below(cluster.nodes.length)]];
      this.kills += victims.length;
      await Promise.all(victims.map((node) => node.process.stop('SIGKILL')));
      await pause(between(DOWN_MS));
      await Promise.all(victims.map((node) => node.start()));
    }
  }
}

function queueOf(n: number): string {
  return `{jobs${n % QUEUES}}`;
}

/** An `Error`: there is no answer, or it is one. What was certainly not applied is asked again. */
async function answerOf(caller: Caller, ...command: string[]): Promise<Reply> {
  for (;;) {
    try {
      const [reply] = await caller.send(command);
      if (!(reply instanceof Error) || !SURELY_NOT.test(reply.message)) return reply;
      await pause(AGAIN_MS);
    } catch (error) {
      if (error instanceof ConnectionLost) return error;
      throw error;
    }
  }
}

export async function fight(serial: boolean, jobs: number, seed: number): Promise<Told> {
  // Unsharded, plain commands are linearizable too, so the two levels would not differ.
  const cluster = await RingCluster.start(3, { sharding: 'dynamo' });
  try {
    return await new Fight(cluster, serial, jobs, seeded(seed)).run();
  } finally {
    await cluster.stop();
  }
}
