import type { SimNode } from '../world/sim-node.js';

/** The current values of a node's gauges, by gauge name. */
type Sample = Readonly<Record<string, number>>;

/**
 * Checks that the nodes' resource use stays bounded. It tracks each gauge's peak, and reports what is still
 * held when the cluster is idle.
 */
export class Gauges {
  readonly most = new Map<string, number>();
  /** One message for each node and gauge that has exceeded its bound. */
  readonly exceeded = new Set<string>();

  constructor(private readonly nodes: readonly SimNode[]) {}

  /** Reads the gauges of all running nodes. Call it regularly. */
  sample(): void {
    for (const { address, instance } of this.nodes) {
      if (instance === undefined) continue;
      const { bounds } = instance;
      for (const [name, value] of Object.entries(instance.gauges())) {
        if (value > (this.most.get(name) ?? 0)) this.most.set(name, value);
        if (value > (bounds[name] ?? value))
          this.exceeded.add(`${address} had more ${name} than ${bounds[name]}`);
      }
    }
  }

  /** Returns a message for each gauge that is above the value allowed on an idle node. */
  leftovers(): string[] {
    return this.nodes.flatMap(({ address, instance }) =>
      Object.entries((instance?.gauges() ?? {}) as Sample)
        .filter(([name, value]) => value > (instance!.keeps[name] ?? 0))
        .map(([name, value]) => `${address} still has ${value} ${name}`),
    );
  }
}
