import { expect, it } from 'vitest';
import { AUTO_GRACE } from '../../world/sim-instance.js';
import { formed } from '../healing/repair.test-support.js';

it('no record cache keeps the entries of keys that were deleted minutes ago', () => {
  const world = formed(1, 3, { cacheBytes: 64 << 20, gcGraceMs: AUTO_GRACE });
  // The repair after the start could hand a tombstone back while it is dropped, to stay until the next repair.
  world.runFor(20_000);
  const nodes = world.replicasOf('job');
  for (let i = 0; i < 50; i++) {
    world.ask(nodes[0], { kind: 'set', keys: [`job ${i}`], value: 'x' });
    if (i > 0) world.ask(nodes[0], { kind: 'del', keys: [`job ${i}`] });
  }
  world.runFor(180_000);
  const cached = nodes.map(({ instance }) => instance!.store.count(({ key }) => key.startsWith('job')));
  expect(cached).toEqual([1, 1, 1]);
});
