// Blocking pops in a cluster with shards, which the leader has applied and whose reply is lost.
import { fill, POP_KINDS, type PopKind, type PopName } from '../service/pop-kinds.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { Shards, topologyOf } from './scenes.js';

const TAG = '{q}';
/** A time in ms that is longer than a Paxos round, but too short to detect a failed node. */
const ROUND_MS = 50;
/** A time in ms that is longer than the pop's timeout and `request-timeout`. */
const LONG_MS = 8000;

interface Roles {
  readonly leader: SimNode;
  readonly follower: SimNode;
  /** The node of the client that pops. */
  readonly sender: SimNode;
}

/** What happens while the outcome is in doubt. Afterwards all nodes run again, and all links work. */
export const POP_FAULTS = {
  'its leader dies': (_, { leader }) => leader.crash(),
  'its leader freezes': (_, { leader }) => leader.freeze(),
  'its shard loses the majority': (_, { leader, follower }) => {
    for (const node of [leader, follower]) node.crash(true);
  },
  'its own node is cut off': (scene, { sender }) => scene.isolate(sender),
  'the shards are to split': ({ world }, { leader, follower }) => {
    follower.instance!.assembly.control.cutIntoShards(2 * topologyOf(leader).shards, () => {});
    world.runFor(ROUND_MS);
    leader.crash();
  },
} satisfies Record<string, (scene: Shards, roles: Roles) => void>;

export type PopFault = keyof typeof POP_FAULTS;

/** Runs the pops together. `isOutsider` means that their clients' node is no replica of the shard. */
export function popsInDoubt(
  seed: number,
  names: readonly PopName[],
  fault: PopFault,
  isOutsider: boolean,
): readonly string[] {
  const scene = new Shards(seed, 4);
  const { world } = scene;
  const [leader, follower, third] = world.replicasOf(TAG);
  const sender = isOutsider ? scene.outsiderOf(TAG) : third;
  const queues = names.map((name, i) => ({ name, kind: POP_KINDS[name] as PopKind, tag: `${TAG}${i}` }));
  const ask = (node: SimNode, template: string, tag: string, element = ''): string =>
    scene.ask(node, ...fill(template, tag, element).split('; '));
  for (const { kind, tag } of queues) {
    ask(leader, kind.prepare ?? 'PING', tag);
    ask(leader, kind.push, tag, 'one');
  }
  const replies = queues.map(({ kind, tag }) => scene.send(sender, fill(kind.pop, tag, '', 1000)));
  world.network.cut(leader.address, sender.address);
  world.runFor(ROUND_MS);
  for (const { name, kind, tag } of queues) {
    scene.expect(`what ${name} has left before the fault`, elementsIn(ask(leader, kind.left, tag)), '');
    ask(leader, kind.push, tag, 'two');
  }
  POP_FAULTS[fault](scene, { leader, follower, sender });
  world.runFor(LONG_MS);
  world.network.healAll();
  for (const node of world.nodes)
    if (node.frozen) node.thaw();
    else if (node.instance?.closed !== false) node.start();
  world.runFor(NOTICED_MS);
  for (const [i, { name, kind, tag }] of queues.entries()) {
    const reply = replies[i]();
    scene.expect(name, elementsIn(reply) || reply, 'one');
    scene.expect(`what ${name} has left`, elementsIn(ask(follower, kind.left, tag)), 'two');
    if (kind.moved !== undefined)
      scene.expect(`what ${name} has moved`, elementsIn(ask(follower, kind.moved, tag)), 'one');
  }
  return scene.violations;
}

function elementsIn(reply: string): string {
  return reply.match(/\b(one|two)\b/g)?.join(' ') ?? '';
}
