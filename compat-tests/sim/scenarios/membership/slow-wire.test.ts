import { expect, it } from 'vitest';
import { QUORUM, SERIAL } from '../../../../cluster/ring/levels.js';
import { slotOf } from '../../../../cluster/ring/slot.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'plate';
const ENOUGH_MS = 60_000;

let world: SimWorld;
let replicas: SimNode[];
/** All that has arrived anywhere, bytes. */
let carried: number;

function formed(count: number, seed = 1): void {
  world = new SimWorld(seed, count, { replicas: count });
  world.form();
  const { topology } = world.nodes[0].instance!.node;
  replicas = [...topology.replicas(slotOf(KEY))].map(
    (replica) => world.nodes.find(({ address }) => address === topology.members[replica].busAddress)!,
  );
  carried = 0;
  world.watchers.add((_from, _to, parcel) => {
    if (parcel.kind === 'frame') carried += parcel.bytes.length;
  });
}

/** Asks until it is told, and how often the value has travelled by then, and a while later. */
function read(node: SimNode, value: string): number {
  const end = world.queue.now + ENOUGH_MS;
  for (;;) {
    const { failure, sights } = world.ask(node, { kind: 'get', keys: [KEY], level: SERIAL });
    if (failure === null) expect(sights[0].siblings[0].value).toBe(value);
    if (failure === null || world.queue.now > end) break;
  }
  world.runFor(ENOUGH_MS / 2);
  expect(world.checker.violations).toEqual([]);
  return Math.round(carried / value.length);
}

function swapIn(value: string): void {
  const step = { do: 'cas', expected: null, value } as const;
  const { failure } = world.ask(replicas[0], { kind: 'step', keys: [KEY], step, level: SERIAL });
  expect(failure).toBe(null);
}

it.each([3_000, 15_000])(
  'a proposal that takes %i ms to reach the other replicas is sent to each only once',
  (ms) => {
    formed(3);
    world.network.bandwidth = () => 100;
    const value = 'x'.repeat(100 * ms);
    swapIn(value);
    expect(read(replicas[0], value)).toBe(2);
  },
);

it('a replica leaves a large proposal to the leader while others are still receiving it', () => {
  formed(5);
  const quick = replicas[1].address;
  world.network.bandwidth = (_, to) => (to === quick ? 2000 : 1000);
  const value = 'x'.repeat(3_000_000);
  swapIn(value);
  expect(read(replicas[0], value)).toBe(4);
});

it('a read of a large value succeeds if an absent replica makes a write-back necessary', () => {
  // With about one seed of six the value travels seven times.
  formed(3, 2);
  const value = 'x'.repeat(300_000);
  expect(world.ask(replicas[0], { kind: 'set', keys: [KEY], value, level: QUORUM }).failure).toBe(null);
  world.runFor(1000);
  carried = 0;
  world.network.bandwidth = () => 100;
  replicas[0].crash();
  // As a proposal, as a record beside the hint for who is away, and as that hint.
  expect(read(replicas[1], value)).toBe(3);
});

it('a round continues without a replica that dies while it receives a large value', () => {
  formed(3);
  world.network.bandwidth = () => 1000;
  const value = 'x'.repeat(6_000_000);
  world.queue.after(2000, () => replicas[2].crash(true));
  swapIn(value);
  // The surviving replica gets it as a proposal, and as an ordinary write because the other one is down. It
  // also gets the hint for the dead replica, but for a string in chunks that is an offer without the bytes.
  expect(read(replicas[0], value)).toBe(2);
});
