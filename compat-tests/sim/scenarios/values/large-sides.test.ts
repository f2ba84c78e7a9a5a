import { expect, it, vi } from 'vitest';
import { QUORUM } from '../../../../cluster/ring/levels.js';
import { slotOf } from '../../../../cluster/ring/slot.js';
import { largeSiblings } from '../../../../storage/records/large-records.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimWorld } from '../../world/sim-world.js';
import { differingSlots, formed, MANUAL, repair } from '../healing/repair.test-support.js';
import { BEFORE, KEY, membersOf, put } from './large-set.test-support.js';

const FOUND_OUT_MS = 8000;
/** On each side. */
const ADDED = 20;
/** The set as it travels; the names alone, which the simulator tells its clients, take less. */
const WHOLE_BYTES = 400_000;

it.each([
  ['hints', 1 << 20],
  ['anti-entropy', 0],
])('a large set that both sides of a partition have changed is not sent whole by %s', (_, maxHintsBytes) => {
  const world = withLargeSet({ readQuorum: 1, writeQuorum: 1, sloppy: true, maxHintsBytes });
  const [here, there, apart] = world.nodes;
  for (const { address } of [here, there]) world.network.cutBoth(address, apart.address);
  world.runFor(FOUND_OUT_MS);
  const added = new Set(BEFORE);
  const add = (node: typeof here, value: string): void => {
    expect(world.ask(node, { kind: 'join', keys: [KEY], value }).failure).toBe(null);
    added.add(value);
  };
  for (let i = 0; i < ADDED; i++) {
    add(here, `here ${i}`);
    add(apart, `apart ${i}`);
  }
  const frames = watchFrames(world);
  world.network.healAll();
  expect(world.runUntil(() => world.whole)).toBe(true);
  for (const node of world.nodes)
    expect(world.ask(node, { kind: 'get', keys: [KEY], level: QUORUM }).failure).toBe(null);
  world.runFor(FOUND_OUT_MS);
  if (maxHintsBytes === 0) for (const node of world.nodes) expect(repair(world, node)).toEqual([]);
  expect(differingSlots(world)).toEqual([]);
  add(there, 'the last');
  world.runFor(FOUND_OUT_MS);
  expect(differingSlots(world)).toEqual([]);
  for (const node of world.nodes) expect(membersOf(world, node)).toEqual(added);
  expect(frames.longest).toBeLessThan(WHOLE_BYTES);
});

it.each([
  ['hints', 1 << 20],
  ['anti-entropy', 0],
])(
  'a large set beside a concurrent string reaches a replica that has an older one in parts, by %s',
  (_, maxHintsBytes) => {
    const world = withLargeSet({ readQuorum: 1, writeQuorum: 1, sloppy: true, maxHintsBytes });
    const [here, there, apart] = world.nodes;
    const names = world.nodes.map(({ address }) => address);
    for (const [i, name] of names.entries()) world.network.cutBoth(name, names[(i + 1) % 3]);
    world.runFor(FOUND_OUT_MS);
    expect(world.ask(there, { kind: 'set', keys: [KEY], value: 'text' }).failure).toBe(null);
    world.runFor(10);
    expect(world.ask(here, { kind: 'join', keys: [KEY], value: 'late' }).failure).toBe(null);
    // These two come together first: the one with the string needs all of the set.
    world.network.healAll();
    for (const { address } of [here, there]) world.network.cutBoth(address, apart.address);
    world.runFor(FOUND_OUT_MS);
    expect(world.ask(here, { kind: 'get', keys: [KEY], level: QUORUM }).failure).toBe(null);
    world.runFor(FOUND_OUT_MS);
    for (const node of [here, there])
      expect(node.instance!.store.peek(0, KEY)!.record!.siblings).toHaveLength(2);
    const frames = watchFrames(world);
    world.network.healAll();
    expect(world.runUntil(() => world.whole)).toBe(true);
    world.runFor(FOUND_OUT_MS);
    if (maxHintsBytes === 0) for (const node of world.nodes) expect(repair(world, node)).toEqual([]);
    expect(differingSlots(world)).toEqual([]);
    expect(frames.longest).toBeLessThan(WHOLE_BYTES);
    for (const node of world.nodes) node.crash();
    world.form();
    for (const node of world.nodes) expect(membersOf(world, node)).toEqual(new Set([...BEFORE, 'late']));
  },
);

/** The longest frame from here on. */
function watchFrames(world: SimWorld): { longest: number } {
  const seen = { longest: 0 };
  world.network.observe = (_from, _to, parcel) => {
    if (parcel.kind === 'frame') seen.longest = Math.max(seen.longest, parcel.bytes.length);
  };
  return seen;
}

function withLargeSet(settings: Partial<SimSettings> = {}): SimWorld {
  const world = formed(1, 3, { ...MANUAL, cacheBytes: 64 << 20, ...settings });
  for (const node of world.nodes) put(world, node, BEFORE);
  return world;
}

it('while two nodes coordinate a large set, each change applies everywhere without a question', () => {
  const world = withLargeSet();
  const [first, second] = world.replicasOf(KEY);
  world.network.delay = () => 5;
  const { topology } = second.instance!.node;
  const asked = world.nodes.map(({ instance }) => vi.spyOn(instance!.node.replica.bases, 'ask'));
  // It has heard that the first is slow, and the first has yet to.
  topology.firstLive[slotOf(KEY)] = topology.self;
  const frames = watchFrames(world);
  const added = new Set(BEFORE);
  for (let i = 0; i < 2 * ADDED; i++) {
    [first, second][i % 2].ask(
      { kind: 'join', keys: [KEY], value: `new ${i}`, level: QUORUM },
      ({ failure }) => {
        if (failure === null) added.add(`new ${i}`);
      },
    );
    world.runFor(2);
  }
  world.runFor(1000);
  expect(largeSiblings(first.instance!.store.peek(0, KEY)!.record!)).toHaveLength(2);
  expect(added.size).toBe(BEFORE.length + 2 * ADDED);
  for (const node of world.nodes) expect(membersOf(world, node)).toEqual(added);
  expect(asked.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
  expect(frames.longest).toBeLessThan(WHOLE_BYTES);
});

it('three sides of a large set come together by their differences, and are there after a crash', () => {
  const world = withLargeSet({ readQuorum: 1, writeQuorum: 1, sloppy: true, maxHintsBytes: 0 });
  const names = world.nodes.map(({ address }) => address);
  for (const [i, name] of names.entries()) world.network.cutBoth(name, names[(i + 1) % 3]);
  world.runFor(FOUND_OUT_MS);
  for (const node of world.nodes) world.ask(node, { kind: 'join', keys: [KEY], value: node.address });
  const frames = watchFrames(world);
  world.network.healAll();
  expect(world.runUntil(() => world.whole)).toBe(true);
  for (const node of world.nodes) expect(repair(world, node)).toEqual([]);
  expect(frames.longest).toBeLessThan(WHOLE_BYTES / 10);
  for (const node of world.nodes) node.crash();
  world.form();
  for (const node of world.nodes) expect(membersOf(world, node)).toEqual(new Set([...BEFORE, ...names]));
});
