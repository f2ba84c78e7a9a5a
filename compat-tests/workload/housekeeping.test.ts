import { afterAll, describe, expect, it, type TestContext } from 'vitest';
import { RingCluster } from '../harness/servers.js';
import type { Operation } from './housekeeping/operation.js';
import { available, OPERATIONS } from './housekeeping/operations.js';
import { summaryOf, trial } from './housekeeping/trial.js';

/** Only a test that fails waits so long; the machine may be busy. */
const OPERATION_WAIT_MS = 150_000;
/** Several operations take 1,000 jobs at a time, and should need a second turn. Sidekiq takes them singly. */
const JOBS = { bullmq: 1200, bull: 1200, sidekiq: 100 };
/** With so many jobs one script calls 40,000 commands or more, and runs long. */
const LONG: Record<string, number> = { 'bullmq-removeOnComplete': 20_000, 'bullmq-removeDelayedFlow': 5000 };
const KILL_AFTER_MS = 300;
/** With the kill below, these cover each library. The others are long tests. */
const SAMPLE = ['bullmq-obliterate', 'bullmq-retryJobs', 'bull-removeOnComplete', 'sidekiq-clearScheduled'];

const usable = available(OPERATIONS);
const named = (name: string): Operation => OPERATIONS.find((operation) => operation.name === name)!;

/** Tests share a cluster until one of them fails or kills a node. */
let cluster: RingCluster | undefined;
afterAll(() => cluster?.stop());

async function problemsOf(
  context: TestContext,
  operation: Operation,
  jobs: number,
  killAfterMs?: number,
): Promise<string[]> {
  context.skip(!usable.some(({ name }) => name === operation.name), `${operation.library} is not installed`);
  cluster ??= await RingCluster.start(3, { sharding: 'auto' });
  const { nodes } = cluster;
  let isReusable = false;
  try {
    const servers = { nodes, ports: nodes.map(({ port }) => port) };
    const { problems } = await trial(operation, servers, {
      jobs,
      patienceMs: OPERATION_WAIT_MS,
      killAfterMs,
    });
    if (problems.length === 0 && killAfterMs === undefined)
      isReusable = (await nodes[0].command('FLUSHALL')) === '+OK\r\n';
    return summaryOf(problems);
  } finally {
    if (!isReusable) {
      await cluster.stop();
      cluster = undefined;
    }
  }
}

describe('on three default nodes', { timeout: 2 * OPERATION_WAIT_MS }, () => {
  for (const { name } of OPERATIONS)
    it(`workers go on through ${name}`, { tags: SAMPLE.includes(name) ? [] : ['long'] }, async (context) => {
      const operation = named(name);
      expect(await problemsOf(context, operation, LONG[name] ?? JOBS[operation.library])).toEqual([]);
    });

  for (const { name, problem, tags } of [
    { name: 'bullmq-clean', problem: '10 jobs were not removed, such as pile-0', tags: ['long'] },
    { name: 'bullmq-retryJobs', problem: '10 jobs are lost, such as pile-0', tags: [] },
  ])
    it(`the trial notices when ${name} does nothing`, { tags }, async (context) => {
      const real = named(name);
      const idle: Operation = {
        ...real,
        open: (scene) => Object.assign(real.open(scene), { operate: async () => {} }),
      };
      expect(await problemsOf(context, idle, 10)).toEqual([problem]);
    });

  for (const { name, jobs, tags } of [
    { name: 'bullmq-removeOnComplete', jobs: 20_000, tags: [] },
    { name: 'bullmq-clean', jobs: 15_000, tags: ['long'] },
  ])
    it(`workers go on when the leader is killed during ${name}`, { tags }, async (context) => {
      expect(await problemsOf(context, named(name), jobs, KILL_AFTER_MS)).toEqual([]);
    });
});
