// Single writes that are larger than the free space allows. None may block the deletes that come after it.
import { describe, expect, it } from 'vitest';
import { LAYOUTS } from '../harness/layouts.js';
import { HAS_SMALL_DISKS } from '../harness/small-disk.js';
import {
  connect,
  FULL,
  LONG,
  noise,
  note,
  OK,
  onSmallDisks,
  ROOM_WITHIN_MS,
  takesWrites,
} from './small-disks.js';

const VALUES_PER_MB = 21;

function mset(megabytes: number): string[] {
  const pairs = Array.from({ length: megabytes * VALUES_PER_MB }, (_, i) => [`{k}${i}`, noise()]);
  return ['MSET', ...pairs.flat()];
}

describe.skipIf(!HAS_SMALL_DISKS).each(LAYOUTS)(`the small disks of %s${note}`, (layout) => {
  const tags = layout === 'one node' ? [] : ['long'];

  it('refuse a write that fits only into the commit log, and take the next', { ...LONG, tags }, async () => {
    const { nodes } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    // On a busy machine the leader may change meanwhile, and the refusal then says that it is in doubt.
    expect(await client.command(...mset(35))).toMatch(
      layout === 'one node' ? /^-MISCONF .*does not fit/ : /^-OOM .*too little free space/,
    );
    expect(await client.command(...mset(5))).toBe(OK);
    expect(await client.command('DBSIZE')).toBe(`:${5 * VALUES_PER_MB}\r\n`);
  });

  it('refuse a long value that does not fit, and get the room of its pieces back', LONG, async () => {
    const { nodes } = await onSmallDisks(layout);
    const client = await connect(nodes[0]);
    const value = (megabytes: number): string =>
      Array.from({ length: megabytes * VALUES_PER_MB }, noise).join('');
    expect(await client.command('SET', 'k', value(55))).toMatch(FULL);
    for (const node of nodes) {
      const freeMb = async () =>
        Number(/disk_free_bytes:(\d+)/.exec(await node.command('INFO'))![1]) / 2 ** 20;
      await expect.poll(freeMb, { timeout: ROOM_WITHIN_MS, interval: 500 }).toBeGreaterThan(45);
    }
    await takesWrites(nodes);
    expect(await client.command('SET', 'k', value(6))).toBe(OK);
    for (const { process } of nodes) expect(process.output).not.toMatch(/No space left|refuses writes/);
  });

  if (layout !== 'one node')
    it('take a write that only one has no room for, and that one recovers after a flush', LONG, async () => {
      const { nodes } = await onSmallDisks(layout, [30, 400, 400]);
      expect(await (await connect(nodes[1])).command(...mset(20))).toBe(OK);
      await nodes[0].process.says(/the disk refuses writes/);
      expect(await nodes[1].command('FLUSHALL')).toBe(OK);
      await takesWrites(nodes);
      await nodes[0].process.says(/the disk accepts writes again/);
    });
});
