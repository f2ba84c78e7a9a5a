import { expect, it } from 'vitest';
import { judge } from '../../checks/judgement.js';
import { NOTICED_MS, ThreeNodes } from '../../unsharded/three-nodes.js';
import type { Outcome } from '../../world/sim-call.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEYS = ['plate', 'cup{plate}', 'spoon{plate}'];
const STUCK_MS = 1500;
const FAR_TOO_MUCH = 66 * 1024 * 1024;

/** Returns who coordinates the keys. */
function formed(world: SimWorld): SimNode {
  world.form();
  return world.replicasOf(KEYS[0])[0];
}

it.each([3, 5])(
  'of %i nodes, a coordinator whose disk is stuck has its writes confirmed by the others',
  (count) => {
    const world = new SimWorld(1, count);
    const coordinator = formed(world);
    for (const key of KEYS) world.ask(coordinator, { kind: 'incr', keys: [key] });
    coordinator.disk.delay = () => STUCK_MS;
    const outcomes: Outcome[] = [];
    for (const key of KEYS) {
      coordinator.ask(
        { kind: 'incr', keys: [key], value: '', level: 0 },
        (outcome) => void outcomes.push(outcome),
      );
      // The first is handed to the disk, and to the others in the same breath; those behind it wait for it.
      world.runFor(20);
    }
    expect(world.runUntil(() => outcomes.length === KEYS.length, STUCK_MS - 500)).toBe(true);
    expect(outcomes.map(({ failure }) => failure)).toEqual([null, null, null]);
    coordinator.disk.delay = () => 1;
    judge(world);
    expect(world.checker.violations).toEqual([]);
  },
);

it('a node whose disk is behind delays forwarded writes, and still answers reads', () => {
  const world = new SimWorld(1, 3);
  const coordinator = formed(world);
  const [key, other] = KEYS;
  for (const one of KEYS) world.ask(coordinator, { kind: 'set', keys: [one], value: 'v' });
  coordinator.disk.delay = () => STUCK_MS;
  world.ask(coordinator, { kind: 'set', keys: [key], value: 'w' });
  const { store } = coordinator.instance!;
  const entry = store.peek(0, key)!;
  const [version] = entry.record!.siblings;
  const payload = 'x'.repeat(FAR_TOO_MUCH);
  store.put(entry, { context: entry.record!.context, siblings: [{ ...version, payload }] });
  const client = world.nodes.find((node) => node !== coordinator)!;
  const { counters } = coordinator.instance!.node.coordinator;
  const { writes } = counters;
  const outcomes: Outcome[] = [];
  client.ask({ kind: 'set', keys: [other], value: 'v', level: 0 }, (outcome) => void outcomes.push(outcome));
  expect(world.ask(client, { kind: 'get', keys: [other] }).failure).toBe(null);
  world.runFor(200);
  expect([counters.writes, outcomes]).toEqual([writes, []]);
  store.put(entry, { context: entry.record!.context, siblings: [version] });
  coordinator.disk.delay = () => 1;
  world.runUntil(() => outcomes.length > 0, 2 * STUCK_MS);
  expect(outcomes).toMatchObject([{ failure: null }]);
});

it('a read waits while a slow disk reads the rows of a damaged table one by one', () => {
  const scene = new ThreeNodes(1, { cacheBytes: 0 });
  const keys = Array.from({ length: 400 }, (_, i) => `key${i}`);
  scene.ask(scene.first, `MSET ${keys.join(' v ')} v`);
  scene.world.runFor(NOTICED_MS);
  const { engine } = scene.third.instance!.assembly.store;
  const getMany = engine.getMany.bind(engine);
  engine.getMany = (rows, done) => getMany(rows, (_, values) => done(new Error('Corruption: block'), values));
  scene.third.disk.delay = () => 10;
  expect(scene.ask(scene.third, 'KV.CONSISTENCY READ ONE', `EXISTS ${keys.join(' ')}`)).toBe('OK 400');
});
