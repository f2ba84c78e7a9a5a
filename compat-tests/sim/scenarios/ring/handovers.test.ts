// @module-tag long
import { describe, expect, it } from 'vitest';
import { slotOf } from '../../../../cluster/ring/slot.js';
import { COUNTERS, CountingClients, troubleOfHandovers } from '../../clients/counting-clients.js';
import { SimWorld } from '../../world/sim-world.js';

const SETTLES_MS = 6000;

function cluster(nodes = 3, settings = {}, options = {}) {
  const world = new SimWorld(1, nodes, { handoverMinWrites: 10, ...settings }, options);
  world.network.delay = () => 0.5;
  for (const { disk } of world.nodes) disk.delay = () => 0.2;
  world.form();
  world.runFor(3000);
  const parts = () => world.nodes.map(({ instance }) => instance!.assembly.followTraffic.handover);
  const forwards = () =>
    world.nodes.reduce((sum, { instance }) => sum + instance!.node.forwarder.counters.sent, 0);
  return {
    world,
    nodes: world.nodes,
    clients: new CountingClients(world),
    preferred: () => parts().map(({ isAnnounced }) => isAnnounced),
    handovers: () => parts().reduce((sum, { counters }) => sum + counters.done + counters.abandoned, 0),
    forwardsIn(ms: number) {
      const before = forwards();
      world.runFor(ms);
      return forwards() - before;
    },
  };
}

/** The first node takes all slots. */
function followed() {
  const made = cluster();
  made.clients.add(() => made.nodes[0], 100);
  made.world.runFor(SETTLES_MS);
  expect(made.preferred()).toEqual([true, false, false]);
  return made;
}

describe('the coordinator follows the traffic', () => {
  it('to the node that all clients use, and again when they move, without an error', () => {
    const { world, nodes, clients, preferred, handovers, forwardsIn } = followed();
    expect(forwardsIn(1000)).toBe(0);
    clients.stopAll();
    clients.add(() => nodes[2], 100);
    world.runFor(25_000);
    expect([preferred(), handovers(), forwardsIn(1000)]).toEqual([[false, false, true], 3, 0]);
    expect([...clients.trouble]).toEqual([]);
  });

  it.each([
    ['all nodes alike', COUNTERS],
    ['all nodes alike, for one key', COUNTERS.slice(0, 1)],
  ])('nowhere if clients use %s', (_, keys) => {
    const { world, nodes, clients, handovers } = cluster();
    for (const node of nodes) clients.add(() => node, 60, 0, keys);
    world.runFor(12_000);
    expect(handovers()).toBe(0);
  });

  it('not for a burst, not for a trickle, and not if it is told not to', () => {
    for (const [perSecond, ms, handoverMinWrites] of [
      [500, 900, 10],
      [5, 10_000, 10],
      [100, SETTLES_MS, 0],
    ]) {
      const { world, nodes, clients, handovers } = cluster(3, { handoverMinWrites });
      clients.add(() => nodes[0], perSecond);
      world.runFor(ms);
      clients.stopAll();
      world.runFor(SETTLES_MS);
      expect(handovers()).toBe(0);
    }
  });

  it('back to each master, once clients route by slot', () => {
    const { world, nodes, clients, forwardsIn } = followed();
    const { masters, members } = nodes[0].instance!.node.topology;
    expect(new Set(masters).size).toBe(3);
    clients.stopAll();
    clients.add((key) => nodes.find(({ address }) => address === members[masters[slotOf(key)]].name)!, 150);
    world.runFor(40_000);
    expect(forwardsIn(1000)).toBe(0);
    expect([...clients.trouble]).toEqual([]);
  });

  it('also where nodes are 80 ms apart', () => {
    const { world, nodes, clients, preferred, handovers } = cluster();
    world.network.delay = () => 40;
    clients.add(() => nodes[0], 100);
    world.runFor(SETTLES_MS);
    expect([preferred(), handovers(), [...clients.trouble]]).toEqual([[true, false, false], 1, []]);
  });

  it('away again when a member is slow', () => {
    const { world, nodes, clients, preferred } = followed();
    for (const other of nodes.slice(0, 2)) world.network.lag(nodes[2].address, other.address, 450);
    clients.stopAll();
    clients.add(() => nodes[1], 100);
    world.runFor(15_000);
    expect([nodes[0].instance!.node.topology.anySlow, preferred()]).toEqual([true, [false, false, false]]);
  });

  it('into the rack that has all writers', () => {
    const { world, nodes, clients, preferred } = cluster(6, {}, { racks: 3 });
    const isWriting = nodes.map(({ setup }) => setup.rack === 'r1');
    const keys = Array.from({ length: 100 }, (_, i) => `key${i}`);
    for (const node of nodes.filter((_, i) => isWriting[i])) clients.add(() => node, 80, 0, keys);
    world.runFor(15_000);
    expect(preferred()).toEqual(isWriting);
    expect([...clients.trouble]).toEqual([]);
  });
});

describe('a handover', () => {
  it.each([1, 2])('seed %i: no two clients are told the same count, and none gets an error', (seed) => {
    expect(troubleOfHandovers(seed)).toEqual([]);
  });

  it.each([0, 0.7, 1.2, 1.7, 2.2])('whose node stands still after %d ms holds nobody for long', (afterMs) => {
    const { world, nodes, clients } = cluster();
    nodes[0].instance!.assembly.followTraffic.handover.begin(true, () => {});
    world.runFor(afterMs);
    nodes[0].freeze();
    clients.add(() => nodes[1], 50);
    clients.add(() => nodes[2], 50);
    world.runFor(400);
    nodes[0].thaw();
    world.runFor(100);
    clients.stopAll();
    world.runFor(100);
    expect(nodes.map(({ instance }) => instance!.node.forwarder.underWay)).toEqual([0, 0, 0]);
    expect(clients.answers).toBeGreaterThan(30);
    expect([...clients.trouble]).toEqual([]);
  });

  it('is known to a node that starts again before it serves', () => {
    const { world, nodes, clients } = followed();
    clients.stopAll();
    nodes[1].crash();
    world.runFor(2000);
    nodes[1].start();
    while (nodes[1].instance?.node.ready !== true) world.runFor(0.1);
    expect(nodes[1].instance.node.topology.firstLive).not.toContain(nodes[1].instance.node.topology.self);
  });

  it.each(['dies', 'is cut off'])('is over when its node %s', (what) => {
    const { world, nodes, clients, preferred } = followed();
    clients.stopAll();
    if (what === 'dies') nodes[0].crash();
    else for (const other of nodes.slice(1)) world.network.cutBoth(nodes[0].address, other.address);
    world.runFor(3000);
    for (const key of COUNTERS) expect(world.ask(nodes[1], { kind: 'incr', keys: [key] }).failure).toBe(null);
    world.healFaults();
    world.runUntil(() => world.whole);
    expect(preferred()).toEqual([false, false, false]);
    for (const { instance } of nodes)
      expect(instance!.node.topology.firstLive).toEqual(instance!.node.topology.masters);
  });

  it('is over when the disk of its node is full', () => {
    const { world, nodes, preferred } = followed();
    nodes[0].disk.full = true;
    world.runFor(200);
    expect(preferred()).toEqual([false, false, false]);
    world.runFor(15_000);
    expect(preferred()).toEqual([false, false, false]);
  });
});
