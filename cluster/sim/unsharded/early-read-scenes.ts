import { ThreeNodes } from './three-nodes.js';

const SYNC_MS = 150;

/** Every sync takes long. Reads pass the round under way, unless it writes their keys or comes before them on their connection. */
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
  const began = world.queue.now;
  for (const node of [first, second])
    scene.expect('other keys', scene.ask(node, 'MGET a b', 'GET b'), '[1 1] 1');
  scene.expect('reads have waited for a sync', String(world.queue.now - began > SYNC_MS / 2), 'false');
  scene.expect('the write', write(), 'OK');
  // Followers may show a round's writes before its leader knows that it was chosen.
  scene.expect('a key of the round', ofWrittenKey(), '[1 2]');
  scene.expect('behind a write', behindWrite(), 'OK [1 2]');
  return scene.violations;
}
