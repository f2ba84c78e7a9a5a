import { Unreachable } from '../../protocol/link/index.js';
import { factsAt, type SourceNode } from './ring-source.js';
import { nameOf } from './source-address.js';
import { SourceLink } from './source-link.js';
import { unpause, type WritePause } from './source-pause.js';

/** Pauses writes on a RingKV. Every node takes writes, and CLIENT PAUSE holds only one node's clients. */
export class RingPause implements WritePause {
  private constructor(
    private readonly links: readonly SourceLink[],
    private readonly unreached: readonly string[],
  ) {}

  /** Connects to the nodes, without pausing them yet. Rejects if a live node cannot be paused. */
  static async of(nodes: readonly SourceNode[]): Promise<RingPause> {
    const [links, unreached]: [SourceLink[], string[]] = [[], []];
    await Promise.all(
      nodes.map(async ({ id, address, isUp }) => {
        try {
          const link = await SourceLink.open(address);
          if ((await factsAt(link)).nodes[0].id !== id)
            throw new Error('another node answers at this address');
          links.push(link);
        } catch (error) {
          if (!isUp && error instanceof Unreachable) unreached.push(nameOf(address));
          else
            throw new Error(
              `the node ${nameOf(address)} cannot be paused: ${(error as Error).message}. The switch was refused, since the writes of that node's clients would be lost. Run this command where it reaches all nodes, or stop that node`,
            );
        }
      }),
    );
    return new RingPause(links, unreached);
  }

  get remarks(): string[] {
    const names = this.links.map(({ address }) => nameOf(address));
    const remarks = [`A restart ends a node's pause. These nodes are paused: ${names.join(', ')}`];
    if (this.unreached.length > 0)
      remarks.push(
        `warning: these nodes are down and are not paused. Keep them down, or they accept writes that are not copied: ${this.unreached.join(', ')}`,
      );
    return remarks;
  }

  /** A node that has restarted has lost its pause, but also its connection, so a second call rejects. */
  async hold(ms: number): Promise<void> {
    await Promise.all(this.links.map((node) => node.ask('CLIENT', 'PAUSE', String(ms), 'WRITE')));
    await Promise.all(this.links.map((node) => node.ask('KV.FOLLOW', 'DRAIN')));
  }

  lift(): Promise<string> {
    return unpause(this.links);
  }

  /** Rejects if a live one of these nodes is not paused, since it has joined or come back meanwhile. */
  mustCover(nodes: readonly SourceNode[]): void {
    const paused = new Set(this.links.map(({ address }) => nameOf(address)));
    const other = nodes.find(({ address, isUp }) => isUp && !paused.has(nameOf(address)));
    if (other !== undefined) throw new Error(`the node ${nameOf(other.address)} came up during the switch`);
  }
}
