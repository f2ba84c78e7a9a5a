// @module-tag redis
// One, three and five nodes that know only their addresses, under ioredis, BullMQ, redis-benchmark and the
// rest of the workload. Each test goes on where the last one ended.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { replicasOf, ringFields, stableRing } from '../harness/cluster-sight.js';
import { lose, UnsyncedBytes } from '../harness/machine/unsynced-bytes.js';
import { RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';
import { bullmq } from '../programs/bullmq-library.js';
import { Application } from '../workload/defaults/application.js';
import { Ioredis } from '../workload/defaults/ioredis.js';
import { fateOf } from '../workload/session.js';
import { Workload } from '../workload/workload.js';

/** The hash tag of BullMQ's queue, where there are shards. Faults strike its leader. */
const TAG = '{work}';
const TIMEOUT_MS = 600_000;
const LOG_CHARACTERS = 3000;
const OK = '+OK\r\n';

const isAnswer = (reply: string): boolean => fateOf(reply) === 'done';

describe.each([1, 3, 5])('%i nodes with default settings lose nothing', (size) => {
  const hasShards = size > 3;
  const notes = temporaryFolder();
  let disk: UnsyncedBytes | undefined;
  let cluster: RingCluster | WiredCluster;
  let workload: Workload;
  let application: Application;
  let ioredis: Ioredis;
  let hasFailed = false;

  const running = (): RingNode[] => cluster.nodes.filter(({ process }) => process.running);

  beforeAll(async () => {
    bullmq();
    if (UnsyncedBytes.isPossible) disk = new UnsyncedBytes(notes.path);
    for (const [name, value] of Object.entries(disk?.environment ?? {})) vi.stubEnv(name, value);
    cluster = await (size === 1 ? RingCluster.start(size) : WiredCluster.start(size));
    const target = { addresses: () => running().map(({ port }) => `127.0.0.1:${port}`) };
    workload = await Workload.start(target, { benchmark: true, unsharded: !hasShards });
    application = await Application.start(target);
    ioredis = application.use(Ioredis, hasShards ? TAG : '');
    await Promise.all([workload.passesEveryNode(), application.works()]);
  }, TIMEOUT_MS);

  afterAll(async () => {
    if (hasFailed)
      for (const { port, process } of cluster.nodes)
        console.error(`The log of ${port} ends with:\n${process.output.slice(-LOG_CHARACTERS)}`);
    await Promise.all([workload?.end(), application?.end()]);
    await cluster?.stop();
    vi.unstubAllEnvs();
    notes.remove();
  });

  /** Clients may get truthful errors during the fault. Afterwards every node must have all their data. */
  function fault(title: string, isPossible: boolean, strike: () => Promise<unknown>): void {
    it.runIf(isPossible)(
      title,
      { tags: hasShards ? ['long'] : [], timeout: TIMEOUT_MS },
      async ({ skip }) => {
        skip(hasFailed, 'an earlier test has failed');
        hasFailed = true;
        await workload.despite(() => application.despite(strike));
        await workload.check();
        await application.check();
        expect(Number((await ringFields(cluster.nodes[0])).ring_shards) > 1).toBe(hasShards);
        hasFailed = false;
      },
    );
  }

  async function startAgain(nodes: readonly RingNode[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.start()));
    await Promise.all(nodes.map((node) => node.serves()));
    await stableRing(cluster.nodes);
  }

  fault('when the leader is killed', true, async () => {
    const [leader] = await replicasOf(cluster.nodes, TAG);
    await leader.process.stop('SIGKILL');
    if (size > 1) await Promise.all([workload.passesEveryNode(), application.works()]);
    await startAgain([leader]);
  });

  if (size > 1)
    fault('when the leader is cut off with a minority', true, async () => {
      const { nodes, wires } = cluster as WiredCluster;
      const replicas = await replicasOf(nodes, TAG);
      const [leader, follower] = replicas;
      const minority = [leader, ...nodes.filter((node) => !replicas.includes(node)).slice(1)];
      const majority = nodes.filter((node) => !minority.includes(node));
      const [some, others] = [minority, majority].map((side) => side.map((node) => nodes.indexOf(node)));
      wires.part(some, others);
      const key = `${TAG} in the partition`;
      expect(await settles(() => follower.command('SET', key, 'majority'), isAnswer)).toBe(OK);
      expect(isAnswer(await leader.command('SET', key, 'minority', 'NX'))).toBe(false);
      wires.heal();
      await stableRing(nodes);
      expect(await settles(() => leader.command('GET', key), isAnswer)).toContain('majority');
    });

  fault('when all lose power', UnsyncedBytes.isPossible, async () => {
    const { nodes } = cluster;
    // The cut comes right after a reply.
    await ioredis.store();
    await Promise.all(nodes.map(({ process }) => process.stop('SIGKILL')));
    for (const { dir } of nodes)
      for (const end of [disk!.ofRocksDb(dir), ...disk!.ofCommitLog(dir)]) lose(end);
    await startAgain(nodes);
  });
});
