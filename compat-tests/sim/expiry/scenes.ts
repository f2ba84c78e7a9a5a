// Scenes in which many keys expire. Each returns the violations that it found.
import { slotOf } from '../../../cluster/ring/slot.js';
import { AHEAD_MS } from '../clocks/scenes.js';
import { ClientLink } from '../commands/client-link.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { lateCopy } from '../scenarios/healing/forgetting-scenes.js';
import type { SimNode } from '../world/sim-node.js';
import { CALM_MS, DOTS_MS, Expiring, type Layout } from './expiring.js';

export const KEYS = Array.from({ length: 20 }, (_, i) => `{k}${i}`);
const [KEY] = KEYS;
/** What a replica has missed stays missed. */
export const NO_HEALING = { maxHintsBytes: 0, repairIntervalSeconds: 0 };
/** Longer than it takes to see that a node is gone, or to sweep an expired key. */
export const LONG_MS = 5000;

export function expectLive(scene: Expiring, node: SimNode, count: number): readonly string[] {
  scene.expect('the number of live keys', scene.send(node, `KV.AT ALL EXISTS ${KEYS.join(' ')}`), count);
  return scene.violations;
}

const expiredOn = ({ instance }: SimNode): number => instance!.assembly.sweeper.counters.expired;

/** So many keys expire at once, on such slow wires, that the rounds outlast the sweepers' second. */
export function manyExpire(seed: number, layout: Layout = 'unsharded'): readonly string[] {
  const scene = new Expiring(seed, layout, { hurryAt: 100_000, cacheBytes: 16 << 20 });
  const { nodes, network } = scene.world;
  const keys = Array.from({ length: 4500 }, (_, i) => `key${i}`);
  const dueAt = scene.timeIn(2 * CALM_MS);
  scene.subscribe(nodes[1]);
  scene.sendEach(nodes[0], keys, `SET $ value PXAT ${dueAt}`);
  scene.runTo(dueAt - 1000);
  network.delay = () => 120;
  scene.runTo(dueAt + LONG_MS);
  scene.expect('the number of keys dropped in bulk', scene.dropped, keys.length);
  scene.expect('the number of rows', scene.rows(keys), 0);
  scene.expect('the number of events', scene.events.length, keys.length);
  scene.expect('the number of keys with events', new Set(scene.events).size, keys.length);
  const inTrees = scene.sum(
    ({ records }) => keys.filter((key) => !records.trees.isEmpty(COMMANDS_DB, slotOf(key))).length,
  );
  scene.expect('the number of keys in Merkle trees', inTrees, 0);
  return scene.violations;
}

/** A replica has older values that never expire. It is back in time for the expiry, or it is not. */
export function lastWriteMissed(seed: number, isBack = true): readonly string[] {
  const scene = new Expiring(seed, 'Dynamo', { ...NO_HEALING, sloppy: false });
  const [first, , third] = scene.world.replicasOf(KEY);
  scene.sendEach(first, KEYS, 'KV.AT ALL SET $ old');
  third.crash();
  scene.world.runFor(LONG_MS);
  scene.sendEach(first, KEYS, `SET $ new PX ${2 * CALM_MS}`);
  if (isBack) scene.heal();
  scene.world.runFor(2 * CALM_MS + LONG_MS);
  scene.heal();
  return expectLive(scene, third, 0);
}

/** Only one replica knows that the keys were given a longer life. */
export function renewalMissed(seed: number): readonly string[] {
  const scene = new Expiring(seed, 'Dynamo', { ...NO_HEALING, sloppy: false });
  const [first, , third] = scene.world.replicasOf(KEY);
  scene.sendEach(first, KEYS, `KV.AT ALL SET $ value PX ${3 * CALM_MS}`);
  scene.cut(third);
  scene.world.runFor(LONG_MS);
  scene.sendEach(third, KEYS.slice(0, 5), 'KV.AT ONE PERSIST $');
  scene.sendEach(third, KEYS.slice(5, 10), 'KV.AT ONE EXPIRE $ 3600');
  scene.heal();
  scene.world.runFor(3 * CALM_MS);
  expectLive(scene, first, 10);
  scene.expect('the number of keys dropped in bulk', scene.dropped, 10);
  return scene.violations;
}

/**
 * A fallback takes values and hints for a replica that is down. `keepApart` stops their delivery until long
 * after the command `ending` has ended the keys on all replicas.
 */
export function staleFallback(
  seed: number,
  ending: string,
  keepApart: (fallback: SimNode, replica: SimNode, scene: Expiring) => void,
): readonly string[] {
  const scene = new Expiring(seed, 'Dynamo', { repairIntervalSeconds: 0 });
  const { world } = scene;
  const replicas = world.replicasOf(KEY);
  const [first, , third] = replicas;
  third.crash();
  world.runFor(LONG_MS);
  scene.sendEach(first, KEYS, 'SET $ old');
  world.runFor(2000);
  const holders = world.nodes.filter(({ instance }) => instance?.store.peek(COMMANDS_DB, KEY)?.record);
  keepApart(holders.find((node) => !replicas.includes(node))!, third, scene);
  third.start();
  world.runFor(LONG_MS);
  scene.sendEach(first, KEYS, `KV.AT ALL ${ending}`);
  world.runFor(CALM_MS + DOTS_MS);
  scene.heal();
  world.runFor(LONG_MS);
  return expectLive(scene, first, 0);
}

/** All replicas agree, but a fallback that is away has older values and hints for them. */
export function fallbackReturns(seed: number): readonly string[] {
  return staleFallback(seed, `SET $ new PX ${CALM_MS}`, (fallback) => fallback.crash());
}

/** A copy of a folder has older values that never expire. */
export function oldFolderReturns(seed: number): readonly string[] {
  const scene = new Expiring(seed, 'Dynamo');
  const [first, , third] = scene.world.replicasOf(KEY);
  scene.sendEach(first, KEYS, 'KV.AT ALL SET $ old');
  scene.world.runFor(2000);
  third.takeBackup();
  scene.sendEach(first, KEYS, `SET $ new PX ${CALM_MS}`);
  scene.world.runFor(CALM_MS + LONG_MS);
  scene.expect('the number of keys dropped in bulk', scene.dropped, KEYS.length);
  scene.restore(third);
  scene.heal();
  return expectLive(scene, third, 0);
}

/** Replicas drop at different times, so a repair may send a value that arrives when all have dropped it. */
export function repairComesLate(seed: number): readonly string[] {
  const scene = new Expiring(seed);
  const { nodes } = scene.world;
  scene.subscribe(nodes[0]);
  scene.send(nodes[0], `KV.AT ALL SET ${KEY} value PX ${CALM_MS}`);
  const deliver = lateCopy(nodes[0], KEY);
  scene.until('the key is dropped', () => scene.dropped === 1);
  for (const node of nodes) deliver(node);
  scene.world.runFor(LONG_MS);
  scene.expect('the list of events', scene.events, [KEY]);
  return scene.violations;
}

/** The coordinator's clock is ahead by nearly `max-clock-drift`. */
export function coordinatorIsAhead(seed: number): readonly string[] {
  const scene = new Expiring(seed);
  const [first, second] = scene.world.replicasOf(KEY);
  const dueAt = KEYS.map((_, i) => scene.timeIn(CALM_MS + 50 * i));
  scene.send(first, ...KEYS.map((key, i) => `SET ${key} value PXAT ${dueAt[i]}`));
  first.skewMs = 450;
  for (const [i, time] of dueAt.entries()) {
    scene.runTo(time - 1);
    if (expiredOn(second) > i) scene.wrong.push(`${KEYS[i]} was dropped before its time`);
  }
  return scene.violations;
}

/** Keys are dropped by clocks that are ahead. One node loses power meanwhile, and the clocks are set back. */
export function clocksGoBack(seed: number, victim: 'coordinator' | 'follower'): readonly string[] {
  const scene = new Expiring(seed, 'unsharded', { syncMode: 'no' });
  const { world } = scene;
  const [first, second, third] = world.replicasOf(KEY);
  const dueAt = scene.timeIn(2 * CALM_MS);
  scene.sendEach(first, KEYS, `SET $ value PXAT ${dueAt + AHEAD_MS}`);
  for (const node of world.nodes) node.skewMs = AHEAD_MS;
  scene.runTo(dueAt);
  const [dropper, dying] = victim === 'coordinator' ? [second, first] : [first, third];
  scene.creepUntil(() => expiredOn(dropper) > 0);
  scene.expect('the number of rounds', first.instance!.assembly.expiryCollector.counters.rounds, 1);
  dying.crash(true);
  world.runFor(LONG_MS);
  for (const node of world.nodes) node.skewMs = 0;
  scene.heal();
  world.runFor(DOTS_MS);
  scene.expect('its number of keys', dying.instance!.assembly.records.counts.total(COMMANDS_DB), 0);
  return expectLive(scene, dying, 0);
}

/** A missing key is watched on a follower. It is then set, and expires before `EXEC`. */
export function watchedKeyExpires(seed: number): readonly string[] {
  const scene = new Expiring(seed);
  const [first, , third] = scene.world.replicasOf(KEY);
  const link = new ClientLink(third);
  scene.send(link, `WATCH ${KEY}`);
  scene.sendEach(first, KEYS, `SET $ value PX ${CALM_MS}`);
  scene.world.runFor(CALM_MS + LONG_MS);
  scene.expect('the number of keys dropped in bulk', scene.dropped, KEYS.length - 1);
  scene.expect('the number of its tombstones', scene.rows([KEY]), 3);
  return scene.violations;
}

/** A client writes an expired key when the followers have dropped it, and the leader has not. */
export function writtenMeanwhile(seed: number): readonly string[] {
  const scene = new Expiring(seed);
  const [first, second, third] = scene.world.replicasOf(KEY);
  const dueAt = scene.timeIn(CALM_MS);
  scene.subscribe(third);
  scene.sendEach(first, KEYS, `SET $ 7 PXAT ${dueAt}`);
  scene.runTo(dueAt);
  scene.world.network.delay = () => 20;
  scene.creepUntil(() => expiredOn(second) > 0);
  scene.expect('the counter', scene.send(first, `INCR ${KEY}`), 1);
  scene.world.runFor(LONG_MS);
  scene.expect('the list of events', scene.events.toSorted(), KEYS.toSorted());
  first.crash();
  scene.expect('the counter', scene.send(third, `INCR ${KEY}`), 2);
  return scene.violations;
}

export const MOMENTS = ['asks', 'has told one follower', 'has told both followers', 'has dropped'] as const;

/** The leader loses power at this moment of a round, and returns when its successor has swept. */
export function leaderDies(seed: number, moment: (typeof MOMENTS)[number]): readonly string[] {
  const scene = new Expiring(seed);
  const { world } = scene;
  const [first, second, third] = world.replicasOf(KEY);
  const dueAt = scene.timeIn(CALM_MS);
  scene.subscribe(third);
  scene.sendEach(first, KEYS, 'SET $ old');
  scene.sendEach(first, KEYS, `SET $ new PXAT ${dueAt}`);
  scene.runTo(dueAt);
  world.network.lag(first.address, second.address, 50);
  const { counters } = first.instance!.assembly.expiryCollector;
  const progress = (): number =>
    [counters.rounds, expiredOn(third), expiredOn(second), scene.events.length][MOMENTS.indexOf(moment)];
  scene.expect(
    'that the moment comes',
    scene.creepUntil(() => progress() > 0),
    true,
  );
  scene.expect('the number of rounds', counters.rounds, 1);
  scene.cut(first);
  first.crash(true);
  world.runFor(LONG_MS);
  scene.expect('the number of live keys', scene.send(second, `EXISTS ${KEYS.join(' ')}`), 0);
  scene.heal();
  world.runFor(3 * CALM_MS);
  scene.expect('the number of repeated events', scene.events.length - new Set(scene.events).size, 0);
  return expectLive(scene, first, 0);
}
