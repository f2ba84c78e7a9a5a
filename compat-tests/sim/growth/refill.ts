import { COMMANDS_DB } from '../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';

const REFILLS_WITHIN_MS = 120_000;
/** All keys share a slot, and are too many for one answer. So their range is copied in several. */
const KEYS = Array.from({ length: 2500 }, (_, i) => `{a}${i}`);
const SLOW_WIRE_MS = 20;

const keysOf = (node: SimNode): number => node.instance?.assembly.records.counts.total(COMMANDS_DB) ?? 0;

export function startEmpty(world: SimWorld, node: SimNode): void {
  world.mayForget(node, 'disk');
  node.crash();
  node.loseDisk();
  node.start();
}

export function awaitRefill(world: SimWorld, node: SimNode): void {
  const isFull = (): boolean => world.whole && !node.instance!.node.topology.filling.includes(1);
  if (!world.runUntil(isFull, REFILLS_WITHIN_MS)) world.checker.violation('the refill does not end');
}

export const INTERRUPTIONS = [
  'writes',
  'a flush',
  'a crash of the receiver',
  'a crash of the senders',
] as const;

/** Refills a node that has no cache, and interrupts the copy in its middle. Returns what was wrong. */
export function interruptedRefill(seed: number, by: (typeof INTERRUPTIONS)[number]): readonly string[] {
  const scene = new ThreeNodes(seed, { cacheBytes: 0, repairThrottle: 100_000 });
  const { world, first, second, third } = scene;
  const random = new SimRandom(seed);
  const values = new Map<string, string>();
  const set = (keys: readonly string[], value: string): void => {
    scene.expect('MSET', scene.ask(first, `MSET ${keys.map((key) => `${key} ${value}`).join(' ')}`), 'OK');
    for (const key of keys) values.set(key, value);
  };
  const count = (): number => keysOf(third);
  scene.ask(first, 'DEL begun');
  set(KEYS, 'old');
  // Keys in many slots keep answers on the wire at every moment.
  if (by === 'a flush')
    set(
      KEYS.map((_, i) => `spread${i}`),
      'old',
    );
  startEmpty(world, third);
  world.network.delay = () => random.between(1, SLOW_WIRE_MS);
  world.runUntil(() => count() > 0);
  if (count() === values.size) world.checker.violation('the copy has ended before its interruption');
  if (by === 'writes')
    for (let i = 0; i < 10; i++)
      set(
        KEYS.filter(() => random.chance(0.01)),
        `new${i}`,
      );
  else if (by === 'a flush') {
    // The receiver makes a cut, so the senders learn of the flush late, and go on sending flushed records.
    world.network.delay = () => 10 * SLOW_WIRE_MS;
    const failures: (string | null)[] = [];
    third.instance!.assembly.flushing.flush(COMMANDS_DB, (failure) => failures.push(failure));
    world.runUntil(() => failures.length > 0);
    scene.expect('the flush', String(failures[0]), 'null');
    scene.expect('the keys after the flush', String(count()), '0');
    values.clear();
  } else
    for (const node of by === 'a crash of the receiver' ? [third] : [first, second]) {
      node.crash(true);
      node.start();
    }
  awaitRefill(world, third);
  world.runFor(NOTICED_MS);
  first.crash();
  second.crash();
  world.runFor(NOTICED_MS);
  scene.expect('the keys of the refilled node', String(count()), String(values.size));
  const found = scene
    .ask(third, `KV.AT ONE MGET ${KEYS.join(' ')}`)
    .slice(1, -1)
    .split(' ');
  const wrong = KEYS.filter((key, i) => found[i] !== (values.get(key) ?? 'nil'));
  scene.expect('its wrong values', String(wrong.length), '0');
  return scene.violations;
}

const LONG_VALUE = 'v'.repeat(30_000);
const LONG_VALUES = 400;
const STALL_MS = 800;
/** The bound on unwritten records, and one answer from each sender, with a margin. */
const MOST_UNWRITTEN_BYTES = 5 << 20;

/**
 * Refills a node whose disk stalls at each write. The copy must wait for the disk. Returns what was wrong.
 */
export function stalledRefill(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const { world, first, third } = scene;
  scene.ask(first, 'DEL begun', ...KEYS.slice(0, LONG_VALUES).map((key) => `SET ${key} ${LONG_VALUE}`));
  startEmpty(world, third);
  world.runUntil(() => keysOf(third) > 0);
  third.disk.slowMs = STALL_MS;
  const { store } = third.instance!.assembly.records;
  let unwritten = 0;
  world.runUntil(() => {
    unwritten = Math.max(unwritten, store.gatheringBytes);
    return keysOf(third) === LONG_VALUES;
  }, REFILLS_WITHIN_MS);
  scene.expect('the keys of the refilled node', String(keysOf(third)), String(LONG_VALUES));
  if (unwritten > MOST_UNWRITTEN_BYTES) world.checker.violation(`${unwritten} bytes waited for the disk`);
  return scene.violations;
}

/**
 * Refills a node with what each node numbers for itself: the writers of records, and the pages of a large
 * collection. Returns what was wrong.
 */
export function refillOfLocalNumbers(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed, { cacheBytes: 0 });
  const { world, first, second, third } = scene;
  const versions = (node: SimNode): string => scene.ask(node, 'KV.AT ONE KV.GET a', 'KV.AT ONE KV.GET b');
  scene.ask(first, 'SET a 1', `SADD large ${KEYS.join(' ')}`);
  scene.ask(second, 'KV.AT ONE SET b 2');
  world.runFor(NOTICED_MS);
  const written = versions(first);
  startEmpty(world, third);
  awaitRefill(world, third);
  first.crash();
  second.crash();
  world.runFor(NOTICED_MS);
  scene.expect('the copied versions', versions(third), written);
  const members = scene.ask(third, 'KV.AT ONE SMEMBERS large').split(' ');
  scene.expect('the copied members', String(members.length), String(KEYS.length));
  return scene.violations;
}
