import type { Command } from '../commands/client-link.js';
import { simulate } from '../simulation.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import { listingPlan } from './listing-plan.js';

export type Scene = (seed: number) => readonly string[];

/** A run of `--listings` on three nodes. */
export const judgedListings: Scene = (seed) =>
  simulate(listingPlan({ seed, nodes: 3, minutes: 0.1 })).violations;

/** The same on a cluster that grows into shards, with keys of transactions across them. */
export const judgedListingsOfShards: Scene = (seed) =>
  simulate(listingPlan({ seed, nodes: 3, minutes: 0.1, growth: true })).violations;

/** A node misses a write and a delete, and then takes the lead from a dead leader. */
export const leaderBehind =
  (sharding: SimSettings['sharding']): Scene =>
  (seed) => {
    const scene = new ThreeNodes(seed, { sharding, maxHintsBytes: 0 });
    const { world, first, second, third } = scene;
    second.crash();
    world.runFor(NOTICED_MS);
    scene.ask(first, 'MSET {06S}a 1 {06S}b 1', 'DEL begun');
    world.runFor(NOTICED_MS);
    first.crash();
    second.start();
    world.runUntil(
      () => second.instance?.node.ready === true && second.instance.node.topology.liveReplicas(0) === 2,
    );
    scene.putFirst(second);
    const script = "return{redis.call('dbsize'),#redis.call('keys','*'),redis.call('get',KEYS[1])}";
    const walks = ['DBSIZE', 'KEYS *a', 'KEYS begun', 'SCAN 0 MATCH *b', `EVAL ${script} 1 {06S}a`];
    const all = [second, third].flatMap((node) => walks.map((walk) => scene.send(node, walk)));
    const due = '2 [{06S}a] [] [0 [{06S}b]] [2 2 1]';
    scene.expect('the walks', all.map((reply) => reply()).join(' '), `${due} ${due}`);
    return scene.violations;
  };

/** Their names fill several pages of a walk. */
export const LONG_NAMES = Array.from({ length: 60 }, (_, i) => `${i}:`.padEnd(50_000, 'x'));

/** Transactions rename all keys, while the pieces of a KEYS travel slowly. */
export const keysBesideRenames: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, second } = scene;
  scene.sendCommands(first, [
    ['MSET', ...LONG_NAMES.flatMap((name) => [`0${name}`, 'v'])],
    ['DEL', 'begun'],
  ])();
  world.network.lag(second.address, first.address, 100);
  const keys = scene.send(second, 'KEYS *');
  for (let round = 0; round < 4; round++) {
    world.runFor(60);
    renameAll(scene, round);
  }
  expectOneRound(scene, keys());
  return scene.violations;
};

/** One transaction gives all `LONG_NAMES` the number of the next round. */
export function renameAll(scene: ThreeNodes, round: number): void {
  const renames = LONG_NAMES.map((name): Command => ['RENAME', `${round}${name}`, `${round + 1}${name}`]);
  const replies = scene.sendCommands(scene.first, [['MULTI'], ...renames, ['EXEC']])();
  scene.expect('the renames', replies.slice(-4), ' OK]');
}

export function expectOneRound(scene: ThreeNodes, keys: string): void {
  const found = keys.slice(1, -1).split(' ');
  const numbers = new Set(found.map((key) => key.slice(1, key.indexOf(':'))));
  const rounds = new Set(found.map((key) => key[0]));
  scene.expect('keys, numbers and rounds', `${found.length} ${numbers.size} ${rounds.size}`, '60 60 1');
}

/** One disk fills, and its node misses a write and a delete. Then the other disks fill. */
export const disksFillInTurn =
  (sharding: SimSettings['sharding']): Scene =>
  (seed) => {
    const scene = new ThreeNodes(seed, { sharding });
    const { world, first, second, third } = scene;
    third.disk.full = true;
    scene.expect('the writes', scene.ask(first, 'SET {06S}a 1', 'DEL begun'), 'OK 1');
    world.runFor(NOTICED_MS);
    for (const { disk } of [first, second]) disk.full = true;
    scene.ask(first, 'SET {06S}a 2');
    world.runFor(NOTICED_MS);
    const walks = ['DBSIZE', 'KEYS *', 'SCAN 0', 'RANDOMKEY', "EVAL_RO return(redis.call('keys','*')) 0"];
    for (const node of world.nodes) {
      const replies = walks.map((walk) => scene.ask(node, walk)).join(' ');
      scene.expect('the walks', replies, '1 [{06S}a] [0 [{06S}a]] {06S}a [{06S}a]');
    }
    return scene.violations;
  };
