import { describe, expect, it } from 'vitest';
import { ONE, SERIAL } from '../../../../cluster/ring/levels.js';
import { messagesOf } from '../../world/rough-frames.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'lock';
/** `Accepted` of `registers.ts` on the wire. */
const ACCEPTED = 35;
const GRACE_MS = 20_000;

/**
 * A lock was held and given back long ago. Most have forgotten that, and one replica has not: what it knows
 * must not pass for a holder who came after those whom it has not heard of.
 */
describe('a lock taken just before its leader is cut off', () => {
  it.each(['flushed', 'collected'])('is not lost to a %s history of its key', (how) => {
    const world = new SimWorld(how, 5, { sloppy: true, gcGraceMs: GRACE_MS });
    world.form();
    const replicas = world.replicasOf(KEY);
    const [a, b, c] = replicas;
    const [d, e] = world.nodes.filter((node) => !replicas.includes(node));
    const step = (node: SimNode, todo: object): ReturnType<SimWorld['ask']> =>
      world.ask(node, { kind: 'step', keys: [KEY], step: todo as never, level: SERIAL });
    const part = (some: readonly SimNode[], others: readonly SimNode[]): void => {
      for (const x of some) for (const y of others) world.network.cutBoth(x.address, y.address);
    };

    step(a, { do: 'cas', expected: null, value: 'old' });
    const seen = world.ask(a, { kind: 'get', keys: [KEY] }).sights![0];
    step(a, { do: 'delifeq', expected: 'old' });
    world.runFor(how === 'collected' ? 2 * GRACE_MS : 1000);
    // Its next serial versions have another name.
    a.crash();
    world.runFor(2000);
    a.start();
    world.runUntil(() => world.whole, 20_000);
    world.runFor(5000);
    if (how === 'flushed') {
      // A flush does without one node at most, and that node can then write only at the level ONE.
      part([c], [a, b, d, e]);
      world.runFor(8000);
      expect(world.ask(a, { kind: 'flush', keys: [] }).failure).toBe(null);
    }
    part([c, d], [a, b, e]);
    world.runFor(9000);
    const level = how === 'flushed' ? { level: ONE } : {};
    const put = how === 'collected' ? { kind: 'put' as const, seen } : { kind: 'set' as const };
    expect(world.ask(c, { ...put, ...level, keys: [KEY], value: 'x' }).failure).toBe(null);
    expect(world.ask(c, { kind: 'del', ...level, keys: [KEY] }).failure).toBe(null);

    let isCut = false;
    world.watchers.add((from, to, parcel) => {
      if (isCut || parcel.kind !== 'frame' || from.address !== b.address || to.address !== a.address) return;
      if (![...messagesOf(parcel.bytes)].some((message) => message[4] === ACCEPTED)) return;
      isCut = true;
      part([a], [b, e]);
    });
    expect(step(a, { do: 'cas', expected: null, value: 'alice' }).answer?.reply).toBe('1');
    for (const x of [c, d])
      for (const y of [b, e]) {
        world.network.mend(x.address, y.address);
        world.network.mend(y.address, x.address);
      }
    world.runFor(8000);
    expect(step(b, { do: 'cas', expected: null, value: 'bob' }).answer?.reply).not.toBe('1');
    expect(step(b, { do: 'get' }).answer?.saw).toEqual(['alice']);
  });
});
