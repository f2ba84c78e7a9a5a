// Scenes in which wall clocks are wrong for a while. Each returns the violations that it found.
import { hlcToMs } from '../../../cluster/versions/hlc.js';
import { holdings } from '../checks/replicas.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { WORLD_BEGINS } from '../world/sim-clock.js';
import { AUTO_GRACE, type SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';

export const AHEAD_MS = 2 * 3_600_000;
export const AT_ONE = 'KV.CONSISTENCY READ ONE WRITE ONE';
/** Longer than `max-clock-drift` and a few messages. */
const SECOND_MS = 1000;

/** Three nodes whose clocks a scene sets together. */
export class WrongClocks extends ThreeNodes {
  set(skewMs: number): void {
    for (const node of this.world.nodes) node.skewMs = skewMs;
  }

  /** Runs the commands while all clocks are ahead. Nobody has noticed the correction when this returns. */
  whileAhead(...lines: string[]): void {
    this.set(AHEAD_MS);
    this.world.runFor(NOTICED_MS);
    this.ask(this.first, ...lines);
    this.set(0);
  }

  /** Kills all nodes, and returns as soon as they serve again. */
  loseAllPower(): void {
    const { world } = this;
    for (const node of world.nodes) node.crash(true);
    world.startAll();
    world.runUntil(() => world.whole);
  }

  says(node: SimNode, line: string, due: string): void {
    this.expect(line, this.ask(node, line), due);
  }

  /** How far the node's readings are ahead of the true time, in ms. */
  readingsAheadMs({ instance }: SimNode): number {
    return hlcToMs(instance!.assembly.records.hlc.latest) - WORLD_BEGINS - this.world.queue.now;
  }
}

export function writesGoOn(seed: number, settings: Partial<SimSettings> = {}): readonly string[] {
  const scene = new WrongClocks(seed, settings);
  scene.whileAhead('SET n 1');
  scene.world.runFor(SECOND_MS);
  scene.says(scene.second, 'INCR n', '2');
  scene.says(scene.third, 'SET new 1 NX', 'OK');
  scene.expect('a write below a majority', scene.ask(scene.third, AT_ONE, 'SET n 7', 'GET n'), 'OK OK 7');
  return scene.violations;
}

export function absentNodeReturns(seed: number): readonly string[] {
  const scene = new WrongClocks(seed);
  const { world, first, third } = scene;
  third.crash();
  scene.whileAhead('SET n 1');
  world.runFor(NOTICED_MS);
  third.start();
  world.runUntil(() => world.whole);
  first.crash();
  scene.says(third, 'INCR n', '2');
  return scene.violations;
}

export function tombstonesGo(seed: number): readonly string[] {
  const scene = new WrongClocks(seed, { gcGraceMs: AUTO_GRACE, hurryAt: 1000 });
  const { world, first } = scene;
  const isHeld = (name: string): boolean =>
    [...holdings(world.nodes).values()].some(({ key }) => key === name);
  const left = (): string => ['early', 'late'].filter(isHeld).join();
  scene.ask(first, 'MSET early 1 late 1');
  scene.whileAhead('DEL early');
  scene.ask(first, 'DEL late');
  world.runFor(45 * SECOND_MS);
  scene.expect('tombstones within their grace period', left(), 'early,late');
  world.runFor(45 * SECOND_MS);
  scene.expect('tombstones after their grace period', left(), '');
  scene.says(first, 'SET early 2', 'OK');
  scene.says(scene.third, 'GET early', '2');
  return scene.violations;
}

/** A step's reply is lost as the clocks jump ahead, so its reply log looks expired when it is sent again. */
export function stepRunsOnce(seed: number, withRestart = false): readonly string[] {
  const scene = new WrongClocks(seed, { requestTimeoutMs: 20 * SECOND_MS });
  const { world, first, second, third } = scene;
  world.network.lag(first.address, third.address, 10 * SECOND_MS);
  const reply = scene.send(third, 'INCR n');
  world.runFor(50);
  third.freeze();
  if (withRestart) second.crash();
  scene.set(AHEAD_MS);
  second.start();
  world.runFor(2 * NOTICED_MS);
  first.crash(true);
  third.thaw();
  scene.expect('the step whose reply was lost', reply(), '1');
  scene.says(second, 'GET n', '1');
  return scene.violations;
}

/** Two nodes sweep keys by clocks that are ahead. The third one, whose clock is right, leads afterwards. */
export function sweptKeysStayAway(
  seed: number,
  settings: Partial<SimSettings> = {},
  withRestart = false,
): readonly string[] {
  const scene = new WrongClocks(seed, settings);
  const { world, first, second, third } = scene;
  const keys = Array.from({ length: 300 }, (_, i) => `{k}${i}`);
  scene.ask(first, ...keys.map((key) => `SET ${key} 1 EX 3600`), 'RPUSH list a', 'EXPIRE list 3600');
  scene.ask(first, 'SET lock A EX 3600', 'SET lasting 1 EX 86400');
  world.runFor(SECOND_MS);
  for (const node of [second, third]) node.skewMs = AHEAD_MS;
  world.runFor(2 * NOTICED_MS);
  scene.says(third, 'SET lock B NX', 'OK');
  if (withRestart) for (const node of [second, third]) node.crash();
  scene.set(0);
  world.startAll();
  world.runFor(3 * NOTICED_MS);
  second.crash();
  scene.putFirst(first);
  world.runFor(NOTICED_MS);
  const left = scene.ask(first, `EXISTS ${keys.join(' ')}`, 'LLEN list', 'GET lock', 'GET lasting');
  scene.expect('the keys after the correction', left, '0 0 B 1');
  return scene.violations;
}

/** A node takes writes by a clock that is ahead. They reach the others only once that clock is right. */
export function oneClockAhead(seed: number): readonly string[] {
  const scene = new WrongClocks(seed, { sharding: 'dynamo' });
  const { world, first, second, third } = scene;
  first.skewMs = AHEAD_MS;
  for (const key of 'abcdefgh') scene.send(first, AT_ONE, `SET ${key} 1`);
  world.runFor(NOTICED_MS);
  scene.expect('a write by the wrong clock', scene.ask(first, AT_ONE, 'SET n 1'), 'OK OK');
  world.runFor(3 * NOTICED_MS);
  scene.says(second, 'SET other 1', 'OK');
  for (const node of [second, third])
    if (scene.readingsAheadMs(node) > SECOND_MS) world.checker.violation(`${node.address} was dragged along`);
  first.skewMs = 0;
  world.runFor(3 * NOTICED_MS);
  scene.expect('the key of the wrong clock', scene.ask(second, 'INCR n', 'GET n'), '2 2');
  return scene.violations;
}
