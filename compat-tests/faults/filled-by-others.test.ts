// @module-tag long
// Another program takes the last free bytes of the nodes' disks.
import { describe, expect, it } from 'vitest';
import { LAYOUTS } from '../harness/layouts.js';
import type { RingNode } from '../harness/servers.js';
import { HAS_SMALL_DISKS } from '../harness/small-disk.js';
import { settles } from '../harness/waiting.js';
import {
  connect,
  FULL,
  fill,
  LONG,
  note,
  OK,
  onSmallDisks,
  ROOM_WITHIN_MS,
  set,
  startAll,
  takesWrites,
} from './small-disks.js';

describe.skipIf(!HAS_SMALL_DISKS).each(LAYOUTS)(`the small disks of %s${note}`, (layout) => {
  it('can be emptied after another program has filled them', LONG, async () => {
    const { nodes, disks } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    const taken = await fill(client, set, 200);
    for (const disk of disks) disk.fillUp();
    await settles(
      () => client.command('SET', 'more', 'x'),
      (reply) => FULL.test(reply),
      undefined,
      'a refusal',
    );
    expect(await client.command('STRLEN', 'key:0')).toBe(':50000\r\n');
    for (const i of taken)
      await settles(
        () => client.command('DEL', `key:${i}`),
        (reply) => reply[0] === ':',
        undefined,
        'a DEL',
      );
    const bytes = async (node: RingNode): Promise<number> =>
      Number(/disk_bytes:(\d+)/.exec(await node.command('INFO', 'persistence'))![1]);
    for (const node of nodes)
      await settles(
        () => bytes(node),
        (size) => size < 4 << 20,
        ROOM_WITHIN_MS,
        'a compaction',
      );
    for (const disk of disks) disk.removeFiller();
    await takesWrites(nodes);
  });

  it('can be emptied after a crash and a start without a free byte', LONG, async () => {
    const { nodes, disks } = await onSmallDisks(layout);
    const taken = await fill(await connect(nodes[0]));
    await Promise.all(nodes.map(({ process }) => process.stop('SIGKILL')));
    for (const disk of disks) disk.fillUp();
    await startAll(nodes);
    const client = await connect(nodes[0]);
    for (const i of taken) expect(await client.command('STRLEN', `key:${i}`)).toBe(':50000\r\n');
    await settles(
      () => client.command('SET', 'more', 'x'),
      (reply) => FULL.test(reply),
      undefined,
      'a refusal',
    );
    await settles(
      () => client.command('FLUSHALL'),
      (reply) => reply === OK,
      undefined,
      'a flush',
    );
    await takesWrites(nodes);
  });

  it('answer every command when even the ballast is used up', LONG, async () => {
    const { nodes, disks } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    const writer = await connect(nodes[0]);
    // In Dynamo mode DBSIZE asks one replica, which must get the last writes before its disk is filled.
    if (layout === 'three Dynamo nodes') await writer.command('KV.CONSISTENCY', 'WRITE', 'ALL');
    const taken = await fill(writer, set, 100);
    const isFailing = (info: string): boolean => info.includes('aof_last_write_status:err');
    const fillAndWrite = async (): Promise<string[]> => {
      for (const disk of disks) disk.fillUp();
      await client.command('EXPIRE', 'key:0', '1000');
      return Promise.all(nodes.map((node) => node.command('INFO', 'persistence')));
    };
    const areStuck = (infos: string[]): boolean =>
      infos.filter(isFailing).length > nodes.length / 2 &&
      infos.every((info) => info.includes('disk_ballast_bytes:0'));
    await settles(fillAndWrite, areStuck, undefined, 'the disks refuse writes');
    for (const disk of disks) disk.fillUp();
    for (const node of nodes) {
      expect(await node.command('SET', 'more', 'x')).toMatch(FULL);
      expect(await node.command('EXPIRE', 'key:0', '1000')).toMatch(/^(:1|-MISCONF|-NOQUORUM)/);
      expect(await node.command('STRLEN', 'key:1')).toBe(':50000\r\n');
      expect(Number((await node.command('DBSIZE')).slice(1))).toBeGreaterThanOrEqual(taken.length);
      expect(await node.command('SCAN', '0', 'COUNT', '1000')).toContain('key:1\r\n');
    }
    for (const disk of disks) disk.removeFiller();
    await takesWrites(nodes);
  });
});
