import { LENGTH_BYTES } from '../../../cluster/rpc/frame-writer.js';
import { Message } from '../../../cluster/rpc/messages.js';
import { messagesOf } from '../world/rough-frames.js';
import type { SimNode } from '../world/sim-node.js';
import { NOTICED_MS, ThreeNodes } from './three-nodes.js';

/** Each scene returns what went wrong in it. */
type Scene = (seed: number) => readonly string[];

/** Longer than a round, and shorter than it takes to see that a node is gone, ms. */
const ROUND_MS = 50;
/** A node with an empty disk votes again after so long at the latest, ms. */
const RECOVERY_MS = 30_000;
/** A replica that was away gets nothing of what it has missed. */
const NO_HINTS = { maxHintsBytes: 1, hintWindowSeconds: 0 };

/**
 * The coordinator applies a pipeline and dies, and none of its answers reaches the sender. `check` reads what
 * is left.
 */
export function answersLost(
  pipeline: readonly string[],
  due: string,
  check: readonly [line: string, due: string],
): Scene {
  return (seed) => {
    const scene = new ThreeNodes(seed);
    const { world, first, third } = scene;
    scene.ask(first, 'RPUSH jobs a b');
    world.network.cut(first.address, third.address);
    const replies = scene.send(third, ...pipeline);
    world.runFor(ROUND_MS);
    first.crash(true);
    scene.expect('the pipeline whose coordinator died', replies(), due);
    scene.expect(check[0], scene.ask(third, check[0]), check[1]);
    return scene.violations;
  };
}

export const incrementAnswerLost = answersLost(['INCR n'], '1', ['GET n', '1']);

/** Run again, the pop would find what the push behind it has added. */
export const readAnswerLost = answersLost(['LPOP none', 'RPUSH none x'], 'nil 1', ['LLEN none', '1']);

/** A script has to wait for a key that it did not declare, and a write of its connection comes behind it. */
export const scriptLacksKey: Scene = (seed) => {
  const scene = new ThreeNodes(seed, { cacheBytes: 0 });
  scene.ask(scene.first, 'RPUSH other a', 'RPUSH list a');
  scene.first.crash();
  scene.world.runFor(NOTICED_MS);
  const script = "EVAL redis.call('LLEN','other')return(redis.call('RPUSH',KEYS[1],'b')) 1 list";
  scene.expect('a script and a push behind it', scene.ask(scene.third, script, 'RPUSH list c'), '2 3');
  return scene.violations;
};

/**
 * A pop finds nothing at the second coordinator. Its first try still waits at the first, and goes on when
 * there is something to pop.
 */
export const firstTryOfReadLate: Scene = (seed) => {
  const scene = new ThreeNodes(seed, { requestTimeoutMs: 10_000 });
  const { world, first, second, third } = scene;
  first.disk.delay = () => 300;
  scene.send(first, 'SET slow 1');
  const popped = scene.send(third, 'LPOP jobs');
  world.runFor(ROUND_MS);
  first.disk.delay = () => 1;
  // The first coordinator keeps its waiting steps only as long as it believes that it leads.
  world.network.reset(first.address, third.address);
  scene.expect('the pop of an empty list', popped(), 'nil');
  scene.ask(second, 'KV.AT ONE RPUSH jobs a');
  world.runFor(3 * NOTICED_MS);
  scene.expect('the list, which nobody was told to have popped', scene.ask(second, 'LLEN jobs'), '1');
  return scene.violations;
};

/**
 * The first coordinator proposes a copy, which no other node gets. It is back when the source has changed.
 */
export const proposalLeftBehind: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, second } = scene;
  scene.ask(first, 'SET source old');
  scene.isolate(first);
  scene.send(first, 'COPY source copy');
  world.runFor(ROUND_MS);
  first.crash(true);
  world.runFor(NOTICED_MS);
  scene.expect(
    'the next coordinator',
    scene.ask(second, 'SET source new', 'MGET source copy'),
    'OK [new nil]',
  );
  world.healFaults();
  world.runFor(2 * NOTICED_MS);
  scene.expect('the keys after the heal', scene.ask(first, 'MGET source copy'), '[new nil]');
  return scene.violations;
};

/** The first coordinator misses a write, and leads again. */
export const coordinatorIsBack: Scene = (seed) => {
  const scene = new ThreeNodes(seed, NO_HINTS);
  const { world, first, second } = scene;
  first.crash();
  world.runFor(NOTICED_MS);
  scene.ask(second, 'MSET a 1 b 1');
  first.start();
  world.runFor(NOTICED_MS);
  scene.putFirst(first);
  scene.ask(first, 'SET other 1');
  world.runFor(NOTICED_MS);
  scene.expect('keys that were written without it', scene.ask(first, 'MGET a b'), '[1 1]');
  return scene.violations;
};

/**
 * Two nodes do not hear each other, so two coordinate. The first has yet to learn what the second has
 * written.
 */
export const deposedCoordinatorReads: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, second, third } = scene;
  world.network.cutBoth(first.address, third.address);
  world.runFor(NOTICED_MS);
  scene.ask(first, 'MSET a 1 b 1');
  world.network.lag(second.address, first.address, 3 * ROUND_MS);
  scene.expect('the write of the other side', scene.ask(third, 'MSET a 2 b 2'), 'OK');
  scene.expect('the read after it', scene.ask(first, 'MGET a b'), '[2 2]');
  return scene.violations;
};

/** Two nodes have a write. One of them loses its disk and recovers its votes, and then the other dies. */
export const diskLostAndOtherDies: Scene = (seed) => {
  const scene = new ThreeNodes(seed, NO_HINTS);
  const { world, first, second, third } = scene;
  third.crash();
  world.runFor(NOTICED_MS);
  scene.ask(first, 'MSET a 1 b 1');
  third.start();
  second.crash(true);
  second.loseDisk();
  second.start();
  world.runUntil(() => second.instance?.assembly.voteRecovery.complete === true, RECOVERY_MS);
  first.crash();
  world.runFor(NOTICED_MS);
  scene.expect('the keys', scene.ask(third, 'MGET a b'), '[1 1]');
  return scene.violations;
};

/** Two nodes do not hear each other, so two coordinate, and both are asked at the same moment. */
export const twoCoordinatorsCount: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, third } = scene;
  world.network.cutBoth(first.address, third.address);
  world.runFor(NOTICED_MS);
  for (const node of [first, third]) scene.ask(node, 'INCR n');
  world.runFor(NOTICED_MS);
  world.network.lag(first.address, scene.second.address, 3 * ROUND_MS);
  const forwarded = scene.send(third, 'INCR n');
  const replies = [scene.ask(first, 'INCR n'), forwarded()];
  scene.expect('two increments', replies.sort().join(' '), '3 4');
  return scene.violations;
};

/**
 * The cluster is sharded right after a write, of which the other replicas have not heard that it was chosen.
 */
export const shardedBesideProposal: Scene = (seed) => {
  const scene = new ThreeNodes(seed);
  const { world, first, second } = scene;
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  world.network.meddle = (frame) =>
    Buffer.concat([...messagesOf(frame)].filter((message) => message[LENGTH_BYTES] !== Message.Settled));
  scene.ask(first, `MSET ${keys.join(' 1 ')} 1`);
  world.network.meddle = (frame) => frame;
  first.instance!.assembly.control.regroup(false, () => {});
  const isSharded = ({ instance }: SimNode): boolean => !instance!.node.topology.unsharded;
  if (!world.runUntil(() => world.nodes.every(isSharded), NOTICED_MS)) return ['the cluster was not sharded'];
  world.runFor(ROUND_MS);
  for (const { address } of world.nodes) world.network.lag(first.address, address, 3 * ROUND_MS);
  const replies = scene.ask(second, ...keys.map((key) => `KV.AT SERIAL INCR ${key}`));
  scene.expect('increments of what was written before', replies, '2 2 2 2 2 2');
  return scene.violations;
};

/**
 * A coordinator that has missed a write gets its lease from the second node. Before it has caught up, that
 * one loses its disk.
 */
export const promiserLosesDisk: Scene = (seed) => {
  const scene = new ThreeNodes(seed, NO_HINTS);
  const { world, first, second, third } = scene;
  first.crash();
  world.runFor(NOTICED_MS);
  scene.ask(second, 'MSET a 1 b 1');
  third.crash();
  first.start();
  world.runFor(NOTICED_MS);
  scene.putFirst(first);
  scene.ask(first, 'SET other 1');
  second.crash(true);
  second.loseDisk();
  // It stays empty, as a node does for long that has much to copy.
  world.network.cutBoth(second.address, third.address);
  second.start();
  third.start();
  const { topology } = first.instance!.node;
  world.runUntil(
    () => topology.peers.every((peer) => topology.alive[peer] === 1) && second.instance?.node.ready === true,
  );
  scene.ask(first, 'SET other 2');
  world.runFor(NOTICED_MS);
  scene.expect('keys that were written without it', scene.ask(first, 'MGET a b'), '[1 1]');
  return scene.violations;
};
