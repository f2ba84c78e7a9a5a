import { slotOf } from '../../../cluster/ring/slot.js';
import { BusyClient, count } from '../clients/client-habits.js';
import type { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, errorIn, type Reply } from './client-link.js';
import { type Shape, STEP_KINDS, type StepName } from './pipeline-steps.js';
import { type Found, found, SlotHistory } from './slot-history.js';

export interface PipelineHabits {
  /** Average pause between a pipeline's last reply and the next pipeline, in ms. */
  readonly thinkMs: number;
  /** Longest gap between two chunks of a pipeline, in ms. */
  readonly gapMs: number;
  /** The kinds of operation from which a pipeline is drawn at random. */
  readonly steps: readonly StepName[];
}

const MOST_CHUNKS = 6;
const MOST_IN_A_CHUNK = 6;
/** Probability that a pipeline uses new keys, which their coordinator has not cached. */
const COLD_CHANCE = 0.3;
/**
 * Order is not checked for keys first used within this time after a message went astray, in ms. The message
 * may still arrive or time out.
 */
const STRAYS_MS = 10_000;
const SHAPES: readonly Shape[] = ['list', 'list', 'string', 'string'];

/** Keys of one slot that a client uses for a while. */
interface Keys {
  readonly all: readonly { readonly key: string; readonly shape: Shape }[];
  readonly history: SlotHistory;
  /** Simulated time at which the client started to use these keys, in ms. */
  readonly since: number;
  /** A fingerprint of the nodes' membership views at time `since`, or undefined if the views disagreed. */
  readonly views: string | undefined;
}

/**
 * A client that sends pipelines over one connection to the real server code, and checks that the commands
 * take effect in the order in which they were sent.
 */
export class PipelineClient extends BusyClient {
  /** Number of reads that had to show all earlier acknowledged writes in order. */
  judged = 0;
  private link: ClientLink | undefined;
  /** A second connection to the same node, which reads the keys in the middle of a pipeline. */
  private onlooker: ClientLink | undefined;
  private keys: Keys | undefined;
  private number = 0;
  private awaited = 0;
  /** Checks of reads, deferred until all commands of the pipeline are answered. */
  private checks: (() => void)[] = [];

  constructor(
    world: SimWorld,
    name: string,
    private readonly habits: PipelineHabits,
  ) {
    super(world, name);
  }

  override start(): void {
    // Start with new keys, because data that replicas lost before the last heal is no longer tracked.
    this.keys = undefined;
    super.start();
  }

  protected ask(): void {
    const { random, queue } = this.world;
    if (this.link?.isOpen !== true) {
      this.node = random.pick(this.world.nodes);
      this.link = new ClientLink(this.node);
      this.onlooker = new ClientLink(this.node);
      this.keys = undefined;
    }
    if (this.keys === undefined || random.chance(COLD_CHANCE)) this.keys = this.newKeys();
    this.open = { what: () => 'a pipeline', node: this.node.address, at: queue.now };
    this.awaited++;
    this.sendChunks(this.keys, 1 + random.below(MOST_CHUNKS));
  }

  private newKeys(): Keys {
    const tag = `{${this.name}.${++this.number}}`;
    const all = SHAPES.map((shape, i) => ({ key: `${tag}${shape}${i}`, shape }));
    return { all, history: new SlotHistory(), since: this.world.queue.now, views: this.viewsOf(tag) };
  }

  private sendChunks(keys: Keys, left: number): void {
    const { random, queue } = this.world;
    const { steps, gapMs } = this.habits;
    const chosen = Array.from({ length: 1 + random.below(MOST_IN_A_CHUNK) }, () => {
      const name = random.pick(steps);
      return { name, key: random.pick(keys.all.filter(({ shape }) => shape === STEP_KINDS[name].shape)).key };
    });
    if (left === 1)
      for (const { key, shape } of keys.all) chosen.push({ name: shape === 'list' ? 'range' : 'get', key });
    for (const { name, key } of chosen) this.sendStep(keys, name, key);
    if (random.chance(0.3)) this.look(keys);
    if (left === 1) this.answered();
    else queue.after(gapMs * random.next() ** 3, () => this.sendChunks(keys, left - 1));
  }

  private sendStep(keys: Keys, name: StepName, key: string): void {
    const { world } = this;
    const { history } = keys;
    const { shape, isWrite, commands } = STEP_KINDS[name];
    const number = ++this.number;
    if (isWrite) history.sent(number, key);
    const counters = this.node.instance?.node.forwarder.counters;
    const retried = counters?.retried;
    world.tell(`${this.name} sends ${number} to ${this.node.address}: ${name} ${key}`, [key]);
    this.send(this.link!, commands(key, String(number)), (reply) => {
      world.tell(`${this.name} gets for ${number}: ${reply}`, [key]);
      const error = errorIn(reply);
      if (error !== undefined) count(this.failures, `${name}: ${error.split(' ')[0]}`);
      if (error?.startsWith('ERR') && !error.startsWith('ERR the node has stopped'))
        world.checker.violation(`${name} was refused: ${error}`, key);
      if (isWrite) history.answered(number, reply, counters?.retried !== retried);
      else if (error === undefined)
        this.checks.push(() => this.check(keys, number, found(key, shape, reply)));
    });
  }

  /** Reads all keys in one transaction on a second connection, in the middle of the pipeline. */
  private look(keys: Keys): void {
    const reads = keys.all.flatMap(({ key, shape }) =>
      STEP_KINDS[shape === 'list' ? 'range' : 'get'].commands(key, ''),
    );
    this.send(this.onlooker!, [['MULTI'], ...reads, ['EXEC']], (reply) => {
      if (errorIn(reply) !== undefined) return;
      const snapshot = keys.all.map(({ key, shape }, i) => found(key, shape, (reply as Reply[])[i]));
      this.checks.push(() => {
        if (this.isOrdered(keys) && this.hadOneCoordinator(keys))
          this.complain(keys.history.torn(snapshot), snapshot[0].key);
      });
    });
  }

  private send(link: ClientLink, commands: readonly Command[], done: (last: Reply) => void): void {
    this.awaited++;
    link.send(commands, (replies) => {
      done(replies.at(-1)!);
      this.answered();
    });
  }

  private answered(): void {
    if (--this.awaited > 0) return;
    this.world.queue.defer(() => {
      for (const check of this.checks.splice(0)) check();
      this.next(this.habits.thinkMs);
    });
  }

  private check(keys: Keys, number: number, read: Found): void {
    this.complain(keys.history.impossible(number, read), read.key);
    if (!this.isOrdered(keys)) return;
    this.judged++;
    this.complain(keys.history.outOfOrder(number, read), read.key);
  }

  private complain(text: string | undefined, key: string): void {
    if (text !== undefined) this.world.checker.violation(`out of order: ${text}`, key);
  }

  /**
   * Returns true if the order of writes to these keys is guaranteed. That requires messages in TCP order,
   * replicas that have lost no data, and overlapping quorums. Sloppy quorums overlap only while membership is
   * stable.
   */
  private isOrdered(keys: Keys): boolean {
    const { network, remembers, settings } = this.world;
    if (!remembers || network.strayedAt > keys.since - STRAYS_MS) return false;
    return !settings.sloppy || this.hadOneCoordinator(keys);
  }

  private hadOneCoordinator({ views, all }: Keys): boolean {
    return views !== undefined && views === this.viewsOf(all[0].key);
  }

  /**
   * Returns a fingerprint that changes whenever a node sees a peer come or go. Returns undefined if the nodes
   * do not all see each other, or disagree on the key's coordinator.
   */
  private viewsOf(key: string): string | undefined {
    const { nodes, whole } = this.world;
    if (!whole) return undefined;
    const views = nodes.map(({ instance }) => instance!.node.topology);
    const coordinators = new Set(views.map(({ members, firstLive }) => members[firstLive[slotOf(key)]].name));
    if (coordinators.size > 1) return undefined;
    return nodes.map(({ folder }, i) => `${folder.life}.${views[i].membershipVersion}`).join();
  }
}
