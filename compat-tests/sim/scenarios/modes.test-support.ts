import { ClientLink, type Command, type Reply } from '../commands/client-link.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';

/** Nodes that serve commands, and have met. */
export function cluster(seed: number, nodes: number, settings: Partial<SimSettings>): SimWorld {
  const world = new SimWorld(seed, nodes, { servesCommands: true, ...settings });
  world.network.delay = () => 1;
  for (const { disk } of world.nodes) disk.delay = () => 1;
  world.form();
  world.runFor(1000);
  return world;
}

/** Sends the commands over a new connection, and waits for their replies. */
export function send(world: SimWorld, node: SimNode, ...commands: Command[]): readonly Reply[] {
  let replies: readonly Reply[] | undefined;
  new ClientLink(node).send(commands, (all) => {
    replies = all;
  });
  if (!world.runUntil(() => replies !== undefined)) throw new Error(`${commands} was never answered`);
  return replies!;
}

/** The modes of the nodes that run, each once. */
export function modes({ nodes }: SimWorld): string {
  const rings = nodes.flatMap(({ instance }) => (instance?.node.ready ? [instance.node.topology.ring] : []));
  const texts = rings.map(({ phase, unsharded }) =>
    phase !== 'stable' ? phase : unsharded ? 'unsharded' : 'sharded',
  );
  return [...new Set(texts)].sort().join();
}
