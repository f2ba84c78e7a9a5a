import { DEFAULT, type Level } from '../../../cluster/ring/levels.js';
import type { Outcome, Request } from '../world/sim-call.js';
import type { SimWorld } from '../world/sim-world.js';
import { BusyClient, RETRY_MS, SURELY_NOT } from './client-habits.js';

/** A worker that got nothing looks at other queues for so long, ms. */
const THINK_MS = 50;
/**
 * After its time is up a worker has its answer within so long, ms: a visit may be under way, and the node may
 * stand still.
 */
const LATE_MS = 30_000;

/** Jobs by what became of them. */
export class Jobs {
  readonly added = new Set<string>();
  /** How often each was taken. */
  readonly taken = new Map<string, number>();
  /** Answers that never came, or say that a job may have been taken: each may stand for one. */
  inDoubt = 0;

  constructor(
    readonly key: string,
    /** Each request is at one of them. */
    readonly levels: readonly Level[] = [DEFAULT],
  ) {}

  get lost(): string[] {
    return [...this.added].filter((job) => !this.taken.has(job));
  }
}

/** Adds jobs, each once. */
export class BossClient extends BusyClient {
  private asked = 0;

  constructor(
    world: SimWorld,
    name: string,
    private readonly jobs: Jobs,
    private readonly thinkMs: number,
  ) {
    super(world, name);
  }

  protected ask(): void {
    const { world, jobs } = this;
    const value = `${this.name}.${++this.asked}`;
    this.open = { what: () => `join ${value}`, node: this.node.address, at: world.queue.now };
    this.node.ask(
      { kind: 'join', keys: [jobs.key], value, level: world.random.pick(jobs.levels) },
      ({ failure }) => {
        if (failure === null) jobs.added.add(value);
        else this.node = world.random.pick(world.nodes);
        world.queue.defer(() => this.next(failure === null ? this.thinkMs : RETRY_MS));
      },
    );
  }
}

/** Waits for a job, takes it, waits for the next. */
export class WorkerClient extends BusyClient {
  constructor(
    world: SimWorld,
    name: string,
    private readonly jobs: Jobs,
    private readonly timeoutMs: number,
  ) {
    super(world, name);
  }

  protected ask(): void {
    const { world, jobs, timeoutMs, node } = this;
    const request: Request = {
      kind: 'take',
      keys: [jobs.key],
      value: '',
      level: world.random.pick(jobs.levels),
      timeoutMs,
    };
    const askedAt = world.queue.now;
    world.tell(`${this.name} waits at ${node.address}`, request.keys);
    this.open = { what: () => 'take', node: node.address, at: askedAt };
    node.ask(request, (outcome) => {
      const waitedMs = world.queue.now - askedAt;
      world.tell(`${this.name} gets ${outcome.failure ?? outcome.members}`, request.keys);
      if (waitedMs > timeoutMs + LATE_MS)
        world.checker.violation(`${this.name} waited ${waitedMs} ms of ${timeoutMs}`, jobs.key);
      this.count(outcome);
      world.queue.defer(() => this.next(outcome.failure === null ? THINK_MS : RETRY_MS));
    });
  }

  private count({ failure, members = [] }: Outcome): void {
    const { taken } = this.jobs;
    for (const job of members) taken.set(job, (taken.get(job) ?? 0) + 1);
    if (failure === null) return;
    if (!SURELY_NOT.test(failure)) this.jobs.inDoubt++;
    this.node = this.world.random.pick(this.world.nodes);
  }
}

export interface QueueHabits {
  readonly workers: number;
  /** From one job to the next of the same client that adds them, ms. */
  readonly thinkMs: number;
  readonly timeoutMs: number;
}

const BOSSES = 2;

/** A queue of jobs with clients that wait for them, and what has to be true of it when all is healed. */
export class JobQueue {
  readonly clients: readonly BusyClient[];
  private readonly jobs: Jobs;

  constructor(
    private readonly world: SimWorld,
    { workers, thinkMs, timeoutMs }: QueueHabits,
    levels?: readonly Level[],
  ) {
    this.jobs = new Jobs('jobs0', levels);
    const { jobs } = this;
    this.clients = [
      ...Array.from({ length: workers }, (_, i) => new WorkerClient(world, `worker${i}`, jobs, timeoutMs)),
      ...Array.from({ length: BOSSES }, (_, i) => new BossClient(world, `boss${i}`, jobs, thinkMs)),
    ];
  }

  /** Every job was taken, or is there, or an answer that never came had taken it. */
  check(): void {
    const { world, jobs } = this;
    const { failure, members = [] } = world.askAnybody({ kind: 'get', keys: [jobs.key] });
    if (failure !== null)
      world.checker.violation(`the jobs could not be read at the end: ${failure}`, jobs.key);
    const lost = jobs.lost.filter((job) => !members.includes(job));
    // A flush takes them with it.
    if (lost.length > jobs.inDoubt && world.flushes.lastEnd < 0)
      world.checker.violation(
        `of the jobs ${lost.join(' ')} are lost, and ${jobs.inDoubt} in doubt`,
        jobs.key,
      );
  }
}
