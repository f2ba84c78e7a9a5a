// Scenes in which tombstones are collected. Each returns the violations that it found.
import { ClientLink } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { lateCopy } from '../scenarios/healing/forgetting-scenes.js';
import type { SimSettings } from '../world/sim-instance.js';
import { CALM_MS, DOTS_MS, Expiring, type Layout } from './expiring.js';
import { expectLive, KEYS, LONG_MS, NO_HEALING, staleFallback } from './scenes.js';

const [KEY] = KEYS;
const MANY = Array.from({ length: 300 }, (_, i) => `key${i}`);

function filled(
  seed: number,
  layout: Layout,
  keys: readonly string[],
  settings: Partial<SimSettings> = {},
): Expiring {
  const scene = new Expiring(seed, layout, settings);
  scene.sendEach(scene.world.nodes[0], keys, 'KV.AT ALL SET $ old');
  scene.world.runFor(CALM_MS);
  return scene;
}

/** Deletes span several passes of the collector, and replicas store the tombstones at different times. */
export function manyDeleted(seed: number, layout: Layout): readonly string[] {
  const scene = filled(seed, layout, MANY);
  const { world } = scene;
  world.network.delay = () => 40;
  for (let at = 0; at < MANY.length; at += 30)
    scene.sendEach(world.nodes[0], MANY.slice(at, at + 30), 'DEL $');
  world.runFor(CALM_MS);
  scene.expect('the number of rows', scene.rows(MANY), 0);
  return scene.violations;
}

/** A replica misses one of many deletes, and no hint tells it. It is back for the rounds, or it is not. */
export function deleteMissed(seed: number, isBack = true): readonly string[] {
  const others = MANY.map((key) => `{k}${key}`);
  const scene = filled(seed, 'Dynamo', [KEY, ...others], { ...NO_HEALING, sloppy: false });
  const [first, , third] = scene.world.replicasOf(KEY);
  scene.sendEach(first, others, 'KV.AT ALL DEL $');
  third.crash();
  scene.send(first, `DEL ${KEY}`);
  scene.world.runFor(LONG_MS);
  if (isBack) scene.heal();
  scene.world.runFor(2 * CALM_MS);
  if (isBack) scene.expect('the number of rows of the other keys', scene.rows(others), 0);
  scene.heal();
  return expectLive(scene, third, 0);
}

/** All replicas have the tombstones. A fallback has older values, and cannot deliver its hints for long. */
export function doomstone(seed: number): readonly string[] {
  return staleFallback(seed, 'DEL $', (fallback, replica, scene) => scene.cut(fallback, [replica]));
}

/** A hint's or a repair's value reaches a follower that has dropped the tombstone. */
export function valueFollowsDrop(seed: number): readonly string[] {
  const scene = filled(seed, 'unsharded', KEYS);
  const [first, , third] = scene.world.replicasOf(KEY);
  const deliver = lateCopy(first, KEY);
  scene.forget(first, KEYS);
  deliver(third);
  scene.world.runFor(LONG_MS);
  scene.expect('the number of rows', scene.rows(KEYS), 0);
  return expectLive(scene, third, 0);
}

/** A key is proposed anew between the followers' votes and their drops. Then the leader dies. */
export function proposedMeanwhile(seed: number): readonly string[] {
  const scene = filled(seed, 'unsharded', KEYS, NO_HEALING);
  const { world } = scene;
  const [first, second, third] = world.replicasOf(KEY);
  const { folderGenerations } = second.instance!.assembly.records;
  const { generation } = folderGenerations;
  scene.sendEach(first, KEYS, 'DEL $');
  world.network.lag(third.address, first.address, 200);
  scene.expect(
    'that a follower votes',
    scene.creepUntil(() => folderGenerations.generation > generation, CALM_MS),
    true,
  );
  scene.expect('the write', scene.send(first, `SET ${KEY} new NX`), 'OK');
  world.runFor(LONG_MS);
  first.crash();
  scene.expect('the number of rows', scene.rows(KEYS), 2);
  scene.expect('the key', scene.send(second, `GET ${KEY}`), 'new');
  return scene.violations;
}

/** A follower cannot tell the outcome of a key's proposal, which only the tombstone may prove an orphan. */
export function proposalPending(seed: number): readonly string[] {
  const scene = filled(seed, 'unsharded', KEYS);
  const [first, , third] = scene.world.replicasOf(KEY);
  scene.sendEach(first, KEYS, 'DEL $');
  scene.world.runFor(1000);
  const { store, registers } = third.instance!.assembly;
  registers.held.holdBack([store.peek(COMMANDS_DB, KEY)!]);
  scene.world.runFor(CALM_MS);
  scene.expect('the numbers of rows', [scene.rows([KEY]), scene.rows(KEYS)], [3, 3]);
  return scene.violations;
}

/** A missing key is watched on a node that is no replica of it. It is set and deleted long before `EXEC`. */
export function watchedElsewhere(seed: number): readonly string[] {
  const scene = filled(seed, 'Dynamo', KEYS.slice(1));
  const replicas = scene.world.replicasOf(KEY);
  const link = new ClientLink(scene.world.nodes.find((node) => !replicas.includes(node))!);
  scene.send(link, `WATCH ${KEY}`);
  scene.send(replicas[0], `SET ${KEY} value`, `DEL ${KEYS.join(' ')}`);
  scene.world.runFor(CALM_MS);
  scene.expect('the reply to EXEC', scene.send(link, 'MULTI', `SET ${KEY} mine`, 'EXEC'), null);
  return scene.violations;
}

/** Tombstones fall due while a node joins, which may be copying the older values. */
export function nodeJoins(seed: number): readonly string[] {
  const scene = filled(seed, 'Dynamo', MANY);
  const { world } = scene;
  const [first] = world.nodes;
  const isMoving = (): boolean => first.instance!.node.topology.ring.phase !== 'stable';
  const newcomer = world.addNode({ seeds: [first.address] });
  newcomer.start();
  scene.creepUntil(isMoving, 2 * CALM_MS);
  newcomer.disk.delay = () => 300;
  scene.sendEach(first, MANY, 'DEL $');
  world.runFor(8000);
  scene.expect('that slots move', isMoving(), true);
  scene.expect('the number of tombstones collected meanwhile', scene.reaped, 0);
  newcomer.disk.delay = () => 1;
  scene.until('the ring has six', () => world.settled, DOTS_MS);
  scene.until('the tombstones go', () => scene.rows(MANY) === 0, DOTS_MS);
  return scene.violations;
}
