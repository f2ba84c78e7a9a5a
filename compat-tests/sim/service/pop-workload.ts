import type { BusyClient } from '../clients/client-habits.js';
import { errorIn, type LinkLevel } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { CountedQueue, momentOf } from './counted-queue.js';
import { commandsOf, LinkClient } from './link-client.js';
import { fill, type PopName } from './pop-kinds.js';

export interface PopPlan {
  readonly kinds: readonly PopName[];
  /** Number of consumers for each kind of queue. */
  readonly workers: number;
  /** Average pause between a reply and the same client's next push or pop, in ms. */
  readonly thinkMs: number;
  /**
   * Consistency levels that clients choose from. Pops must be linearizable at each of them throughout the
   * run.
   */
  readonly levels: readonly LinkLevel[];
}

const TIMEOUTS_MS = [50, 500, 3000, 6000];

/** Producers and consumers of queues, whose blocking pops must deliver each element exactly once. */
export class PopWorkload {
  readonly clients: readonly BusyClient[];
  private readonly queues: CountedQueue[] = [];
  private readonly inUse = new Map<PopName, CountedQueue>();

  constructor(
    private readonly world: SimWorld,
    plan: PopPlan,
  ) {
    this.clients = plan.kinds.flatMap((kind, k) => {
      const queue = (): CountedQueue => this.queueOf(kind);
      const worker = (_: unknown, i: number): Worker => new Worker(world, `popper${k}.${i}`, plan, queue);
      return [
        new Producer(world, `pusher${k}`, plan, queue),
        ...Array.from({ length: plan.workers }, worker),
      ];
    });
  }

  get popped(): number {
    return this.queues.reduce((sum, { received }) => sum + received.size, 0);
  }

  check(): void {
    for (const queue of this.queues) queue.check();
  }

  /**
   * Returns the current queue of this kind. After a pop has lost its connection a new queue is started, so
   * that this pop cannot excuse later losses.
   */
  private queueOf(kind: PopName): CountedQueue {
    const known = this.inUse.get(kind);
    if (known?.brokenPops === 0) return known;
    const queue = new CountedQueue(this.world, kind, `{queue${this.queues.length}}`);
    this.queues.push(queue);
    this.inUse.set(kind, queue);
    return queue;
  }
}

abstract class QueueClient extends LinkClient {
  constructor(
    world: SimWorld,
    name: string,
    { levels, thinkMs }: PopPlan,
    private readonly queue: () => CountedQueue,
  ) {
    super(world, name, levels, thinkMs);
  }

  protected ask(): void {
    const queue = this.queue();
    if (queue.isPrepared) return this.use(queue);
    this.send(queue.key, commandsOf(fill(queue.kind.prepare!, queue.tag)), (reply) => {
      queue.isPrepared ||= errorIn(reply) === undefined;
    });
  }

  protected abstract use(queue: CountedQueue): void;
}

class Producer extends QueueClient {
  protected use(queue: CountedQueue): void {
    const element = queue.nextElement();
    const push = commandsOf(fill(queue.kind.push, queue.tag, element));
    this.send(queue.key, push, (reply) => queue.pushed(element, reply));
  }
}

class Worker extends QueueClient {
  protected use(queue: CountedQueue): void {
    const { world } = this;
    const sent = momentOf(world);
    const pop = commandsOf(fill(queue.kind.pop, queue.tag, '', world.random.pick(TIMEOUTS_MS)));
    this.send(queue.key, pop, (reply) => {
      // In a run that checks availability, every outage ends long before a node may give up on a pop's
      // outcome.
      if (world.service.isOn && errorIn(reply) === 'connection lost' && this.node.instance?.closed === false)
        queue.complain(`${this.node.address} closed a connection instead of finding out the outcome`);
      queue.popped(reply, sent);
    });
  }
}
