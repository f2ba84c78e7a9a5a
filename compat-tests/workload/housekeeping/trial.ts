import { setTimeout as pause } from 'node:timers/promises';
import { Balancer } from '../../harness/balancer.js';
import { leaderOf } from '../../harness/cluster-sight.js';
import { RespConnection } from '../../harness/connection.js';
import { bulk } from '../../harness/replies.js';
import type { RingNode } from '../../harness/servers.js';
import { Look } from './look.js';
import type { LiveQueue, Operation, Scene } from './operation.js';
import { faultsOf } from './verdict.js';

const WORKERS = 3;
const BYSTANDER_PAUSE_MS = 5;

/** Empty servers. Redis has no `nodes`. */
export interface Servers {
  readonly ports: readonly number[];
  readonly nodes?: readonly RingNode[];
}

export interface Plan {
  readonly jobs: number;
  /** The whole trial fails after this time. */
  readonly patienceMs: number;
  /** The leader is killed so long after the operation begins, or at its end if that comes first. */
  readonly killAfterMs?: number;
}

export interface Outcome {
  /** undefined: the operation failed, or did not end. */
  readonly tookMs: number | undefined;
  /** The unrelated client's longest wait for one reply, from the operation's start until workers go on. */
  readonly longestWaitMs: number;
  /** The leader died before the operation ended. */
  readonly wasInterrupted: boolean;
  /** Errors of any client, among them `BUSY` and lost locks, and jobs that are not where they belong. */
  readonly problems: readonly string[];
}

/**
 * Piles up jobs, and runs the operation beside workers, a producer and an unrelated client. A cluster has a
 * worker of BullMQ or Bull at each node. The other clients use a follower, which is the longer way.
 */
export async function trial(operation: Operation, servers: Servers, plan: Plan): Promise<Outcome> {
  const { ports, nodes = [] } = servers;
  const leader = nodes.length > 1 ? await leaderOf(nodes) : undefined;
  const others = ports.filter((port) => port !== leader?.port);
  const balancer = new Balancer(() => [leader?.port ?? others[0], ...others]);
  const first = plan.killAfterMs === undefined ? (leader?.port ?? others[0]) : await balancer.listen();
  const workerPorts = Array.from({ length: WORKERS }, (_, i) =>
    i === 0 ? first : others[i % others.length],
  );
  const [look, bystander] = await Promise.all([
    RespConnection.open(others[0]),
    RespConnection.open(others[0]),
  ]);
  try {
    return await new Trial(operation, plan, leader, others[0], workerPorts, new Look(look), bystander).run();
  } finally {
    balancer.close();
  }
}

class Trial {
  private readonly problems: string[] = [];
  private readonly scene: Scene;
  private step = 'piling up';
  private tookMs: number | undefined;
  private longestWaitMs = 0;
  private isWatching = false;
  private hasKilled = false;
  private wasInterrupted = false;

  constructor(
    private readonly operation: Operation,
    private readonly plan: Plan,
    private readonly leader: RingNode | undefined,
    port: number,
    workerPorts: readonly number[],
    look: Look,
    private readonly bystander: RespConnection,
  ) {
    const complain = (problem: string): void => void this.problems.push(problem);
    this.scene = { ...plan, port, workerPorts, look, complain, hasKilled: () => this.hasKilled };
  }

  async run(): Promise<Outcome> {
    const live = this.operation.open(this.scene);
    const ended = new AbortController();
    const tooLate = pause(this.plan.patienceMs, undefined, ended).then(() => {
      throw new Error(`no end within ${this.plan.patienceMs} ms`);
    });
    await Promise.race([this.steps(live), tooLate]).catch(({ message }: Error) =>
      this.problems.push(`${this.step}: ${message}`),
    );
    const { tookMs, longestWaitMs, wasInterrupted } = this;
    const outcome = { tookMs, longestWaitMs, wasInterrupted, problems: [...this.problems] };
    ended.abort();
    this.bystander.close();
    this.scene.look.close();
    await live.close();
    return outcome;
  }

  private async steps(live: LiveQueue): Promise<void> {
    const pile = await live.pileUp();
    this.step = 'before the operation';
    await live.start();
    await live.goesOn();
    await live.prepare();

    this.step = 'the operation';
    this.isWatching = true;
    const watching = this.watch().catch(({ message }: Error) => this.problems.push(`bystander: ${message}`));
    await this.operate(live);
    // The producer's next job may have reached the server before the operation's last command.
    const removable = this.operation.removesWaiting ? live.added().length + 1 : 0;

    this.step = 'after the operation';
    await live.goesOn();
    this.isWatching = false;
    await watching;
    const census = await live.finish();
    const jobs = { pile, added: live.added().slice(removable) };
    this.problems.push(...faultsOf(this.operation, jobs, census, WORKERS, this.hasKilled));
  }

  private async operate(live: LiveQueue): Promise<void> {
    const began = performance.now();
    const operating = live.operate().then(() => {
      this.tookMs = performance.now() - began;
    });
    if (this.plan.killAfterMs !== undefined) {
      await Promise.race([operating, pause(this.plan.killAfterMs, undefined, { ref: false })]);
      this.hasKilled = true;
      this.wasInterrupted = this.tookMs === undefined;
      this.leader!.process.signal('SIGKILL');
    }
    await operating;
  }

  /** The unrelated client writes a key of its own, and reads it back. */
  private async watch(): Promise<void> {
    for (let number = 0; this.isWatching; number++) {
      const value = String(number);
      if (await this.answers('+OK\r\n', 'SET', 'unrelated', value))
        await this.answers(bulk(value), 'GET', 'unrelated');
      await pause(BYSTANDER_PAUSE_MS);
    }
  }

  private async answers(expected: string, ...command: string[]): Promise<boolean> {
    const began = performance.now();
    const reply = await this.bystander.command(...command);
    this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - began);
    if (reply !== expected) this.problems.push(`bystander: ${command[0]} got ${reply.trim()}`);
    return reply === expected;
  }
}

/** Each distinct problem once, with the number of times that it came. */
export function summaryOf(problems: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const problem of problems) counts.set(problem, (counts.get(problem) ?? 0) + 1);
  return [...counts].map(([problem, count]) => (count > 1 ? `${problem} (${count} times)` : problem));
}
