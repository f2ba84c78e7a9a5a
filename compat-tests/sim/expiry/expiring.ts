import { ClientLink, type Reply } from '../commands/client-link.js';
import { Forgetting } from '../scenarios/healing/forgetting-scenes.js';
import { WORLD_BEGINS } from '../world/sim-clock.js';
import type { SimInstance, SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';

/** Longer than the wait of the collectors after a member has come up. */
export const CALM_MS = 12_000;
/** Longer than a node remembers the dots of what it has forgotten. */
export const DOTS_MS = 125_000;

export const LAYOUTS = {
  unsharded: [3, { sharding: 'no' }],
  shards: [4, { sharding: 'consensus' }],
  Dynamo: [5, { sharding: 'dynamo', sloppy: true }],
} as const;
export type Layout = keyof typeof LAYOUTS;

/** A cluster that drops even single expired keys by agreement, and a subscriber to their events. */
export class Expiring extends Forgetting {
  /** The key of each `expired` event. */
  readonly events: string[] = [];
  private subscriber: ClientLink | undefined;

  constructor(seed: number, layout: Layout = 'unsharded', settings: Partial<SimSettings> = {}) {
    super(seed, LAYOUTS[layout][0], { bulkAt: 1, ...LAYOUTS[layout][1], ...settings });
  }

  /** The true Unix time in so many ms. */
  timeIn(ms: number): number {
    return Math.ceil(WORLD_BEGINS + this.world.queue.now + ms);
  }

  runTo(time: number): void {
    this.world.runFor(Math.max(0, time - this.timeIn(0)));
  }

  /** Runs in steps that are shorter than a message takes. Returns whether the condition came true. */
  creepUntil(holds: () => boolean, withinMs = 3000): boolean {
    for (let passed = 0; passed < withinMs && !holds(); passed += 0.5) this.world.runFor(0.5);
    return holds();
  }

  /** Sends the command once for each key, which takes the place of `$`. */
  sendEach(node: SimNode, keys: readonly string[], command: string): Reply {
    return this.send(node, ...keys.map((key) => command.replace('$', key)));
  }

  subscribe(node: SimNode): void {
    this.subscriber?.close();
    this.subscriber = new ClientLink(node);
    this.subscriber.onMessage = (message) => void this.events.push((message as string[])[3]);
    this.send(this.subscriber, 'CONFIG SET notify-keyspace-events Ex', 'PSUBSCRIBE __keyevent@*__:expired');
  }

  /** Adds up a figure of the running nodes. */
  sum(figure: (assembly: SimInstance['assembly']) => number): number {
    return this.world.nodes.reduce(
      (sum, { instance }) => sum + (instance ? figure(instance.assembly) : 0),
      0,
    );
  }

  get dropped(): number {
    return this.sum(({ expiryCollector }) => expiryCollector.counters.dropped);
  }

  get reaped(): number {
    return this.sum(({ tombstoneCollector }) => tombstoneCollector.counters.reaped);
  }

  heal(): void {
    this.world.network.healAll();
    this.world.startAll();
    this.until('all nodes serve', () => this.world.whole);
  }

  get violations(): readonly string[] {
    return [...this.wrong, ...this.world.checker.violations];
  }
}
