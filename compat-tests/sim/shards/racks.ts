import { SLOTS } from '../../../cluster/ring/index.js';
import { ClientLink } from '../commands/client-link.js';
import { grow } from '../growth/cut-scenes.js';
import { messagesOf } from '../world/rough-frames.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';
import { topologyOf } from './scenes.js';

const RACKS = 3;
const KEYS_PER_NODE = 48;
const WIRE_MS = 1;
const REST_MS = 3000;
const SETTINGS = {
  sharding: 'consensus',
  sloppy: 'default',
  servesCommands: true,
  repairIntervalSeconds: 0,
} as const;

/** A large cluster with shards in three racks. Its figures are counts, the same on any machine. */
export class Racks {
  readonly world: SimWorld;
  private readonly keys: readonly string[];
  private count = 0;

  constructor(size: number) {
    this.world = new SimWorld(1, size, SETTINGS, { racks: RACKS });
    this.keys = Array.from({ length: size * KEYS_PER_NODE }, (_, i) => `key${i}`);
    this.world.network.delay = () => WIRE_MS;
    this.world.form();
    this.world.runFor(REST_MS);
  }

  /** Serves requests, loses a rack, and adds a node. Yields each figure when it is known. */
  *figures(): Generator<readonly [name: string, value: number]> {
    const { world, keys } = this;
    yield ['shards', topologyOf(world.nodes[0]).shards];
    this.sendAll('INCR');
    world.runFor(REST_MS);
    const idle = this.messagesDuring(() => world.runFor(1000));
    yield ['messages of an idle node in a second', idle / world.nodes.length];
    for (const command of ['INCR', 'GET'] as const) {
      this.sendAll(command);
      yield [`messages for one ${command}`, this.messagesDuring(() => this.sendAll(command)) / keys.length];
    }
    yield ['ms from the loss of a rack until every key is written', this.loseRack()];
    yield ["copies that a join moves, of the new node's fair share", this.join()];
  }

  /** Sends the command for all keys at once, each to its first running replica, and checks every reply. */
  private sendAll(command: 'INCR' | 'GET'): void {
    const { world, keys } = this;
    if (command === 'INCR') this.count++;
    const pipelines = new Map<SimNode, string[][]>();
    for (const key of keys) {
      const node = world.replicasOf(key).find(({ running }) => running)!;
      pipelines.set(node, [...(pipelines.get(node) ?? []), [command, key]]);
    }
    const replies: string[] = [];
    for (const [node, commands] of pipelines)
      new ClientLink(node).send(commands, (all) => replies.push(...all.map(String)));
    if (!world.runUntil(() => replies.length === keys.length))
      world.checker.violation(`${command} got no reply`);
    for (const reply of new Set(replies))
      if (reply !== String(this.count))
        world.checker.violation(`${command} gave ${reply}, not ${this.count}`);
  }

  private messagesDuring(run: () => void): number {
    let messages = 0;
    this.world.watchers.add((_from, _to, parcel) => {
      if (parcel.kind === 'frame') messages += [...messagesOf(parcel.bytes)].length;
    });
    run();
    this.world.watchers.clear();
    return messages;
  }

  /** Cuts a rack's power, and later restores it. Returns the simulated time until all keys were written. */
  private loseRack(): number {
    const { world } = this;
    const beganMs = world.queue.now;
    for (const node of world.nodes) if (node.setup.rack === 'r0') node.crash(true);
    this.sendAll('INCR');
    const tookMs = world.queue.now - beganMs;
    world.form();
    world.runFor(REST_MS);
    this.sendAll('INCR');
    return tookMs;
  }

  /** Adds a node. Returns the copies of slots that changed their node, as a part of one node's fair share. */
  private join(): number {
    const { world } = this;
    const copies = (): string[] =>
      world.nodes.flatMap((node) =>
        [...topologyOf(node).isReplica].flatMap((holds, slot) => (holds ? `${node.address} ${slot}` : [])),
      );
    const before = new Set(copies());
    grow(world, 1);
    this.sendAll('INCR');
    return copies().filter((copy) => !before.has(copy)).length / ((RACKS * SLOTS) / world.nodes.length);
  }
}
