// @module-tag redis
// @module-tag long
// The clusters of default-sizes.test.ts, on disks that fill up under their programs.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect, it, onTestFailed, onTestFinished } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { parseReply } from '../harness/replies.js';
import { RingNode } from '../harness/servers.js';
import { HAS_SMALL_DISKS, SmallDisk } from '../harness/small-disk.js';
import { settles } from '../harness/waiting.js';
import { Application, type Library } from '../workload/defaults/application.js';
import { BullMq } from '../workload/defaults/bullmq.js';
import { Ioredis } from '../workload/defaults/ioredis.js';

const DISK_MB = 60;
const ROOM_WITHIN_MS = 90_000;
const LOG_CHARACTERS = 3000;

const hasRoom = (info: string): boolean => /disk_full:0\s+disk_full_slots:0/.test(info);

async function onSmallDisks(size: number): Promise<RingNode[]> {
  const disks = await Promise.all(Array.from({ length: size }, () => SmallDisk.make(DISK_MB)));
  const ports = await freePorts(2 * size);
  const buses = ports.slice(size);
  const seeds = buses.map((port) => `127.0.0.1:${port}`).join();
  const shared = size > 1 && { seeds, 'cluster-secret': 'of the tests' };
  const nodes = disks.map(
    ({ path }, i) => new RingNode(ports[i], join(path, 'data'), { ...shared, 'bus-port': `${buses[i]}` }),
  );
  onTestFailed(() =>
    console.error(nodes.map(({ process }) => process.output.slice(-LOG_CHARACTERS)).join('\n')),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map(({ process }) => process.stop('SIGKILL')));
    await Promise.all(disks.map((disk) => disk.remove()));
  });
  await Promise.all(nodes.map((node) => node.start()));
  await Promise.all(nodes.map((node) => node.serves()));
  return nodes;
}

describe.runIf(HAS_SMALL_DISKS)('ioredis and BullMQ lose nothing', { timeout: 600_000 }, () => {
  it.each([1, 3, 5])('when redis-benchmark fills the disks of %i nodes', async (size) => {
    const nodes = await onSmallDisks(size);
    const tag = size > 3 ? '{work}' : '';
    const addresses = nodes.map(({ port }) => `127.0.0.1:${port}`);
    const application = await Application.start({ addresses: () => addresses });
    onTestFinished(() => application.end());
    for (const library of [Ioredis, BullMq]) application.use<Library>(library, tag);
    await application.works();

    await application.despite(async () => {
      const load = ['-p', `${nodes[0].port}`, '-c', '4', '-n', '100000', '-r', '1000000000', '-q'];
      const write = ['SET', `${tag}bulk:__rand_int__`, randomBytes(37_500).toString('base64')];
      let isReported = false;
      // redis-benchmark ends at its first error, and a compaction may make room before a library meets one.
      const keepFull = async (): Promise<void> => {
        while (!isReported) {
          const benchmark = new TestProcess('redis-benchmark', [...load, ...write]);
          onTestFinished(async () => void (await benchmark.stop('SIGKILL')));
          await benchmark.ended();
          expect(benchmark.output).toContain('OOM command not allowed when the disk is full');
        }
      };
      await Promise.all([keepFull(), application.reports(/disk is full/).finally(() => (isReported = true))]);
      const keys = parseReply(await nodes[0].command('KEYS', `${tag}bulk:*`)) as string[];
      expect(await nodes[0].command('DEL', ...keys)).toBe(`:${keys.length}\r\n`);
      for (const node of nodes)
        await settles(() => node.command('INFO', 'persistence'), hasRoom, ROOM_WITHIN_MS);
    });
    await application.check();
  });
});
