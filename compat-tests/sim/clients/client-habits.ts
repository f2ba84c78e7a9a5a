import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';

/** What all simulated clients have in common. */

/** Average delay before a client's next request after a failure, in ms. */
export const RETRY_MS = 100;
/**
 * Time within which a request must be answered, in ms. It exceeds any server timeout, a process pause and a
 * clock jump together.
 */
export const ANSWER_WITHIN_MS = 90_000;
/** Matches errors that guarantee that nothing was written. */
export const SURELY_NOT = /was not applied|nothing was|connection refused|CLUSTERDOWN/;

/** A simulated client that loops: it sends a request, waits for the reply, and pauses. */
export abstract class BusyClient {
  /** Counts of failed requests, by request kind and the start of the error text. */
  readonly failures = new Map<string, number>();
  protected node: SimNode;
  /** The latest request: its description, its node and its start time. Undefined before the first request. */
  protected open: { readonly what: () => string; readonly node: string; readonly at: number } | undefined;
  private stopped = true;
  private busy = false;

  constructor(
    protected readonly world: SimWorld,
    protected readonly name: string,
  ) {
    this.node = world.random.pick(world.nodes);
  }

  start(): void {
    this.stopped = false;
    if (!this.busy) this.next(0);
  }

  stop(): void {
    this.stopped = true;
  }

  /** True if the client has no request under way and none scheduled. */
  get idle(): boolean {
    return !this.busy;
  }

  /** Describes the request whose reply the client is waiting for. */
  get waitsFor(): string {
    const { what, node, at } = this.open!;
    return `${this.name} has waited since ${at.toFixed(0)} for ${node}: ${what()}`;
  }

  /** Schedules the next request after a random delay that averages `afterMs`. */
  protected next(afterMs: number): void {
    const { queue, random } = this.world;
    this.busy = true;
    queue.after(afterMs * random.between(0.2, 1.8), () => {
      if (this.stopped) this.busy = false;
      else this.ask();
    });
  }

  protected abstract ask(): void;
}

export function count(times: Map<string, number>, what: string): void {
  times.set(what, (times.get(what) ?? 0) + 1);
}
