// @module-tag redis
import { resolve } from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { NEWEST_CLUSTER_LEVEL } from '../../cluster/ring/index.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { Workload } from '../workload/workload.js';

/** A built checkout of an earlier commit. */
const OLDER = process.env['OLDER_BUILD'];
/** Builds up to 0.14.0 take a busy node for dead, and fail commands that wait for it. */
const PATIENT = {
  'request-timeout': '20000',
  'heartbeat-interval': '2000',
  'heartbeat-timeout': '20000',
  'max-lag': '60000',
};
const ALL_UP = /(\$2\r\nup\r\n.*){3}/s;

/** Builds before 0.9.0 tell no mode. */
async function modeOf(node: RingNode): Promise<string> {
  return /^ring_mode:(\w+)/m.exec(await node.command('INFO', 'ring'))?.[1] ?? 'sharded';
}

it.runIf(OLDER)(
  'a rolling upgrade under load, and unsharding after it, cost no error and no write',
  { timeout: 600_000 },
  async () => {
    const older = resolve(OLDER!, 'dist/server/main.js');
    const cluster = await RingCluster.start(3, PATIENT, undefined, older);
    onTestFinished(() => cluster.stop());
    const { nodes } = cluster;
    onTestFailed(() => console.error(nodes.map((node) => node.process.output.slice(-3000)).join('\n')));
    const foundedAs = await modeOf(nodes[0]);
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
    const change = (command: string, mode: string): Promise<void> =>
      workload.through(async () => {
        expect(await first.command(command)).toBe('+OK\r\n');
        for (const one of nodes)
          await becomes(one, ['INFO', 'ring'], new RegExp(`^ring_phase:stable.*^ring_mode:${mode}`, 'ms'));
      });
    await becomes(first, ['INFO', 'ring'], new RegExp(`^ring_cluster_level:${NEWEST_CLUSTER_LEVEL}\r$`, 'm'));
    expect(await modeOf(first)).toBe(foundedAs);
    if (foundedAs === 'unsharded') await change('KV.SHARD', 'sharded');
    await change('KV.UNSHARD', 'unsharded');
    expect(await first.command('MSETNX', 'one slot', '1', 'another slot', '2')).toBe(':1\r\n');
    await workload.end();
    expect(await first.process.stop()).toBe(0);
    first.main = older;
    first.spawn();
    expect(await first.process.ended(), 'the older build refuses the folder').not.toBe(0);
    console.info(workload.figures());
  },
);
