// An ordinary service grows from three default nodes to six by one command, and none of its programs changes.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { leaderFirst, ringFields, stableRing } from '../harness/cluster-sight.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';
import { FOLDER } from '../programs/list.js';
import { JobQueue, SummedSeries } from '../workload/defaults/queues-and-series.js';

export const STEP_WAIT_MS = 180_000;
const PARKED_JOBS = 600;
/** How long the supervisor takes to start a dead node again. */
const RESTART_MS = 2000;
const LOG_CHARACTERS = 3000;

/** Resolves once `ringkv shard` or the leader says that a moment has come. */
export type Moment = (tool: TestProcess, leader: RingNode) => Promise<unknown>;

export function replies(node: RingNode, command: string[], wanted: RegExp): Promise<string> {
  return settles(
    () => node.command(...command),
    (reply) => wanted.test(reply),
    STEP_WAIT_MS,
  );
}

function started(...args: string[]): TestProcess {
  const program = new TestProcess(process.execPath, args);
  onTestFinished(() => program.signal('SIGKILL'));
  return program;
}

const roundsOf = ({ output }: TestProcess): number => output.match(/^round$/gm)?.length ?? 0;

export async function growAndKillLeader(moment: Moment): Promise<void> {
  // The clients use the followers, since a cut connection is an error with Redis too.
  // The lead must stay away from them.
  const cluster = await RingCluster.start(3, { 'handover-min-writes': '0' });
  onTestFinished(() => cluster.stop());
  const [leader, first, second] = await leaderFirst(cluster.nodes);
  const nodes = [leader, first, second];
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const flag = join(folder.path, 'work');
  writeFileSync(flag, '');
  const program = (file: string, { port }: RingNode): TestProcess =>
    started(join(FOLDER, file), `redis://127.0.0.1:${port}`, flag, '0');
  const sessions = program('connect-redis.mjs', first);
  const searchers = [program('search/langchain.mjs', first), program('search/redis-om.mjs', second)];
  const mail = new JobQueue('mail', first.port, second.port);
  onTestFinished(() => mail.close());
  const series = new SummedSeries(second.port);
  onTestFinished(() => series.close());
  const works = async (): Promise<void> => {
    const [jobs, samples] = [mail.done, series.done];
    const more = (each: TestProcess): RegExp => new RegExp(`^(round\n){${roundsOf(each) + 2}}`);
    await Promise.all(searchers.map((each) => each.says(more(each), STEP_WAIT_MS)));
    await settles(() => mail.done > jobs + 30 && series.done > samples + 30, Boolean);
  };
  await mail.park(PARKED_JOBS);
  await Promise.all([works(), sessions.says(/works/, STEP_WAIT_MS)]);

  while (nodes.length < 6) nodes.push(await cluster.add());
  for (const node of nodes.slice(3)) await node.process.says(/run ringkv shard/);
  const tool = started(MAIN, 'shard', '--port', String(leader.port));
  onTestFailed(() => {
    console.error(`ringkv shard said:\n${tool.output}`);
    for (const { port, process } of nodes)
      console.error(`The log of ${port} ends with:\n${process.output.slice(-LOG_CHARACTERS)}`);
  });
  await moment(tool, leader);
  await leader.process.stop('SIGKILL');
  await pause(RESTART_MS);
  await leader.start();
  expect(await tool.ended()).toBe(0);
  expect(tool.output).toMatch(/set slot-prefixes "latency: bull:\*:".*search index.*join.*each shard\n$/s);
  expect(await ringFields(first)).toMatchObject({ ring_mode: 'sharded', members: '6' });
  await stableRing(nodes);

  const reports = new JobQueue('reports', nodes[3].port, nodes[5].port);
  onTestFinished(() => reports.close());
  await works();
  await settles(() => reports.done > 30, Boolean);
  rmSync(flag);
  for (const each of searchers)
    expect([await each.ended(), each.output.replaceAll('round\n', '')]).toEqual([0, '']);
  expect([await sessions.ended(), sessions.output]).toEqual([
    0,
    expect.stringMatching(/^works\n\d+ rounds\n$/),
  ]);
  await Promise.all([mail.check(), reports.check(), series.check()]);
}
