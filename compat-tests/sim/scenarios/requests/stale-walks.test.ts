import { describe, expect, it } from 'vitest';
import { COMMANDS_DB } from '../../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../../unsharded/three-nodes.js';

/** Each walk, with its reply in an empty database. */
const WALKS = {
  'KEYS *': '[]',
  'SCAN 0': '[0 []]',
  'SCAN 0 COUNT 10000000': '[0 []]',
  DBSIZE: '0',
  RANDOMKEY: 'nil',
};

function grownTo(size: number): ThreeNodes {
  const scene = new ThreeNodes(1, { handoverMinWrites: 0 });
  const { world, first } = scene;
  if (size === 3) return scene;
  world.addNode().start();
  const isGrown = (): boolean => first.instance!.node.topology.ring.current.length === size && world.settled;
  expect(world.runUntil(isGrown, 120_000)).toBe(true);
  return scene;
}

describe.each([3, 4])('walks of the keyspace on %i nodes', (size) => {
  it('show no deleted key on a node that reaches no other replica, unless the level is ONE', () => {
    const scene = grownTo(size);
    const { world } = scene;
    const [one, cut, other] = world.replicasOf('begun');
    for (const { address } of [one, other]) world.network.cutBoth(cut.address, address);
    world.runFor(NOTICED_MS);
    expect(scene.ask(one, 'DEL begun')).toBe('1');
    // A fourth node passes the questions on to the leaders.
    for (const [walk, empty] of Object.entries(WALKS))
      expect(scene.ask(cut, walk).split(' the command')[0], walk).toBe(size === 3 ? 'NOQUORUM' : empty);
    if (size === 3) expect(scene.ask(cut, 'MULTI', 'DBSIZE', 'EXEC')).toContain('NOQUORUM');
    expect(scene.ask(cut, 'KV.AT ONE KEYS *')).toBe('[begun]');
    expect(scene.ask(cut, 'KV.CONSISTENCY READ ONE', 'MULTI', 'DBSIZE', 'EXEC')).toBe('OK OK QUEUED [1]');
    cut.crash();
    world.runFor(NOTICED_MS);
    expect(scene.ask(other, 'DBSIZE', 'KV.AT ALL KEYS *')).toBe('0 []');
  });

  it('find the writes from both ends of a broken link', () => {
    const scene = grownTo(size);
    const { world } = scene;
    const [one, other] = world.replicasOf('begun');
    world.network.cutBoth(one.address, other.address);
    world.runFor(2 * NOTICED_MS);
    for (const [i, writer] of [one, other, one].entries()) {
      expect(scene.ask(writer, `SET {begun}${i} 1`)).toBe('OK');
      if (size > 3) world.runFor(100);
      for (const node of world.nodes)
        expect(scene.ask(node, 'DBSIZE', `KEYS *${i}`), node.address).toBe(`${i + 2} [{begun}${i}]`);
    }
  });

  it('count no expired key, before, during and after its sweep', () => {
    const scene = grownTo(size);
    const { world, first, second } = scene;
    scene.ask(first, ...Array.from({ length: 50 }, (_, i) => `SET {begun}${i} 1 PX 300`));
    scene.ask(first, 'PEXPIRE {begun}0 60000', 'SET elsewhere 1 PX 300');
    world.runFor(100);
    expect(scene.ask(second, 'DBSIZE')).toBe('52');
    world.runFor(210);
    expect(scene.ask(first, 'DBSIZE', 'SET {begun}1 again')).toBe('2 OK');
    world.runFor(100);
    // Slow reads make the counts overlap with the sweep.
    for (const { disk } of world.nodes) disk.delay = () => 20;
    for (const end = world.queue.now + 1500; world.queue.now < end; world.runFor(7))
      expect(scene.ask(second, 'DBSIZE')).toBe('3');
  });
});

it('a scan sends its texts to the coordinator, which leaves out the keys without them', () => {
  const scene = new ThreeNodes(1);
  const { keyspace, store } = scene.second.instance!.assembly;
  scene.ask(scene.first, 'SET other 1');
  const found: string[] = [];
  const filter = { texts: ['the'] };
  keyspace
    .ofLeaders({ isEnclosed: false, isWanted: () => true })
    .scan(COMMANDS_DB, 0, 10, (_, __, items) => found.push(...items), filter);
  scene.world.runUntil(() => found.length > 0);
  expect(found.sort()).toEqual(['other']);
  expect(scene.ask(scene.second, 'KEYS ?the*')).toBe('[other]');
  expect(store.names.bytes).toBe(0);
});
