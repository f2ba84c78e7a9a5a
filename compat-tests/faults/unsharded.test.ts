import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leaderOf } from '../harness/cluster-sight.js';
import { parseReply, type Reply } from '../harness/replies.js';
import type { RingNode } from '../harness/servers.js';
import { becomes, settles, until } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';
import { bullmq, type Queue, type Worker } from '../programs/bullmq-library.js';

const SETTINGS = {
  // Only faults move the lead.
  'handover-min-writes': '0',
};
/** Of each client, before a fault and during it. */
const ROUNDS = 10;
const REST_MS = 5;
const TOKENS = ['a', 'b', 'c', 'd', 'e'];
const BOTH = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";

/**
 * Sends commands at once, and resolves with the last reply. Rejects after an error, and when the connection
 * ends.
 */
type Ask = (...commands: string[][]) => Promise<Reply>;

interface Client {
  readonly name: string;
  node: RingNode;
  rounds: number;
  readonly errors: string[];
}

let cluster: WiredCluster;
let coordinator: RingNode;
let healthy: RingNode[];
let producer: Client;
let adding: Promise<unknown> | undefined;
let queue: Queue;
let worker: Worker;
const clients: Client[] = [];
const running: Promise<void>[] = [];
let isOver = false;
let longestPauseMs = 0;

const anomalies: string[] = [];
const numbers: Reply[] = [];
const pushed: string[] = [];
const popped: string[] = [];
const added: string[] = [];
const worked: string[] = [];
let made = 0;

const multi = (...commands: string[][]): string[][] => [['MULTI'], ...commands, ['EXEC']];

/** Each runs at each node. No key has a hash tag. */
const WORK: Readonly<Record<string, (ask: Ask) => Promise<unknown>>> = {
  count: async (ask) => numbers.push(await ask(['INCR', 'ids'])),
  script: (ask) => ask(['EVAL', BOTH, '2', 'one', 'other']),
  async read(ask) {
    const [one, other] = (await ask(['MGET', 'one', 'other'])) as Reply[];
    if (one !== other) anomalies.push(`half a script: ${one} and ${other}`);
    const [first, second] = [await ask(['GET', 'one']), await ask(['GET', 'other'])];
    if (Number(second) < Number(first)) anomalies.push(`half a script: ${first}, and then ${second}`);
  },
  async produce(ask) {
    const job = `job:${made++}`;
    await ask(...multi(['SET', job, 'payload'], ['RPUSH', 'jobs', job]));
    pushed.push(job);
    await pause(4 * REST_MS);
  },
  async consume(ask) {
    const taken = (await ask(['BLPOP', 'jobs', '0.2'])) as string[] | null;
    if (taken === null) return;
    popped.push(taken[1]);
    if ((await ask(['GET', taken[1]])) === null) anomalies.push(`${taken[1]} is announced and not stored`);
  },
  async move(ask) {
    await ask(['LMOVE', 'left', 'right', 'LEFT', 'RIGHT']);
    await ask(...multi(['DECR', 'debit'], ['INCR', 'credit']));
    await ask(['LMOVE', 'right', 'left', 'LEFT', 'RIGHT']);
  },
  async audit(ask) {
    const found = await sums(ask);
    if (found.tokens.join() !== TOKENS.join() || found.balance !== 0) anomalies.push(JSON.stringify(found));
  },
};

async function sums(ask: Ask): Promise<{ tokens: string[]; balance: number }> {
  const lists = ['left', 'right'].map((key) => ['LRANGE', key, '0', '-1']);
  const [left, right, [debit, credit]] = (await ask(
    ...multi(...lists, ['MGET', 'debit', 'credit']),
  )) as string[][];
  return { tokens: [...left, ...right].sort(), balance: Number(debit) + Number(credit) };
}

async function askerAt(node: RingNode): Promise<Ask> {
  const connection = await node.connect();
  return async (...commands) => {
    const reply = (await connection.pipeline(commands)).at(-1)!;
    if (/^-/m.test(reply.replace(/^\$\d+\r\n.*/gm, ''))) throw new Error(reply);
    return parseReply(reply);
  };
}

/** Only the clients of the node with the fault may get errors. */
function failed({ name, node, errors }: Client, message: string): void {
  errors.push(message);
  if (node !== coordinator) anomalies.push(`${name}: ${message}`);
}

function startClient(name: string, node: RingNode, round: () => Promise<unknown>): Client {
  const client: Client = { name, node, rounds: 0, errors: [] };
  const run = async (): Promise<void> => {
    while (!isOver && client.node.process.running) {
      const began = performance.now();
      await round().then(
        () => client.rounds++,
        ({ message }: Error) => failed(client, message),
      );
      if (client.node !== coordinator) longestPauseMs = Math.max(longestPauseMs, performance.now() - began);
      await pause(REST_MS);
    }
  };
  clients.push(client);
  running.push(run());
  return client;
}

/** With the library's defaults: jobs are added through one healthy node, and done through the other. */
function connectBullMQ(): void {
  const { Queue, Worker } = bullmq();
  const [ofQueue, ofWorker] = healthy.map(({ port }) => ({ connection: { host: '127.0.0.1', port } }));
  queue = new Queue('mail', ofQueue);
  worker = new Worker('mail', async ({ id }) => worked.push(id), ofWorker);
  for (const end of [queue, worker]) end.on('error', ({ message }: Error) => failed(producer, message));
}

async function addJob(): Promise<void> {
  adding = queue.add('job', { number: added.length }).then(({ id }) => added.push(id));
  await adding;
  await until(() => added.length - worked.length < ROUNDS / 2);
}

async function findCoordinator(): Promise<void> {
  coordinator = await leaderOf(cluster.nodes);
  healthy = cluster.nodes.filter((node) => node !== coordinator);
}

/** Resolves when all clients of these nodes have done more rounds. */
async function goOn(nodes: readonly RingNode[]): Promise<void> {
  const goals = clients
    .filter(({ node }) => nodes.includes(node))
    .map((one) => [one, one.rounds + ROUNDS] as const);
  const behind = (): string[] => goals.filter(([one, goal]) => one.rounds < goal).map(([{ name }]) => name);
  await settles(behind, (names) => names.length === 0, undefined, 'all clients go on');
}

/** The lead stays with the successor. So the next fault strikes that node, and BullMQ moves away from it. */
async function recover(): Promise<void> {
  for (const node of cluster.nodes) await becomes(node, ['KV.NODES'], /(\$2\r\nup\r\n.*){3}/s);
  await goOn(cluster.nodes);
  await findCoordinator();
  const before = [queue, worker];
  connectBullMQ();
  producer.node = healthy[0];
  await adding;
  await Promise.all(before.map((end) => end.close(false)));
}

function expectNothingWrong(fault: string): void {
  console.info(`${fault}: the longest round of a healthy node's client took ${longestPauseMs.toFixed(0)} ms`);
  longestPauseMs = 0;
  expect(anomalies).toEqual([]);
  for (const given of [numbers, popped, worked])
    expect(given.filter((one, i) => given.lastIndexOf(one as string) > i)).toEqual([]);
}

/** Each of these commands may have been applied. */
function inDoubt(work: string): number {
  return clients.flatMap(({ name, errors }) => (name === work ? errors : [])).length;
}

beforeAll(async () => {
  bullmq();
  cluster = await WiredCluster.start(3, SETTINGS);
  await cluster.nodes[0].command('RPUSH', 'left', ...TOKENS);
  await findCoordinator();
  for (const node of cluster.nodes)
    for (const [name, round] of Object.entries(WORK)) {
      const ask = await askerAt(node);
      startClient(name, node, () => round(ask));
    }
  connectBullMQ();
  producer = startClient('BullMQ', healthy[0], addJob);
}, 300_000);

afterAll(async () => {
  isOver = true;
  await Promise.all([worker?.close(true), queue?.disconnect()]);
  await cluster?.stop();
});

describe('three unsharded nodes are one Redis for the clients of all nodes', {
  timeout: 180_000,
}, () => {
  it('while all is well', async () => {
    await goOn(cluster.nodes);
    expectNothingWrong('no fault');
  });

  it('while the coordinator is frozen, and when it wakes', async () => {
    coordinator.process.signal('SIGSTOP');
    await goOn(healthy).finally(() => coordinator.process.signal('SIGCONT'));
    await recover();
    expectNothingWrong('frozen');
  });

  it('while the coordinator is cut off; at level ONE both sides write, and siblings show', async () => {
    const numbered = (nodes: readonly RingNode[]): number[] =>
      nodes.map((node) => cluster.nodes.indexOf(node));
    cluster.wires.part(numbered([coordinator]), numbered(healthy));
    await goOn(healthy);
    await becomes(coordinator, ['KV.NODES'], /((suspect|down).*){2}/s);
    expect(await coordinator.command('SET', 'cart', 'refused')).toMatch(/^-NOQUORUM/);
    expect(await coordinator.command('KV.AT', 'ONE', 'SET', 'cart', 'of one')).toBe('+OK\r\n');
    expect(await healthy[0].command('KV.AT', 'ONE', 'SET', 'cart', 'of two')).toBe('+OK\r\n');
    cluster.wires.heal();
    await recover();
    for (const node of cluster.nodes)
      await becomes(node, ['KV.SIBLINGS', 'cart'], /^(?=.*of one)(?=.*of two)/s);
    expectNothingWrong('cut off');
  });

  it('when the coordinator is killed and stays dead', async () => {
    await coordinator.process.stop('SIGKILL');
    await goOn(healthy);
    expectNothingWrong('killed');
  });

  it('and have lost nothing after all that', async () => {
    isOver = true;
    await Promise.all(running);
    const counts = await settles(
      () => queue.getJobCounts(),
      ({ waiting, active }) => waiting + active === 0,
    );
    expect(counts).toMatchObject({ completed: added.length, failed: 0 });
    expect([...worked].sort()).toEqual([...added].sort());
    for (const node of healthy) {
      const ask = await askerAt(node);
      expect(await sums(ask)).toEqual({ tokens: TOKENS, balance: 0 });
      const unanswered = Number(await ask(['GET', 'ids'])) - numbers.length;
      expect(unanswered).toBeGreaterThanOrEqual(0);
      expect(unanswered).toBeLessThanOrEqual(inDoubt('count'));
      const accounted = [...popped, ...((await ask(['LRANGE', 'jobs', '0', '-1'])) as string[])];
      expect(new Set(accounted).size).toBe(accounted.length);
      expect(pushed.filter((job) => !accounted.includes(job)).length).toBeLessThanOrEqual(inDoubt('consume'));
    }
    expectNothingWrong('at the end');
  });
});
