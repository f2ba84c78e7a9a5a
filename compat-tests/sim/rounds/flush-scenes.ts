// Directed scenes in which flushed data could come back: see cluster/flush/README.md.
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { LONG_SCRIPT } from '../commands/long-scripts.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';

type Scene = (seed: number) => readonly string[];
/** Shards of the last release flush by a cut. */
type Sharding = SimSettings['sharding'] | 'older shards';

/** A key of slot 0, in whose order `ThreeNodes` names the nodes. */
const KEY = '{06S}key';
/** In Dynamo mode a leader proposes a write of two keys without asking the others first. */
const write = (command: string): string[] => ['MULTI', command, 'SET {06S}other 1', 'EXEC'];
const APPEND = write(`APPEND ${KEY} new`);

const LATE_MS = 1500;

const hasMark = ({ instance }: SimNode): boolean => instance!.store.flushedUpTo(COMMANDS_DB) > 0;

export function threeNodes(seed: number, sharding: Sharding): ThreeNodes {
  return sharding === 'older shards'
    ? new ThreeNodes(seed, { sharding: 'consensus', sloppy: 'default' }, ClusterLevel.Transactions - 1)
    : new ThreeNodes(seed, { sharding, sloppy: 'default' });
}

function withOldValue(seed: number, sharding: Sharding): ThreeNodes {
  const scene = threeNodes(seed, sharding);
  scene.ask(scene.first, ...write(`SET ${KEY} old`));
  return scene;
}

/** Advances in steps that are much shorter than the way of a message. */
function until({ world }: ThreeNodes, isReached: () => boolean): void {
  const end = world.queue.now + NOTICED_MS;
  while (!isReached() && world.queue.now < end) world.runFor(0.1);
  if (!isReached()) world.checker.violation('the scene has not come about');
}

/** These nodes lose their connections to the first node, which notices nothing for a second. */
function dropFirst(scene: ThreeNodes, nodes = [scene.second, scene.third]): void {
  for (const { instance, address } of nodes) {
    scene.world.network.cutBoth(address, scene.first.address);
    const { topology, transport } = instance!.node['context'];
    transport.drop(topology().replicas(0)[0], 'the scene says so');
  }
}

function expectNothingOld(scene: ThreeNodes): readonly string[] {
  scene.world.network.healAll();
  scene.world.runFor(2 * NOTICED_MS);
  const value = scene.ask(scene.second, `KV.AT SERIAL GET ${KEY}`);
  if (!/^(nil|(new)+)$/.test(value)) scene.world.checker.violation(`behind the flush the key is "${value}"`);
  return scene.violations;
}

/** A leader that the flush has missed builds on the old value, and returns with that proposal. */
export const unknowingLeader =
  (sharding: Sharding): Scene =>
  (seed) => {
    const scene = withOldValue(seed, sharding);
    const { world, first, second, third } = scene;
    dropFirst(scene);
    scene.expect('the flush', scene.ask(second, 'FLUSHDB'), 'OK');
    scene.send(first, ...APPEND);
    until(scene, () => first.instance!.assembly.registers.held.isAnyOpen);
    // Every majority then has the old leader in it.
    third.crash();
    world.runFor(10);
    return expectNothingOld(scene);
  };

/**
 * In Dynamo mode, a coordinator that the flush has missed gets a plain write that builds on the old value.
 */
export const unknowingCoordinator =
  (...commands: string[]): Scene =>
  (seed) => {
    const scene = withOldValue(seed, 'dynamo');
    const { world, first, second } = scene;
    scene.ask(first, `SET ${KEY} old`);
    dropFirst(scene);
    scene.expect('the flush', scene.ask(second, 'FLUSHDB'), 'OK');
    if (first.instance!.node.topology.liveReplicas(0) < 3)
      world.checker.violation('the scene has not come about');
    scene.ask(first, ...commands);
    return expectNothingOld(scene);
  };

/**
 * In Dynamo mode, a coordinator that the flush has missed runs a later write, and gets its confirmations
 * behind the mark. If the write is acknowledged, `read` must give `kept`.
 */
export const writeAfterMissedFlush =
  (command: string, read: string, kept: string): Scene =>
  (seed) => {
    const scene = new ThreeNodes(seed, { sharding: 'dynamo', sloppy: 'default' });
    const { world, first, second, third } = scene;
    scene.ask(first, command);
    // The others' messages are late, so that the flush leaves the first node out.
    for (const { address } of [second, third]) world.network.lag(address, first.address, LATE_MS);
    scene.expect('the flush', scene.ask(second, 'FLUSHDB'), 'OK');
    const written = scene.send(first, command);
    world.runFor(10);
    if (hasMark(first)) world.checker.violation('the scene has not come about');
    const reply = written();
    world.runFor(2 * NOTICED_MS);
    if (!reply.includes('had missed a flush'))
      scene.expect(`the read after the reply ${reply}`, scene.ask(second, read), kept);
    return scene.violations;
  };

/** In Dynamo mode, two of five nodes are cut off during a flush, and go on taking writes. */
export const unknowingPair: Scene = (seed) => {
  const scene = withOldValue(seed, 'dynamo');
  const { world, first, second, third } = scene;
  for (const size of [4, 5]) {
    world.addNode().start();
    world.runUntil(
      () => first.instance!.node.topology.ring.current.length === size && world.settled,
      120_000,
    );
  }
  const [one, other] = world.replicasOf(KEY);
  const rest = world.nodes.filter((node) => node !== one && node !== other);
  for (const { address } of rest) for (const cut of [one, other]) world.network.cutBoth(address, cut.address);
  world.runFor(3 * NOTICED_MS);
  const flushed = scene.ask(rest[0], 'FLUSHDB');
  world.runFor(NOTICED_MS);
  scene.expect('the write', scene.ask(one, `APPEND ${KEY} new`), '6');
  if (flushed === 'OK') return expectNothingOld(scene);
  scene.expect(
    'the flush',
    flushed.replace(/:.*;/, ';'),
    'NOQUORUM 3 of 4 needed nodes are reachable; nothing was flushed',
  );
  world.network.healAll();
  third.crash();
  world.runFor(3 * NOTICED_MS);
  scene.expect('a flush without one node', scene.ask(second, 'FLUSHDB', `GET ${KEY}`), 'OK nil');
  return scene.violations;
};

/** A leader that the flushing node cannot reach has a write chosen between the mark and the fence. */
export const writeBeforeFence =
  (sharding: Sharding): Scene =>
  (seed) => {
    const scene = withOldValue(seed, sharding);
    const { world, first, second, third } = scene;
    dropFirst(scene, [second]);
    world.network.lag(second.address, third.address, 80);
    const flushed = scene.send(second, 'FLUSHDB');
    until(scene, () => hasMark(second));
    world.network.lag(third.address, first.address, 400);
    until(scene, () => hasMark(third));
    world.runFor(20);
    scene.send(first, ...APPEND);
    scene.expect('the flush', flushed(), 'OK');
    return expectNothingOld(scene);
  };

/** The mark reaches a member only after its pause has ended, and it has written meanwhile. */
export const markBehindPause =
  (sharding: Sharding): Scene =>
  (seed) => {
    const scene = withOldValue(seed, sharding);
    const { world, first, second, third } = scene;
    for (const { address } of [first, third]) world.network.lag(second.address, address, 150);
    const flushed = scene.send(second, 'FLUSHDB');
    until(scene, () => hasMark(second));
    scene.send(first, `APPEND ${KEY} new`);
    scene.expect('the flush', flushed(), 'OK');
    return expectNothingOld(scene);
  };

/** The flush is acknowledged. One follower does not know that yet, and the other has not even voted. */
export const readAtFollower: Scene = (seed) => {
  const scene = withOldValue(seed, 'auto');
  const { world, first, second, third } = scene;
  world.network.lag(first.address, second.address, 100);
  world.network.lag(first.address, third.address, 400);
  world.runFor(500);
  scene.expect('the flush', scene.ask(first, 'FLUSHDB'), 'OK');
  if (hasMark(second)) world.checker.violation('the scene has not come about');
  scene.expect('the read', scene.ask(second, `KV.AT QUORUM GET ${KEY}`), 'nil');
  return scene.violations;
};

/** The leader's clock is ahead. It takes a write alone, and misses the flush that follows at once. */
export const fastClock: Scene = (seed) => {
  const scene = withOldValue(seed, 'auto');
  const { world, first, second } = scene;
  first.skewMs = 450;
  world.runFor(NOTICED_MS);
  dropFirst(scene);
  scene.expect('the write', scene.ask(first, `KV.AT ONE SET ${KEY} old`), 'OK');
  scene.expect('the flush', scene.ask(second, 'FLUSHDB'), 'OK');
  return expectNothingOld(scene);
};

/** A leader has missed a rival's swap. Its clock then makes it refuse the mark that erases that swap. */
export const refusedMark: Scene = (seed) => {
  const scene = new ThreeNodes(seed, { sharding: 'dynamo', sloppy: 'default', maxHintsBytes: 0 });
  const { world, first, second, third } = scene;
  const swap = `SET ${KEY} taken IFEQ free`;
  scene.ask(first, `KV.AT SERIAL SET ${KEY} free`);
  world.network.cutBoth(first.address, second.address);
  world.runFor(NOTICED_MS);
  scene.expect('the first swap', scene.ask(second, swap), 'OK');
  world.runFor(900);
  first.skewMs = -600;
  scene.send(second, 'FLUSHDB');
  until(scene, () => hasMark(third));
  second.crash();
  if (scene.ask(first, swap) === 'OK') world.checker.violation('a swap has two winners');
  return scene.violations;
};

/** A script flushes, and runs on for long. Another client writes meanwhile, and must come out behind it. */
export const longScript: Scene = (seed) => {
  const scene = withOldValue(seed, 'auto');
  const { first, second } = scene;
  const ran = scene.sendCommands(first, [['EVAL', LONG_SCRIPT, '0', 'FLUSHDB', ...Array(20).fill('INCR n')]]);
  until(scene, () => first.instance!.node.coordinator.holds.current?.entries.length === 2);
  const appended = scene.send(second, `APPEND ${KEY} new`);
  scene.expect('the replies', `${ran().slice(-3)} ${appended()}`, '20] 3');
  return expectNothingOld(scene);
};
