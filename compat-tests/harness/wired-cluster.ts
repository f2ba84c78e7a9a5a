import { join } from 'node:path';
import { BusWires } from './bus-wires.js';
import { freePorts } from './ports.js';
import { RingNode, temporaryFolder } from './servers.js';

const PORTS_PER_NODE = 3;

/**
 * A cluster of a test's own whose wires can be cut, without leave to change the machine's network. Nodes are
 * numbered from 0.
 */
export class WiredCluster {
  private readonly all: RingNode[] = [];
  private readonly nodeIds: string[] = [];
  private readonly seeds: string[] = [];
  private readonly folder = temporaryFolder();
  readonly nodes: readonly RingNode[] = this.all;
  readonly wires = new BusWires(this.nodeIds);

  private constructor(private readonly settings: Record<string, string>) {}

  /** `ofEach`: settings of single nodes. */
  static async start(
    count: number,
    settings: Record<string, string> = {},
    ofEach: readonly Record<string, string>[] = [],
  ): Promise<WiredCluster> {
    const cluster = new WiredCluster(settings);
    try {
      await cluster.add(count, ofEach);
      await Promise.all(cluster.nodes.map((node) => node.serves()));
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /**
   * Starts further nodes, and resolves when they listen. Each finds its own wire among its seeds, and so
   * takes that address as its name in the ring.
   */
  async add(count: number, ofEach: readonly Record<string, string>[] = []): Promise<void> {
    const ports = await freePorts(count * PORTS_PER_NODE);
    const [clientPorts, busPorts, wirePorts] = [0, 1, 2].map((i) => ports.slice(i * count, (i + 1) * count));
    this.seeds.push(...wirePorts.map((port) => `127.0.0.1:${port}`));
    const shared = { 'cluster-secret': 'of the tests', ...this.settings };
    for (const [i, port] of clientPorts.entries()) {
      const node = this.all.length;
      const nodeId = (node + 1).toString(16).padStart(32, '0');
      const own = { 'node-id': nodeId, 'bus-port': String(busPorts[i]), seeds: this.seeds.join(',') };
      const dir = join(this.folder.path, `node-${node + 1}`);
      this.nodeIds.push(nodeId);
      this.all.push(new RingNode(port, dir, { ...own, ...ofEach[i], ...shared }));
      await this.wires.lay(node, wirePorts[i], busPorts[i]);
    }
    await Promise.all(this.all.slice(-count).map((node) => node.start()));
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.process?.stop('SIGKILL')));
    this.wires.close();
    this.folder.remove();
  }
}
