import { describe, expect, it } from 'vitest';
import { slotOf } from '../../../cluster/ring/slot.js';
import { INTERNAL_DB } from '../../../storage/records/key-layout.js';
import { differingSlots, formed, MANUAL, repair } from '../scenarios/healing/repair.test-support.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, type Reply } from './client-link.js';

const KEY = '{t}count';
/** Each makes a key that it has not declared, as a queue's script makes a job. */
const ADD = "local id = redis.call('incr', KEYS[1]) redis.call('set', KEYS[1] .. id, ARGV[1]) return id";
const LOOK = "return tonumber(redis.call('get', KEYS[1]))";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);
const adds = (count: number): Command[] => upTo(count).map((i) => ['EVAL', ADD, '1', KEY, `${i}`]);

function cluster(seed = 1): [SimWorld, ...SimNode[]] {
  const world = formed(seed, 3, { ...MANUAL, servesCommands: true, cacheBytes: 64 << 20, maxHintsBytes: 0 });
  world.network.delay = () => 1;
  for (const { disk } of world.nodes) disk.delay = () => 0.5;
  world.runFor(3000);
  return [world, ...world.replicasOf(KEY)];
}

/** The slot's only other internal key is its chain key. */
const replyLogsOf = ({ instance }: SimNode): number =>
  instance!.assembly.records.counts.slot(INTERNAL_DB, slotOf(KEY)) - 1;

/** `meanwhile` is called each ms. */
function pipeline(
  world: SimWorld,
  node: SimNode,
  commands: Command[],
  meanwhile = (): void => {},
): readonly Reply[] {
  let all: readonly Reply[] | undefined;
  new ClientLink(node).send(commands, (replies) => {
    all = replies;
  });
  for (let ms = 0; all === undefined && ms < 20_000; ms++) {
    world.runFor(1);
    meanwhile();
  }
  return all!;
}

describe('scripts that follow each other on one connection and slot', () => {
  it.each([0, 1])('share a few rounds, through replica %i', (via) => {
    const [world, ...replicas] = cluster();
    expect(pipeline(world, replicas[via], adds(200))).toEqual(upTo(200));
    const { asks, proposals } = replicas[0].instance!.assembly.registers.counters;
    expect(asks + proposals).toBeLessThan(30);
  });

  it('keep their order with those that write nothing, and with plain commands', () => {
    const [world, , other] = cluster();
    const commands = adds(20).flatMap((add, i) => [
      add,
      i % 5 === 4 ? ['INCRBY', KEY, '0'] : ['EVAL', LOOK, '1', KEY],
    ]);
    expect(pipeline(world, other, commands)).toEqual(upTo(20).flatMap((i) => [i, i]));
  });

  it('find the keys that those before them have made', () => {
    const [world, leader] = cluster();
    const set = (key: string): Command => ['EVAL', "return redis.call('incr', KEYS[1])", '1', key];
    const count = ['EVAL', "return #redis.call('keys', '*')", '1', KEY];
    expect(pipeline(world, leader, [set('{t}a'), set('{t}b'), set('{t}c'), count])).toEqual([1, 1, 1, 3]);
  });

  it.each([
    ['both replicas have', 0],
    ['only the third replica has', 1],
    ['no replica has', 2],
  ])('are applied once when their leader dies with a proposal that %s', (_, cutOff) => {
    const [world, leader, ...others] = cluster();
    const { counters } = leader.instance!.assembly.registers;
    const { held } = leader.instance!.assembly.registers;
    let diesAt = Number.POSITIVE_INFINITY;
    const replies = pipeline(world, others[0], adds(50), () => {
      if (world.queue.now >= diesAt && leader.running) leader.crash();
      const isProposed = held.of(slotOf(KEY)).some(({ proposal }) => proposal.keys.length > 10);
      if (!isProposed || diesAt < Number.POSITIVE_INFINITY) return;
      diesAt = world.queue.now + 1;
      for (const { address } of others.slice(0, cutOff)) world.network.cutBoth(leader.address, address);
    });
    expect([leader.running, counters.proposals]).toEqual([false, 6]);
    expect(replies).toEqual(upTo(50));
    expect(pipeline(world, others[1], [['MGET', KEY, `${KEY}50`, `${KEY}51`]])).toEqual([['50', '50', null]]);
  });

  it('have a reply log that repair brings to a replica that was away', () => {
    const [world, leader, , away] = cluster();
    away.crash();
    world.runFor(8000);
    pipeline(world, leader, adds(3));
    world.form();
    expect(repair(world, away)).toEqual([]);
    expect(differingSlots(world)).toEqual([]);
    expect(replyLogsOf(away)).toBe(1);
  });

  it('need no reply log if each is sent singly to the leader', () => {
    const [world, leader] = cluster();
    for (const add of adds(3)) pipeline(world, leader, [add]);
    expect(replyLogsOf(leader)).toBe(0);
  });
});
