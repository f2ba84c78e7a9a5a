// Walks beside disks that return wrong bytes, or refuse writes.

import { ClientLink, type Command } from '../commands/client-link.js';
import { NOTICED_MS, ThreeNodes, textOf } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import { SimWorld } from '../world/sim-world.js';
import { expectOneRound, LONG_NAMES, renameAll, type Scene } from './scenes.js';

const WALKS = ['KEYS *', 'SCAN 0', 'DBSIZE', 'RANDOMKEY', "EVAL_RO return(redis.call('keys','*')) 0"];
const COUNT = "return redis.call('dbsize')";
const PAGE_MS = 700;
const ONLY_KEPT = '[{06S}kept] [0 [{06S}kept]] 1 {06S}kept [{06S}kept]';

/** The leader's disk has damaged the tombstone of `{06S}gone`, which shares its slot with the only key. */
function withDamagedTombstone(seed: number, sharding: SimSettings['sharding']): ThreeNodes {
  const scene = new ThreeNodes(seed, { sharding });
  const { world, first } = scene;
  scene.ask(first, 'MSET {06S}kept 1 {06S}gone 1', 'DEL begun', 'DEL {06S}gone');
  world.runFor(NOTICED_MS);
  // The restart empties the cache.
  first.crash();
  first.start();
  world.runFor(NOTICED_MS);
  scene.putFirst(first);
  world.runFor(NOTICED_MS);
  scene.expect('the count', scene.ask(first, 'DBSIZE'), '1');
  first.disk.rot(1, (key) => key[0] === 'd'.charCodeAt(0) && key.includes('gone'));
  return scene;
}

function walkAll(scene: ThreeNodes): string {
  return WALKS.map((walk) => scene.ask(scene.first, walk)).join(' ');
}

/** A walk meets the damaged tombstone, and has it repaired on its way. */
export const walkRepairsTombstone =
  (sharding: SimSettings['sharding']): Scene =>
  (seed) => {
    const scene = withDamagedTombstone(seed, sharding);
    scene.expect('the walks', walkAll(scene), ONLY_KEPT);
    return scene.violations;
  };

/** A read has the tombstone repaired, which takes a key off the slot's count that it never had. */
export const countAfterRepair: Scene = (seed) => {
  const scene = withDamagedTombstone(seed, 'auto');
  const { world, first } = scene;
  const { recounter, counts } = first.instance!.assembly.records;
  scene.expect('the delete and the count', scene.ask(first, 'DEL {06S}gone', 'DBSIZE'), '0 1');
  world.runFor(NOTICED_MS);
  scene.expect('the walks', walkAll(scene), ONLY_KEPT);
  scene.expect('the counters', `${counts.ofClients('total')} ${recounter.isRight}`, '1 true');
  return scene.violations;
};

/** The tombstone cannot be repaired while a replica is down. Only that one may know of a later write. */
export const tombstoneStaysDamaged: Scene = (seed) => {
  const scene = withDamagedTombstone(seed, 'auto');
  const { world, first, third } = scene;
  third.crash();
  world.runFor(NOTICED_MS);
  for (const walk of ['KEYS *', 'SCAN 0', 'DBSIZE'])
    scene.expect(walk, scene.ask(first, walk).split(' ')[0], 'NOQUORUM');
  third.start();
  world.runFor(2 * NOTICED_MS);
  scene.expect('the walks', walkAll(scene), ONLY_KEPT);
  return scene.violations;
};

/** Fills all disks. The returned function makes room, and waits until writes work. */
function fillDisks(scene: ThreeNodes): () => void {
  const { world, first } = scene;
  for (const { disk } of world.nodes) disk.full = true;
  scene.ask(first, 'SELECT 2', 'SET other 1');
  world.runFor(NOTICED_MS);
  return () => {
    for (const { disk } of world.nodes) disk.full = false;
    world.runUntil(() =>
      world.nodes.every(({ instance }) => instance!.assembly.records.store.writeError === null),
    );
  };
}

/** A script begins its walks while all disks are full, and so holds no key. Then a write gets through. */
export const writeUnderDisklessScript: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, third } = scene;
  const makeRoom = fillDisks(scene);
  // Each page waits for all replicas.
  world.network.lag(first.address, third.address, PAGE_MS);
  const script = `
    local before = redis.call('dbsize')
    repeat until #redis.call('keys', 'new') > 0
    return {before, redis.call('dbsize')}`;
  const counts = scene.sendCommands(first, [['EVAL_RO', script, '0']]);
  world.runFor(1.5 * PAGE_MS);
  makeRoom();
  scene.expect('the write', scene.ask(first, 'SET new 1'), 'OK');
  scene.expect('the counts', counts(), '[2 2]');
  return scene.violations;
};

/** A KEYS begins while all disks are full. Between its pages they get room, and all keys are renamed. */
export const renamesUnderDisklessKeys: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, second, third } = scene;
  scene.sendCommands(first, [
    ['MSET', ...LONG_NAMES.flatMap((name) => [`0${name}`, 'v'])],
    ['DEL', 'begun'],
  ])();
  const makeRoom = fillDisks(scene);
  world.network.lag(second.address, third.address, PAGE_MS);
  const keys = scene.send(second, 'KEYS *');
  world.runFor(PAGE_MS / 2);
  makeRoom();
  renameAll(scene, 0);
  expectOneRound(scene, keys());
  return scene.violations;
};

/** A single node's disk refuses writes, which walks have seen in the cache. A refused write may be stored. */
export const walksBesideFailedCommits: Scene = (seed) => {
  const world = new SimWorld(seed, 1, { sharding: 'auto', servesCommands: true });
  world.form();
  const [node] = world.nodes;
  const send = (...command: Command): (() => string) => {
    let reply: string | undefined;
    new ClientLink(node).send([command], ([one]) => {
      reply = textOf(one);
    });
    return () => {
      world.runUntil(() => reply !== undefined);
      return reply ?? 'no answer';
    };
  };
  const walk = (): (() => string)[] => [send('KEYS', '*'), send('DBSIZE'), send('EVAL_RO', COUNT, '0')];
  const textsOf = (replies: (() => string)[]): string => replies.map((reply) => reply()).join(' ');
  node.disk.delay = () => 20;
  for (let round = 0; round < 8; round++) {
    node.disk.full = true;
    send('SET', `key${round}`, 'v');
    world.runFor(5);
    const during = textsOf(walk());
    node.disk.full = false;
    world.runFor(NOTICED_MS);
    const after = textsOf(walk());
    if (during !== after) world.checker.violation(`the walks find ${during}, and then ${after}`);
  }
  return world.checker.violations;
};
