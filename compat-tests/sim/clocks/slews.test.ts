import { afterEach, describe, expect, it, vi } from 'vitest';
import { LocalStore } from '../../../cluster/node/local-store.js';
import type { FlushMarks } from '../../../cluster/versions/flush-marks.js';
import { andIfLong } from '../../harness/long.js';
import { judge } from '../checks/judgement.js';
import { replicasDiffer } from '../checks/replicas.js';
import { simulate } from '../simulation.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { WORLD_BEGINS } from '../world/sim-clock.js';
import { SimWorld } from '../world/sim-world.js';
import { AHEAD_MS, AT_ONE, stepRunsOnce, sweptKeysStayAway, WrongClocks, writesGoOn } from './scenes.js';

// The hunt for `mutants.ts` runs the other scenes, with and without their mistakes.

afterEach(() => void vi.restoreAllMocks());

/** A large database reads few of its records after a start, but a simulated one reads all. */
function overlookRecordsThatAreRead() {
  const store = LocalStore.prototype as unknown as Pick<FlushMarks, 'admit'>;
  vi.spyOn(store, 'admit').mockImplementation(function (this: LocalStore, db, record) {
    return this.marks.admit(db, record);
  });
}

function restartWithRightClocks(scene: WrongClocks) {
  for (const node of scene.world.nodes) node.crash(true);
  scene.set(0);
  scene.loseAllPower();
  scene.world.runFor(1000);
}

describe.each(['auto', 'consensus', 'dynamo'] as const)(
  'after all clocks were ahead, sharding %s',
  (sharding) => {
    it('takes writes again within a second', () => {
      expect(writesGoOn(1, { sharding })).toEqual([]);
    });

    it('flushes the keys of that time, also after a crash', () => {
      overlookRecordsThatAreRead();
      const scene = new WrongClocks(1, { sharding, syncMode: 'always' });
      scene.whileAhead('SET k 1');
      scene.set(AHEAD_MS);
      scene.world.runFor(1000);
      restartWithRightClocks(scene);
      expect(scene.ask(scene.second, 'FLUSHALL')).toBe('OK');
      expect(scene.ask(scene.third, 'GET k', 'SET k 2', 'GET k')).toBe('nil OK 2');
    });

    it('keeps the keys away that only some replicas have swept, also after a crash', () => {
      expect(sweptKeysStayAway(1, { sharding }, true)).toEqual([]);
    });

    it('expires keys and dates versions by the corrected time', () => {
      const scene = new WrongClocks(1, { sharding });
      const { world, first, third } = scene;
      scene.whileAhead('SET k 1');
      world.runFor(NOTICED_MS);
      const now = WORLD_BEGINS + world.queue.now;
      expect(scene.ask(first, 'SET k 2 EX 10')).toBe('OK');
      const writtenAt = Number(/(\d+)\]+$/.exec(scene.ask(third, 'KV.SIBLINGS k'))![1]);
      expect(Math.abs(writtenAt - now)).toBeLessThan(100);
      world.runFor(9000);
      expect(scene.ask(third, 'GET k')).toBe('2');
      world.runFor(1100);
      expect(scene.ask(third, 'GET k')).toBe('nil');
    });

    it('fills a new node and a replaced disk', () => {
      const scene = new WrongClocks(1, { sharding, repairIntervalSeconds: 600 });
      const { world, third } = scene;
      scene.whileAhead(...Array.from('abcdefgh', (key) => `SET ${key} 1`));
      world.runFor(NOTICED_MS);
      world.operator.wants({ what: 'join', node: world.addNode() });
      expect(world.runUntil(() => world.settled, 120_000)).toBe(true);
      third.loseDisk();
      third.start();
      world.runFor(60_000);
      expect(replicasDiffer(world.nodes)).toEqual([]);
      for (const key of 'abcdefgh') expect(scene.ask(world.nodes[3], `INCR ${key}`)).toBe('2');
    });
  },
);

it('a step runs once although a replica has started with a clock that is ahead', () => {
  expect(stepRunsOnce(1, true)).toEqual([]);
});

it('idle times go by the corrected time', () => {
  const scene = new WrongClocks(1);
  const { world, first } = scene;
  scene.whileAhead('SET k 1');
  world.runFor(NOTICED_MS);
  scene.ask(first, 'SET k 2');
  // Without recorded uses, the idle time comes from the timestamp.
  for (const { eviction } of world.nodes)
    Object.assign(eviction, { maxmemory: 1e9, maxmemoryPolicy: 'allkeys-lru' });
  world.runFor(9500);
  expect(scene.ask(first, 'OBJECT IDLETIME k')).toBe('9');
});

it('a merge judges expiries by the corrected time', () => {
  const scene = new WrongClocks(1, { sharding: 'dynamo' });
  const { world, first, third } = scene;
  scene.whileAhead('SET other 1');
  world.runFor(1000);
  scene.ask(first, 'SADD s a', 'EXPIRE s 600');
  world.runFor(1000);
  scene.isolate(third);
  world.runFor(NOTICED_MS);
  scene.ask(third, AT_ONE, 'SADD s b');
  // The timestamp of this write is later than the old expiry, but the key has not expired.
  scene.ask(first, 'PERSIST s');
  world.network.healAll();
  world.runFor(3 * NOTICED_MS);
  expect(scene.ask(first, 'SCARD s', 'TTL s')).toBe('2 -1');
});

it('no command fails when all clocks jump at once, either way', () => {
  const scene = new WrongClocks(1);
  let count = 0;
  for (const skewMs of [AHEAD_MS, 0, -AHEAD_MS, 0]) {
    scene.set(skewMs);
    const begun = scene.world.queue.now;
    for (const node of scene.world.nodes) expect(scene.ask(node, 'INCR n')).toBe(String(++count));
    expect(scene.world.queue.now - begun).toBeLessThan(500);
    scene.world.runFor(NOTICED_MS);
  }
});

it('writes go on if the only trace of the wrong time is an undecided proposal', () => {
  overlookRecordsThatAreRead();
  const scene = new WrongClocks(1);
  const { world, first, second, third } = scene;
  scene.set(AHEAD_MS);
  world.runFor(NOTICED_MS);
  scene.send(first, 'SET n 1');
  world.runUntil(() => second.instance!.assembly.registers.held.isAnyOpen);
  first.crash(true);
  world.runFor(10);
  for (const node of [second, third]) node.crash();
  scene.set(0);
  for (const node of [second, third]) node.start();
  world.runFor(NOTICED_MS);
  expect(scene.ask(third, 'INCR n')).toBe('2');
});

it('a record that is ahead begins a slew when it is read, if the summaries do not know its timestamp', () => {
  vi.spyOn(LocalStore.prototype, 'highestOnDisk', 'get').mockReturnValue(0);
  const scene = new WrongClocks(1, { sharding: 'dynamo', syncMode: 'always' });
  scene.whileAhead('SET n 1');
  restartWithRightClocks(scene);
  scene.ask(scene.first, 'GET n');
  scene.world.runFor(1000);
  expect(scene.ask(scene.first, 'INCR n')).toBe('2');
});

it('the later of two concurrent writes still wins', () => {
  const scene = new WrongClocks(1, { sharding: 'dynamo' });
  const { world, first, third } = scene;
  scene.whileAhead('SET k 0');
  world.runFor(NOTICED_MS);
  scene.isolate(third);
  world.runFor(NOTICED_MS);
  scene.ask(first, ...Array(50).fill('SET k earlier'));
  world.runFor(1000);
  scene.ask(third, AT_ONE, 'SET k later');
  world.network.healAll();
  world.runFor(3 * NOTICED_MS);
  expect(scene.ask(first, 'GET k')).toBe('later');
});

it('the hybrid clocks meet the wall clocks again, through further jumps and a loss of power', () => {
  const scene = new WrongClocks(1);
  const { world, first } = scene;
  let count = 0;
  for (const skewMs of [60_000, 30_000, 0, 20_000, -20_000, 0]) {
    scene.set(skewMs);
    world.runFor(NOTICED_MS);
    expect(scene.ask(first, 'INCR n')).toBe(String(++count));
  }
  scene.loseAllPower();
  expect(scene.ask(first, 'INCR n')).toBe(String(++count));
  expect(scene.readingsAheadMs(first)).toBeGreaterThan(30_000);
  world.runFor(90_000);
  expect(scene.ask(first, 'INCR n')).toBe(String(++count));
  expect(Math.max(...world.nodes.map((node) => scene.readingsAheadMs(node)))).toBeLessThan(100);
});

it('a leader whose clock alone was ahead leaves no trace in the timestamps', () => {
  const scene = new WrongClocks(1);
  const { world, first, second } = scene;
  first.skewMs = AHEAD_MS;
  expect(scene.ask(second, 'INCR n')).toBe('1');
  first.skewMs = 0;
  world.runFor(3 * NOTICED_MS);
  expect(scene.ask(first, 'INCR n', 'FLUSHALL')).toBe('2 OK');
  expect(Math.max(...world.nodes.map((node) => scene.readingsAheadMs(node)))).toBeLessThan(1000);
});

it('one clock with an absurd time does not use up the timestamps of the others', () => {
  const scene = new WrongClocks(1, { sharding: 'dynamo' });
  const { world, first, second } = scene;
  first.skewMs = Date.UTC(2085, 0, 1) - WORLD_BEGINS;
  world.runFor(NOTICED_MS);
  expect(scene.ask(first, AT_ONE, 'SET k 1')).toBe('OK OK');
  first.skewMs = 0;
  world.runFor(3 * NOTICED_MS);
  for (const node of [first, second]) expect(scene.ask(node, 'SET other 1')).toBe('OK');
  expect(scene.readingsAheadMs(second)).toBeLessThan(1000);
});

it('a single node flushes the keys of a clock that was ahead, also after a crash', () => {
  const world = new SimWorld(1, 1, { syncMode: 'always' });
  world.form();
  const [node] = world.nodes;
  node.skewMs = AHEAD_MS;
  world.ask(node, { kind: 'set', keys: ['k'], value: 'one' });
  world.runFor(NOTICED_MS);
  node.crash();
  node.skewMs = 0;
  world.form();
  expect(world.ask(node, { kind: 'flush', keys: [] }).failure).toBe(null);
  expect(world.ask(node, { kind: 'get', keys: ['k'] }).sights[0].siblings).toEqual([]);
  judge(world);
  expect(world.checker.violations).toEqual([]);
});

it.each(andIfLong([1, 2], [3, 4, 5, 6, 7, 8]))('seed %i: clocks jump together while nodes die', (seed) => {
  const faults = ['clocks jump together', 'crash', 'crash of all', 'partition'];
  const { violations, acknowledged } = simulate({
    ...{ seed, nodes: 3, seconds: 40, troubles: { faults, everyMs: 6000, first: faults[0] } },
    settings: { sharding: seed % 2 === 0 ? 'auto' : 'dynamo' },
  });
  expect(violations).toEqual([]);
  expect(acknowledged).toBeGreaterThan(50);
});
