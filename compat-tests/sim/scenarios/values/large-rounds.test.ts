// @module-tag long
import { describe, expect, it } from 'vitest';
import { SERIAL } from '../../../../cluster/ring/levels.js';
import type { SimNode } from '../../world/sim-node.js';
import type { SimWorld } from '../../world/sim-world.js';
import { formed, MANUAL } from '../healing/repair.test-support.js';
import { BEFORE, KEY, membersOf, put } from './large-set.test-support.js';

const AFTER = [...BEFORE.slice(1), 'late'];
/** A fifth of the set as it travels. The parts in which two replicas differ take less. */
const PART_BYTES = 100_000;
const FOUND_OUT_MS = 8000;

interface Scene {
  readonly world: SimWorld;
  /** The first one leads. */
  readonly replicas: readonly SimNode[];
  /** The longest frame on a wire, or row for a disk. */
  readonly longest: { frame: number; row: number };
}

/** Neither hints nor repair bring a replica what it lacks. */
function scene(...members: (readonly string[])[]): Scene {
  const world = formed(1, 3, { ...MANUAL, cacheBytes: 64 << 20, maxHintsBytes: 0 });
  const replicas = world.replicasOf(KEY);
  for (const [i, node] of replicas.entries()) put(world, node, members[i] ?? BEFORE);
  const longest = { frame: 0, row: 0 };
  world.network.delay = () => 1;
  world.network.observe = (_from, _to, parcel) => {
    if (parcel.kind === 'frame') longest.frame = Math.max(longest.frame, parcel.bytes.length);
  };
  for (const { disk, instance } of replicas) {
    disk.delay = () => 0.5;
    const { store } = instance!;
    for (const name of ['putRow', 'putSynced', 'putExpress'] as const) {
      const original = store[name].bind(store) as (...args: unknown[]) => number;
      store[name] = (key: Buffer, value: Buffer | null, ...rest: unknown[]): number => {
        longest.row = Math.max(longest.row, value?.length ?? 0);
        return original(key, value, ...rest);
      };
    }
  }
  return { world, replicas, longest };
}

function join({ world }: Scene, node: SimNode, value: string): void {
  expect(world.ask(node, { kind: 'join', keys: [KEY], value, level: SERIAL }).failure).toBe(null);
}

/** Members come at the leader every few ms, each with a key that no node has in its cache. */
function stream({ world, replicas: [leader] }: Scene): string[] {
  const added: string[] = [];
  for (let i = 0; i < 20; i++) {
    leader.ask({ kind: 'join', keys: [`{${KEY}}${i}`], value: 'x', level: SERIAL }, () => {});
    leader.ask({ kind: 'join', keys: [KEY], value: `new ${i}`, level: SERIAL }, ({ failure }) => {
      if (failure === null) added.push(`new ${i}`);
    });
    world.runFor(3);
  }
  world.runFor(2000);
  expect(added).toHaveLength(20);
  return added;
}

function expectEverywhere({ world, replicas, longest }: Scene, members: readonly string[]): void {
  world.runFor(2000);
  const wanted = [...members].sort().join();
  for (const node of replicas)
    if (node.running) expect([...membersOf(world, node)].sort().join() === wanted).toBe(true);
  expect(longest.frame).toBeLessThan(PART_BYTES);
  expect(longest.row).toBeLessThan(PART_BYTES / 10);
}

describe('a large set is neither sent nor written whole by a round', () => {
  it('where the other replicas are behind', () => {
    const set = scene(AFTER);
    join(set, set.replicas[0], 'new');
    expectEverywhere(set, [...AFTER, 'new']);
  });

  it('where the leader is behind', () => {
    const set = scene(BEFORE, AFTER, AFTER);
    join(set, set.replicas[0], 'new');
    expectEverywhere(set, [...AFTER, 'new']);
  });

  it('where a replica has a slow disk', () => {
    const set = scene();
    const slow = set.replicas[2];
    slow.disk.delay = () => 15;
    const added = stream(set);
    expectEverywhere(set, [...BEFORE, ...added]);
  });

  it('where the next leader inherits a proposal that only the third replica has', () => {
    const set = scene();
    const { world, replicas } = set;
    const [first, second, third] = replicas;
    join(set, first, 'one');
    world.runFor(1000);
    world.network.cutBoth(first.address, second.address);
    first.ask({ kind: 'join', keys: [KEY], value: 'two', level: SERIAL }, () => {});
    const { held } = third.instance!.assembly.registers;
    for (let ms = 0; held.size === 0 && ms < 10; ms += 0.2) world.runFor(0.2);
    first.crash();
    expect(held.size).toBe(1);
    // It does not settle the proposal by itself.
    held.forEach((one) => void Object.assign(one, { sinceMs: Number.POSITIVE_INFINITY }));
    world.runFor(FOUND_OUT_MS);
    join(set, second, 'three');
    expectEverywhere(set, [...BEFORE, 'one', 'two', 'three']);
  });
});
