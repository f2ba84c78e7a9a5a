// Writers and searchers of vectors, on three real nodes.
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { leaderOf } from '../harness/cluster-sight.js';
import { parseReply } from '../harness/replies.js';
import { seeded } from '../harness/seeded.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import type { Command, Reply } from '../sim/commands/client-link.js';
import { type Request, type Searcher, type Store, VectorClients } from '../sim/vectors/vector-clients.js';

/** With these, 4,096 vectors are enough for an approximate search. */
export const DIMENSIONS = 512;
const WRITERS = 2;
const THINK_MS = 5;
/** Between two events, each searcher gets at least so many answers, and the writers as many. */
const PROGRESS = 15;
const LOADED_AT_ONCE = 1000;
const LEAST_RECALL = 0.95;
/** The errors of a node that is dead, or has just started. */
const EXCUSED = /^(connect ECONN|read ECONNRESET|the connection was closed|-(NOQUORUM|LOADING|CLUSTERDOWN))/;

async function sent(node: RingNode, commands: readonly Command[]): Promise<Reply[]> {
  const connection = await node.connect();
  const replies = await connection.pipeline(commands).finally(() => connection.close());
  return replies.map((reply) => (reply.startsWith('-') ? new Error(reply) : parseReply(reply)));
}

export async function expectDone(node: RingNode, commands: readonly Command[]): Promise<void> {
  for (let at = 0; at < commands.length; at += LOADED_AT_ONCE) {
    const replies = await sent(node, commands.slice(at, at + LOADED_AT_ONCE));
    expect(replies.filter((reply) => reply instanceof Error)).toEqual([]);
  }
}

/** Writers and searchers that send to all nodes in turn, alive or not. */
export class VectorLoad {
  private readonly running: Promise<void>[] = [];
  private readonly stores: VectorClients[] = [];
  private readonly searchers = new Map<Searcher, VectorClients>();
  private isStopped = false;

  constructor(private readonly nodes: readonly RingNode[]) {
    onTestFinished(() => this.stop());
  }

  async write(store: Store, count: number): Promise<VectorClients> {
    const clients = new VectorClients(store, DIMENSIONS, seeded(count).below);
    await expectDone(await leaderOf(this.nodes), clients.fill(count));
    this.stores.push(clients);
    for (let i = 0; i < WRITERS; i++) this.repeat(() => clients.write());
    return clients;
  }

  search(clients: VectorClients, ...searchers: readonly Searcher[]): void {
    for (const searcher of searchers) {
      this.searchers.set(searcher, clients);
      this.repeat(() => clients.search(searcher));
    }
  }

  async progress(): Promise<void> {
    const counts = (): number[] => [
      ...this.stores.map(({ acknowledged }) => acknowledged),
      ...Array.from(this.searchers, ([searcher, clients]) => clients.answeredBy(searcher)),
    ];
    const before = counts();
    const unexcused = (): string[] =>
      this.stores.flatMap(({ faults, errors }) => [...faults, ...errors.filter((one) => !EXCUSED.test(one))]);
    await until(() => unexcused().length > 0 || counts().every((count, i) => count > before[i] + PROGRESS));
    expect(unexcused().slice(0, 5)).toEqual([]);
  }

  /** With all nodes up, no request may fail. */
  async end(): Promise<void> {
    await this.progress();
    for (const { errors } of this.stores) errors.length = 0;
    await this.progress();
    await this.stop();
    expect(this.stores.flatMap(({ faults, errors }) => [...faults, ...errors])).toEqual([]);
    for (const [searcher, clients] of this.searchers)
      expect(clients.recallOf(searcher), searcher.title).toBeGreaterThan(LEAST_RECALL);
  }

  private repeat(next: () => Request): void {
    const run = async (first: number): Promise<void> => {
      for (let turn = first; !this.isStopped; await pause(THINK_MS)) {
        const { command, answered } = next();
        const node = this.nodes[turn++ % this.nodes.length];
        answered((await sent(node, [command]).catch((error: Error) => [error]))[0]);
      }
    };
    this.running.push(run(this.running.length));
  }

  private async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.running);
  }
}

export async function threeNodes(main = MAIN): Promise<readonly RingNode[]> {
  const cluster = await RingCluster.start(3, {}, undefined, main);
  onTestFinished(() => cluster.stop());
  return cluster.nodes;
}

/** Only the leader's vectors are searched. */
export async function lead(nodes: readonly RingNode[], chosen: RingNode): Promise<void> {
  for (const node of nodes)
    await expectDone(node, [['CONFIG', 'SET', 'replica-priority', node === chosen ? '100' : '0']]);
  await until(async () => (await leaderOf(nodes)) === chosen);
}
