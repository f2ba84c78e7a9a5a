// @module-tag redis
import { resolve } from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { MAIN, RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { PATIENT, Workload } from '../workload/workload.js';

/** A built checkout of an earlier commit. */
const OLDER = process.env['OLDER_BUILD'];
const ALL_UP = /(\$2\r\nup\r\n.*){3}/s;

it.runIf(OLDER)(
  'a rolling upgrade under load, and unsharding after it, cost no error and no write',
  { timeout: 600_000 },
  async () => {
    const older = resolve(OLDER!, 'dist/server/main.js');
    const cluster = await RingCluster.start(3, PATIENT, undefined, older);
    onTestFinished(() => cluster.stop());
    const { nodes } = cluster;
    onTestFailed(() => console.error(nodes.map((node) => node.process.output.slice(-3000)).join('\n')));
    const workload = await Workload.start({ addresses: () => nodes.map(({ port }) => `127.0.0.1:${port}`) });
    onTestFinished(() => workload.end());
    for (const node of nodes) {
      await workload.through(async () => {
        expect(await node.process.stop()).toBe(0);
        node.main = MAIN;
        await node.start();
        for (const one of nodes) await becomes(one, ['KV.NODES'], ALL_UP);
        for (const one of nodes) await becomes(one, ['INFO', 'ringkv'], /^hints:0\r$/m);
      });
    }
    const [first] = nodes;
    await workload.through(async () => {
      await becomes(first, ['INFO', 'ring'], /^ring_cluster_level:5\r\nring_mode:sharded\r$/m);
      expect(await first.command('KV.UNSHARD')).toBe('+OK\r\n');
      for (const one of nodes)
        await becomes(one, ['INFO', 'ring'], /^ring_phase:stable.*^ring_mode:unsharded/ms);
    });
    expect(await first.command('MSETNX', 'one slot', '1', 'another slot', '2')).toBe(':1\r\n');
    await workload.end();
    expect(await first.process.stop()).toBe(0);
    first.main = older;
    first.spawn();
    expect(await first.process.ended(), 'the older build refuses the folder').not.toBe(0);
    console.info(workload.figures());
  },
);
