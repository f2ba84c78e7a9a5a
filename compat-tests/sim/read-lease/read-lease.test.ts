import { expect, it } from 'vitest';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { LeaseScene } from './scenes.js';
import { Takeovers } from './takeovers.js';

const SCRIPT = "return(redis.call('get',KEYS[1])) 1 k";

for (const seed of [1, 2, 3, 4, 5, 6])
  it(`no read is stale when another node takes the lead: seed ${seed}`, {
    tags: seed <= 2 ? [] : ['long'],
  }, () => {
    const run = new Takeovers(seed);
    expect(run.violations).toEqual([]);
    expect(run.leasedReads).toBeGreaterThan(20);
    expect(run.acknowledged).toBeGreaterThan(0);
  });

it('the lease covers every kind of quorum read, and no read that must be linearizable', () => {
  const scene = new LeaseScene(1);
  const { first, second } = scene;
  scene.ask(first, 'SET k 1');
  const due = {
    'GET k': 1,
    'GET none': 1,
    'MGET k none': 1,
    'GET k; STRLEN k; TTL k': 3,
    'MULTI; GET k; EXEC': 1,
    [`EVAL_RO ${SCRIPT}`]: 1,
    [`EVAL ${SCRIPT}`]: 0,
    'KV.AT SERIAL GET k': 0,
    'KV.AT ALL GET k': 0,
    'KV.CONSISTENCY READ SERIAL; MULTI; GET k; EXEC': 0,
    'WATCH k; GET k; MULTI; GET k; EXEC': 0,
    'SET k 2 NX': 0,
  };
  const leased = Object.keys(due).map((text) => [text, scene.leased(first, text.split('; '))]);
  expect(Object.fromEntries(leased)).toEqual(due);
  expect(scene.leased(second, ['CONFIG SET short-reads no', 'MGET k none'], first)).toBe(1);
  expect(scene.leased(second, ['KV.AT SERIAL MGET k none'], first)).toBe(0);
});

it('read-lease no makes every read ask a majority', () => {
  const scene = new LeaseScene(1, { readLease: false });
  expect(scene.leased(scene.first, ['GET k', 'MGET k none'])).toBe(0);
});

it('a restarted cluster with only readers gets a lease, and reads uncached keys under it', () => {
  const scene = new LeaseScene(1);
  const { first, world } = scene;
  scene.ask(first, 'SET cold 1', 'SET colder 2');
  world.runFor(1000);
  for (const node of world.nodes) node.crash();
  for (const node of world.nodes) node.start();
  world.runFor(NOTICED_MS);
  scene.putFirst(first);
  scene.read(first, NOTICED_MS);
  expect(scene.leased(first, ['GET cold'])).toBe(1);
  first.disk.slowMs = 5000;
  const begunAt = world.queue.now;
  expect(scene.ask(first, 'GET colder')).toBe('2');
  expect(world.queue.now - begunAt).toBeLessThan(500);
});

it.each([
  [false, 1],
  [true, 0],
])('the lead goes to the readers unless somebody writes (%s)', (writes, leased) => {
  const scene = new LeaseScene(1, { handoverMinWrites: 10 });
  for (let i = 0; i < 20; i++) {
    scene.read(scene.second, 500);
    if (writes) scene.ask(scene.first, 'INCR n');
  }
  expect(scene.leased(scene.second, ['GET k'])).toBe(leased);
});

it('a flush is answered only when a leader that is cut off has lost its lease', () => {
  const scene = new LeaseScene(1, { sloppy: false });
  const { first, second, world } = scene;
  scene.ask(first, 'SET k 1');
  expect(scene.leased(first, ['GET k'])).toBe(1);
  scene.isolate(first);
  const { node } = second.instance!;
  node.isUp = (peer) => node.topology.members[peer].busAddress !== first.address;
  expect(scene.ask(second, 'FLUSHALL')).toBe('OK');
  expect(scene.ask(first, 'GET k')).toMatch(/^NOQUORUM/);
  expect(world.checker.violations).toEqual([]);
});

it('a strict read does not show a write that only the leader has', () => {
  const scene = new LeaseScene(1, { sloppy: false });
  const { first } = scene;
  scene.ask(first, 'KV.AT ONE SET k old');
  expect(scene.leased(first, ['GET begun'])).toBe(1);
  scene.isolate(first);
  expect(scene.ask(first, 'KV.AT ONE SET k new')).toBe('OK');
  expect(scene.ask(first, 'GET k')).toMatch(/^NOQUORUM/);
});

it('DBSIZE at ONE does not wait for the proposal by which readers take the lead', () => {
  const scene = new LeaseScene(1);
  const { first, second, third, world } = scene;
  first.crash();
  world.runFor(NOTICED_MS);
  third.disk.delay = () => 1500;
  scene.read(second, 1800);
  const begunAt = world.queue.now;
  expect(scene.ask(second, 'KV.AT ONE DBSIZE')).toBe('1');
  expect(world.queue.now - begunAt).toBeLessThan(100);
});
