// @module-tag long
import { describe, expect, it } from 'vitest';
import { judge } from '../../checks/judgement.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEYS = Array.from({ length: 40 }, (_, i) => `key${i}`);
const CHANGE_WITHIN_MS = 120_000;
/** Until a dead machine is known to be dead. */
const NOTICED_MS = 6000;

/** A cluster of so many with forty keys in it. */
function filled(name: string, nodes: number, settings: Partial<SimSettings> = {}): SimWorld {
  const world = new SimWorld(name, nodes, settings, { losses: 1, leastMembers: 3 });
  world.form();
  for (const key of KEYS) set(world, key, 'old');
  return world;
}

function set(world: SimWorld, key: string, value: string): void {
  const { failure, dots } = world.ask(world.random.pick(world.nodes), { kind: 'set', keys: [key], value });
  if (failure !== null) throw new Error(failure);
  world.checker.told(key, dots[0]);
}

/** Writes on while the operator's wishes come true; no write may fail. */
function changes(world: SimWorld): void {
  const end = world.queue.now + CHANGE_WITHIN_MS;
  for (let i = 0; !world.settled; i++) {
    if (world.queue.now > end) throw new Error(`it never came true to ${world.operator.wishes.join(', ')}`);
    const members = world.nodes.filter(({ instance }) => instance?.node.ready);
    const key = KEYS[i % KEYS.length];
    const { failure, dots } = world.ask(world.random.pick(members), {
      kind: 'set',
      keys: [key],
      value: `${i}`,
    });
    expect(failure).toBeNull();
    world.checker.told(key, dots[0]);
    world.runFor(100);
  }
}

function judged(world: SimWorld): readonly string[] {
  judge(world);
  return world.checker.violations;
}

function members(world: SimWorld): readonly string[] {
  return world.rings.latest!.current.map(({ name }) => name);
}

function join(world: SimWorld): SimNode {
  const node = world.addNode();
  world.operator.wants({ what: 'join', node });
  return node;
}

function rowsOf({ disk }: SimNode): number {
  return disk.dataRows().length;
}

function dies(world: SimWorld, node: SimNode): void {
  node.crash(true);
  world.retire(node);
}

describe('without faults, while clients write and no write fails,', () => {
  it('a node joins and gets its share; the others let go of what is no longer theirs', () => {
    const world = filled('joins', 4);
    const before = world.nodes.map(rowsOf);
    const node = join(world);
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n2:1', 'n3:1', 'n4:1', 'n5:1']);
    expect(judged(world)).toEqual([]);
    expect(rowsOf(node)).toBeGreaterThan(0);
    const after = world.nodes.map(rowsOf);
    expect(after.reduce((sum, rows) => sum + rows)).toBe(before.reduce((sum, rows) => sum + rows));
  });

  it('two nodes join at once', () => {
    const world = filled('two join', 3);
    join(world);
    join(world);
    changes(world);
    expect(members(world)).toHaveLength(5);
    expect(judged(world)).toEqual([]);
  });

  it('a node leaves, with nothing left on it', () => {
    const world = filled('leaves', 4);
    const node = world.nodes[1];
    world.operator.wants({ what: 'leave', node });
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1']);
    expect(node.running).toBe(false);
    expect(judged(world)).toEqual([]);
    expect(rowsOf(node)).toBe(0);
    for (const kind of ['p', 'u', 'h']) expect(node.disk.rowsOfKind(kind.charCodeAt(0))).toEqual([]);
  });

  it('one joins and one leaves at once', () => {
    const world = filled('joins and leaves', 4);
    join(world);
    world.operator.wants({ what: 'leave', node: world.nodes[0] });
    changes(world);
    expect(members(world)).toEqual(['n2:1', 'n3:1', 'n4:1', 'n5:1']);
    expect(judged(world)).toEqual([]);
  });

  it('a node of more weight gets more slots, and gives them back', () => {
    const world = filled('weights', 5);
    const [node] = world.nodes;
    const before = slotsOf(node);
    world.operator.wants({ what: 'weigh', node, weight: 3 });
    changes(world);
    expect(slotsOf(node)).toBeGreaterThan(1.2 * before);
    world.operator.wants({ what: 'weigh', node, weight: 1 });
    changes(world);
    expect(slotsOf(node)).toBe(before);
    expect(judged(world)).toEqual([]);
  });

  it('a dead machine is removed, and what it had is on others', () => {
    const world = filled('removed', 4);
    const [, node] = world.nodes;
    dies(world, node);
    world.operator.wants({ what: 'remove', node, returns: false });
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1']);
    expect(judged(world)).toEqual([]);
  });

  it('a dead machine is replaced: the new one has its tokens, nothing else moves', () => {
    const world = filled('replaced', 4);
    const [, dead] = world.nodes;
    const { topology } = world.nodes[0].instance!.node;
    const slots = topology.slotsOf(topology.numberOf(dead.address)!);
    dies(world, dead);
    const by = world.addNode({ replaces: dead.address });
    world.operator.wants({ what: 'replace', node: dead, by });
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1', 'n5:1']);
    expect(Buffer.compare(by.instance!.node.topology.isReplica, slots)).toBe(0);
    expect(judged(world)).toEqual([]);
  });

  it('a dead machine is replaced that was one of only two replicas', () => {
    const world = filled('one of two', 4, { replicas: 2, sloppy: true });
    const [, dead] = world.nodes;
    dies(world, dead);
    world.runFor(NOTICED_MS);
    const by = world.addNode({ replaces: dead.address });
    world.operator.wants({ what: 'replace', node: dead, by });
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1', 'n5:1']);
    expect(judged(world)).toEqual([]);
  });

  it('a change is taken back, and nothing has moved', () => {
    const world = filled('taken back', 4);
    const replicas = world.nodes.map(slotsOf);
    world.operator.wants({ what: 'leave', node: world.nodes[1] });
    expect(world.runUntil(() => world.rings.latest!.phase === 'joint')).toBe(true);
    world.nodes[0].instance!.changeRing({ what: 'roll back' });
    expect(world.runUntil(() => world.rings.latest!.phase === 'stable')).toBe(true);
    expect(members(world)).toHaveLength(4);
    expect(world.runUntil(() => world.whole)).toBe(true);
    expect(world.nodes.map(slotsOf)).toEqual(replicas);
  });
});

describe('a machine that dies while it joins', () => {
  /** It dies as soon as slots are on their way to it. */
  function diesJoining(world: SimWorld, node: SimNode): void {
    node.start();
    const isOnItsWay = (): boolean =>
      world.rings.latest!.phase === 'copying' &&
      world.rings.latest!.other!.some(({ name }) => name === node.address);
    expect(world.runUntil(isOnItsWay)).toBe(true);
    dies(world, node);
    world.runFor(NOTICED_MS);
  }

  it('is replaced, even if the cluster was a single node that then restarts', () => {
    const world = filled('alone, then replaced', 1);
    const dead = world.addNode();
    diesJoining(world, dead);
    const by = world.addNode({ replaces: dead.address });
    world.operator.wants({ what: 'replace', node: dead, by });
    expect(world.runUntil(() => world.rings.latest!.other?.[1].name === by.address)).toBe(true);
    world.nodes[0].crash();
    world.nodes[0].start();
    expect(world.runUntil(() => world.settled, CHANGE_WITHIN_MS)).toBe(true);
    expect(members(world)).toEqual(['n1:1', 'n3:1']);
    expect(judged(world)).toEqual([]);
  });

  it('in the place of a dead one is removed, and the others go on', () => {
    const world = filled('two dead', 4);
    const [, dead] = world.nodes;
    dies(world, dead);
    world.runFor(NOTICED_MS);
    const by = world.addNode({ replaces: dead.address });
    diesJoining(world, by);
    world.operator.wants({ what: 'remove', node: by, returns: false });
    changes(world);
    expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1']);
    expect(judged(world)).toEqual([]);
  });
});

it('a dead machine is removed that had the only copies', () => {
  const world = filled('the only copies', 4, { replicas: 1 });
  const [, node] = world.nodes;
  dies(world, node);
  world.operator.wants({ what: 'remove', node, returns: false });
  expect(world.runUntil(() => world.settled, CHANGE_WITHIN_MS)).toBe(true);
  expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1']);
  for (const key of KEYS) set(world, key, 'new');
});

describe('a machine that was removed', () => {
  it('but is still alive is told so and stops, and its data does not return', () => {
    const world = filled('comes back', 4);
    const [, node] = world.nodes;
    node.crash();
    world.retire(node);
    world.operator.wants({ what: 'remove', node, returns: true });
    changes(world);
    for (const key of KEYS) set(world, key, 'new');
    expect(world.runUntil(() => node.folder.life > 0, 60_000)).toBe(true);
    expect(world.runUntil(() => !node.running, 60_000)).toBe(true);
    expect(judged(world)).toEqual([]);
    expect(members(world)).not.toContain(node.address);
  });

  it.each(['copying', 'joint', 'sealed'])(
    'and is started with an empty folder in %s holds nothing up',
    (phase) => {
      const world = filled('comes up empty', 4);
      const [, node] = world.nodes;
      dies(world, node);
      // Until the dead machine's connections have timed out, the members refuse a new node at its address.
      const isConnected = ({ instance }: SimNode): boolean =>
        instance!.node.members['isConnected'](node.address);
      expect(world.runUntil(() => !world.nodes.some(isConnected), CHANGE_WITHIN_MS)).toBe(true);
      world.operator.wants({ what: 'remove', node, returns: false });
      expect(world.runUntil(() => world.rings.latest!.phase === phase, CHANGE_WITHIN_MS)).toBe(true);
      node.retired = false;
      node.loseDisk();
      node.start();
      changes(world);
      expect(members(world)).toEqual(['n1:1', 'n3:1', 'n4:1']);
      expect(world.runUntil(() => !node.running, 60_000)).toBe(true);
      expect(judged(world)).toEqual([]);
    },
  );
});

function slotsOf({ instance }: SimNode): number {
  return instance!.node.topology.isReplica.reduce((sum, is) => sum + is, 0);
}
