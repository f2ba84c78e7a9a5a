import { COMMANDS_DB } from '../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';

const REFILLS_WITHIN_MS = 120_000;
/** All keys share a slot, and are too many for one answer. So their range is copied in several. */
const KEYS = Array.from({ length: 2500 }, (_, i) => `{a}${i}`);
const SLOW_WIRE_MS = 20;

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
  const count = (): number => third.instance?.assembly.records.counts.total(COMMANDS_DB) ?? 0;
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
    // The senders learn of the flush late, and go on sending flushed records.
    world.network.delay = () => 10 * SLOW_WIRE_MS;
    scene.expect('FLUSHDB', scene.ask(third, 'FLUSHDB'), 'OK');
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
