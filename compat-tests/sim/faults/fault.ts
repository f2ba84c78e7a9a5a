import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';

/** A kind of failure that the simulator can inject. */
export interface Fault {
  readonly name: string;
  /**
   * Starts the fault and schedules its end. Returns false if it cannot strike, because it has no target or
   * would lose more data than the cluster promises to survive.
   */
  strike(world: SimWorld): boolean;
}

export function later(world: SimWorld, fromMs: number, toMs: number, run: () => void): void {
  world.queue.after(world.random.between(fromMs, toMs) * world.faultLength, run);
}

/** Returns a random node whose process is running, or undefined if there is none. */
export function runningNode({ random, nodes }: SimWorld): SimNode | undefined {
  const running = nodes.filter((node) => node.running);
  return running.length === 0 ? undefined : random.pick(running);
}
