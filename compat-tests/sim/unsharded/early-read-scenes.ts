import { ThreeNodes } from './three-nodes.js';

const SYNC_MS = 150;

/**
 * With slow disk syncs, reads must not wait for the running Paxos round, unless it writes their keys or has
 * an earlier command of their connection.
 */
export function readsBesideRound(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const { world, first, second } = scene;
  for (const node of [first, second]) scene.ask(node, 'MSET a 1 b 1 c 1 d 1');
  world.runFor(1000);
  for (const { disk } of world.nodes) disk.delay = () => SYNC_MS;
  const write = scene.send(first, 'SET c 2');
  world.runFor(5);
  const behindWrite = scene.send(first, 'SET d 2', 'MGET a d');
  const ofWrittenKey = scene.send(first, 'MGET a c');
  const behindRead = scene.send(second, 'MGET a b', 'INCR n', 'INCR n');
  const began = world.queue.now;
  for (const node of [first, second])
    scene.expect('other keys', scene.ask(node, 'MGET a b', 'GET b'), '[1 1] 1');
  scene.expect('reads have waited for a sync', String(world.queue.now - began > SYNC_MS / 2), 'false');
  scene.expect('the write', write(), 'OK');
  // This read must wait, because followers may show a round's writes before the leader knows that it was
  // chosen.
  scene.expect('a key of the round', ofWrittenKey(), '[1 2]');
  scene.expect('behind a write', behindWrite(), 'OK [1 2]');
  scene.expect('behind a read', behindRead(), '[1 1] 1 2');
  scene.expect('steps sent again', String(second.instance!.node.forwarder.counters.retried), '0');
  return scene.violations;
}

/**
 * A read waits for a tenure check while the next command of its connection is in a Paxos round. Then the
 * leader is cut off. The pipeline must still take effect in order.
 */
export function readBeforeRound(seed: number): readonly string[] {
  return [1.5, 2, 2.4].flatMap((cutAfterMs) => {
    const scene = new ThreeNodes(seed);
    const { world, first, second } = scene;
    scene.ask(first, 'MSET a 1 b 1 k 1');
    world.runFor(1000);
    scene.send(first, 'MGET a b');
    world.runFor(0.3);
    const pipeline = scene.send(first, 'MGET k a', 'SET k x NX GET');
    scene.send(first, 'SET k 2');
    world.runFor(cutAfterMs);
    scene.isolate(first);
    world.runFor(100);
    scene.putFirst(second);
    scene.send(second, 'SET z 1');
    world.runFor(200);
    world.network.healAll();
    scene.expect('a pipeline', pipeline(), '[1 1] 1');
    return scene.violations;
  });
}
