import { expect } from 'vitest';
import { brokenBodies } from '../checks/bodies.js';
import { replicasDiffer } from '../checks/replicas.js';
import { ClientLink, type Command } from '../commands/client-link.js';
import { cluster } from '../scenarios/modes.test-support.js';
import { NOTICED_MS, textOf } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';

export const LAYOUTS = [
  { name: 'one node', nodes: 1, sharding: 'auto', hasSlots: false },
  { name: 'three nodes', nodes: 3, sharding: 'auto', hasSlots: false },
  { name: 'shards', nodes: 4, sharding: 'consensus', hasSlots: true },
  { name: 'four nodes in Dynamo mode', nodes: 4, sharding: 'dynamo', hasSlots: true },
] as const;

/** A command, or its words with a space between two. */
type Line = string | Command;

/** A connection that stays open. Replies and messages come as text. */
class Client {
  readonly messages: string[] = [];
  private readonly link: ClientLink;

  constructor(
    private readonly world: SimWorld,
    readonly node: SimNode,
  ) {
    this.link = new ClientLink(node);
    this.link.onMessage = (message) => this.messages.push(textOf(message));
  }

  start(...lines: Line[]): { isAnswered(): boolean; replies(): string } {
    let text: string | undefined;
    const isAnswered = (): boolean => text !== undefined;
    this.link.send(
      lines.map((line) => (typeof line === 'string' ? line.split(' ') : line)),
      (replies) => {
        text = replies.map(textOf).join(' ');
      },
    );
    return { isAnswered, replies: () => (this.world.runUntil(isAnswered) ? text! : 'no answer') };
  }

  ask(...lines: Line[]): string {
    return this.start(...lines).replies();
  }
}

/** A cluster of one of the `LAYOUTS`. */
export class SeriesScene {
  readonly world: SimWorld;
  private asked = 0;

  constructor({ nodes, sharding }: (typeof LAYOUTS)[number], settings: Partial<SimSettings> = {}) {
    this.world = cluster(1, nodes, { sharding, sloppy: 'default', ...settings });
  }

  connect(node = this.world.nodes[0]): Client {
    return new Client(this.world, node);
  }

  /** Sends a pipeline over a new connection. The running nodes take turns. */
  ask(...lines: Line[]): string {
    const running = this.world.nodes.filter((node) => node.running);
    return this.askAt(running[this.asked++ % running.length], ...lines);
  }

  askAt(node: SimNode, ...lines: Line[]): string {
    return this.connect(node).ask(...lines);
  }

  /** Kills and starts all nodes, which empties their caches. */
  restart(): void {
    const { world } = this;
    for (const node of world.nodes) node.crash();
    world.form();
    world.runFor(NOTICED_MS);
  }

  expectSound(): void {
    const { world } = this;
    world.runFor(NOTICED_MS);
    expect([
      ...world.checker.violations,
      ...replicasDiffer(world.nodes),
      ...brokenBodies(world.nodes),
    ]).toEqual([]);
  }
}
