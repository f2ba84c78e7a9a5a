import { resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WriteLoad } from '../harness/load.js';
import { bulk } from '../harness/replies.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

/** A built checkout of an earlier commit. */
const OLDER = process.env['OLDER_BUILD'];
const ALL_UP = /(\$2\r\nup\r\n.*){3}/s;

it.runIf(OLDER)(
  'a rolling upgrade under load costs no error and no write',
  { timeout: 300_000 },
  async () => {
    const main = resolve(OLDER!, 'dist/server/main.js');
    const cluster = await RingCluster.start(3, { 'request-timeout': '8000' }, undefined, main);
    onTestFinished(() => cluster.stop());
    const { nodes } = cluster;
    const load = new WriteLoad('upgrade');
    let counted = 0;
    /** Through these nodes, whatever their versions; then `meanwhile` happens under the load. */
    const work = async (
      through: readonly RingNode[],
      meanwhile = async (): Promise<void> => {},
    ): Promise<void> => {
      for (const node of through) {
        expect(await node.command('KV.AT', 'SERIAL', 'INCR', 'counter')).toBe(`:${++counted}\r\n`);
        load.add(await node.connect());
      }
      await meanwhile();
      await load.reaches(load.acknowledged + 500);
      await load.stop();
      for (const node of nodes) expect(await load.check(await node.connect())).toEqual([]);
    };
    await nodes[0].command('SET', 'kept', 'of the older build', 'EX', '3600');
    await work(nodes);
    for (const node of nodes) {
      await work(
        nodes.filter((other) => other !== node),
        async () => {
          expect(await node.process.stop()).toBe(0);
          node.main = MAIN;
          await node.start();
          await node.serves();
        },
      );
      for (const one of nodes) await becomes(one, ['KV.NODES'], ALL_UP);
      for (const one of nodes) await becomes(one, ['INFO', 'ringkv'], /^hints:0\r$/m);
      await work(nodes);
    }
    expect(load.errors).toEqual([]);
    for (const node of nodes) {
      expect(await node.command('GET', 'kept')).toBe(bulk('of the older build'));
      expect(await node.command('TTL', 'kept')).toMatch(/^:3\d{3}\r\n$/);
    }
  },
);
