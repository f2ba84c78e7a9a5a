// ioredis, BullMQ and Celery with their default settings, on three nodes with theirs. Through each fault they
// lose nothing that was acknowledged, and get no wrong reply.
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it, onTestFailed, onTestFinished, vi } from 'vitest';
import { ringFields, stableRing } from '../harness/cluster-sight.js';
import { lose, UnsyncedBytes } from '../harness/machine/unsynced-bytes.js';
import { WallClock } from '../harness/machine/wall-clock.js';
import { RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';
import { installed, PROGRAMS } from '../programs/list.js';
import { Application, type Library } from '../workload/defaults/application.js';
import { BullMq } from '../workload/defaults/bullmq.js';
import { Celery } from '../workload/defaults/celery.js';
import { Ioredis } from '../workload/defaults/ioredis.js';

const HOLE_BYTES = 16 * 1024;
const PAGE_BYTES = 4096;
/** Rows reach RocksDB within this many ms, and the commit log's timer takes longer. */
const HAND_OVER_MS = 400;
const MOMENT_TRIES = 20;
const LOG_CHARACTERS = 3000;
const NEEDED = PROGRAMS.filter(({ name }) => name === 'bullmq' || name === 'celery-jobs');

function scratch(): string {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  return path;
}

/** Starts three nodes. Every process of the test gets these variables. */
async function start(environment = {}): Promise<{ cluster: RingCluster; application: Application }> {
  for (const [name, value] of Object.entries<string>(environment)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await RingCluster.start(3);
  onTestFinished(() => cluster.stop());
  onTestFailed(() => {
    for (const { port, process } of cluster.nodes)
      console.error(`The log of ${port} ends with:\n${process.output.slice(-LOG_CHARACTERS)}`);
  });
  for (const { process } of cluster.nodes) await process.says(/has founded a new cluster/);
  const addresses = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`);
  const application = await Application.start({ addresses: () => addresses });
  onTestFinished(() => application.end());
  return { cluster, application };
}

/**
 * Freezes the nodes at the worst moment, if one comes: RocksDB has rows from the end of the commit log, and
 * that end is not synced.
 */
async function freezeAfter(
  write: () => Promise<unknown>,
  nodes: readonly RingNode[],
  disk: UnsyncedBytes,
): Promise<void> {
  const isWorst = ({ dir }: RingNode): boolean =>
    disk.ofCommitLog(dir).some(({ writtenMs }) => writtenMs < disk.ofRocksDb(dir).writtenMs);
  for (let tries = 1; ; tries++) {
    await write();
    await pause(HAND_OVER_MS);
    await Promise.all(nodes.map(({ process }) => process.freeze()));
    if (nodes.every(isWorst) || tries === MOMENT_TRIES) return;
    for (const { process } of nodes) process.signal('SIGCONT');
  }
}

/** Leaves a dead node's files with a hole in RocksDB's log, and without the end of the commit log. */
function loseUnsynced({ dir }: RingNode, disk: UnsyncedBytes): void {
  const { path, from, length } = disk.ofRocksDb(dir);
  expect(length, "unsynced bytes of RocksDB's log").toBeGreaterThan(3 * HOLE_BYTES);
  const middle = Math.floor((from + length / 2) / PAGE_BYTES) * PAGE_BYTES;
  lose({ path, from: middle, length: HOLE_BYTES });
  for (const end of disk.ofCommitLog(dir)) lose(end);
}

async function expectWaiting(fourth: RingNode, member: RingNode): Promise<void> {
  const outcome = async (): Promise<string> => {
    if ((await ringFields(member)).ring_mode !== 'unsharded') return 'the cluster has sharded itself';
    return /ringkv shard/.test(fourth.process.output) ? 'it waits' : '';
  };
  expect(await settles(outcome, Boolean)).toBe('it waits');
}

describe.skipIf(installed(NEEDED).length < NEEDED.length)(
  'ioredis, BullMQ and Celery lose nothing',
  { timeout: 300_000 },
  () => {
    it.skipIf(!UnsyncedBytes.isPossible)(
      "in a power cut that leaves a hole in every RocksDB's log",
      async () => {
        const disk = new UnsyncedBytes(scratch());
        const { cluster, application } = await start(disk.environment);
        const { nodes } = cluster;
        const [ioredis, bullmq, celery] = [
          application.use(Ioredis),
          application.use(BullMq),
          application.use(Celery),
        ];
        await application.works();
        const fill = async (): Promise<number> => {
          await Promise.all(Array.from({ length: 100 }, () => ioredis.store()));
          return Math.min(...nodes.map(({ dir }) => disk.ofRocksDb(dir).length));
        };
        await settles(
          fill,
          (bytes) => bytes > 16 * HOLE_BYTES,
          undefined,
          "RocksDB's logs have room for a hole",
        );

        await application.despite(async () => {
          // With Redis too, a job whose reply is cut off waits for a minute in BullMQ, and is lost in Celery. So
          // the workers are idle at the cut, while jobs wait in the queue and producers send more.
          await application.held(async () => {
            await bullmq.pileUp();
            await freezeAfter(() => ioredis.store(), nodes, disk);
          });
          await pause(HAND_OVER_MS);
          await celery.withoutWorker(async () => {
            await Promise.all(nodes.map(({ process }) => process.stop('SIGKILL')));
            for (const node of nodes) loseUnsynced(node, disk);
            await cluster.startAll();
            await stableRing(nodes);
          });
          await application.works();
          await bullmq.resume();
        });
        await application.check();
        for (const { process } of nodes) expect(process.output).not.toMatch(/damaged/);
      },
    );

    it('when all clocks are two hours ahead for two seconds', async () => {
      const clock = new WallClock(scratch());
      const { cluster, application } = await start(clock.environment);
      for (const library of [Ioredis, BullMq, Celery]) application.use<Library>(library);
      await application.works();
      const secondsAhead = async (node: RingNode): Promise<number> =>
        Number((await node.command('TIME')).split('\r\n')[2]) - Date.now() / 1000;

      await application.despite(async () => {
        // The jump ends the lock of a running job, in Redis too.
        await application.held(() => clock.setAhead(2 * 3600_000));
        for (const node of cluster.nodes) expect(await secondsAhead(node)).toBeGreaterThan(3600);
        await pause(2000);
        clock.setAhead(0);
      });
      await application.check();
    });

    it('when a fourth node starts, which waits', async () => {
      const { cluster, application } = await start();
      // Shards would refuse the scripts of BullMQ.
      for (const library of [Ioredis, BullMq]) application.use<Library>(library);
      application.use(Celery).requeues = true;
      await application.works();
      await expectWaiting(await cluster.add(), cluster.nodes[0]);
      await application.check();
      await stableRing(cluster.nodes);
    });
  },
);
