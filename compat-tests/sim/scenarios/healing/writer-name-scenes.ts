import { judge } from '../../checks/judgement.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'plate';
/** Long enough for nodes to notice that a peer is gone or back, and to deliver their hints. */
const NOTICED_MS = 8000;

function formed(seed: number, nodes: number, settings: Partial<SimSettings> = {}): SimWorld {
  // Anti-entropy would give a node back the version that it has to lack.
  const world = new SimWorld(seed, nodes, { repairIntervalSeconds: 0, ...settings });
  world.network.delay = () => 1;
  world.form();
  world.runFor(NOTICED_MS);
  return world;
}

/** The node takes a write while it is cut off, and hands it to the replicas afterwards. */
function writeAlone(world: SimWorld, node: SimNode, value: string): void {
  for (const other of world.nodes) if (other !== node) world.network.cutBoth(node.address, other.address);
  world.runFor(NOTICED_MS);
  const { failure, dots } = world.ask(node, { kind: 'set', keys: [KEY], value, level: 1 });
  if (failure === null) world.checker.told(KEY, dots[0]);
  else world.checker.violation(`${value} could not be written: ${failure}`);
  world.network.healAll();
  world.runFor(NOTICED_MS);
}

function stop(world: SimWorld, node: SimNode): void {
  node.stop();
  world.runUntil(() => !node.running);
}

/** A fallback writes a key, hands its copy over, and writes the key again. Both versions have to stay. */
export function fallbackWritesTwice(seed: number): readonly string[] {
  const world = formed(seed, 4, { sloppy: true });
  const replicas = world.replicasOf(KEY);
  const fallback = world.nodes.find((node) => !replicas.includes(node))!;
  writeAlone(world, fallback, 'first');
  writeAlone(world, fallback, 'second');
  judge(world);
  return world.checker.violations;
}

/**
 * A replica starts twice from the same copy of its data folder, and writes a key each time. Both versions
 * have to stay.
 */
export function folderUsedTwice(seed: number): readonly string[] {
  const world = formed(seed, 3);
  const [node] = world.replicasOf(KEY);
  const startAndWrite = (value: string): void => {
    node.start();
    world.runFor(NOTICED_MS);
    writeAlone(world, node, value);
  };
  stop(world, node);
  node.takeBackup();
  startAndWrite('first');
  stop(world, node);
  node.restoreBackup();
  startAndWrite('second');
  judge(world);
  return world.checker.violations;
}
