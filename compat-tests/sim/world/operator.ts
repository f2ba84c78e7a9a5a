import type { RingState } from '../../../cluster/ring/ring-state.js';
import type { RingWatch } from '../checks/ring-watch.js';
import type { EventQueue } from './sim-clock.js';
import type { SimNode } from './sim-node.js';
import type { SimRandom } from './sim-random.js';
import type { WishFor } from './wish.js';

export type Wish = WishFor<SimNode>;

/** The part of the simulated world that the operator observes and controls. */
interface Site {
  readonly queue: EventQueue;
  readonly random: SimRandom;
  readonly nodes: readonly SimNode[];
  readonly rings: RingWatch;
  readonly leastMembers: number;
  someMembers(): string[];
  retire(node: SimNode): void;
  tell(text: string): void;
}

/** Shortest interval between the operator's checks of the cluster, in ms. */
const LOOK_FROM_MS = 500;
const LOOK_TO_MS = 4000;
/** The operator rolls back a ring change whose epoch has not advanced for this long, in ms. */
const STUCK_MS = 40_000;
/** The operator abandons a requested rollback after this long, in ms. */
const BACK_WITHIN_MS = 5000;

/**
 * The operator abandons a change of the replica count after this long, in ms, because it may be impossible.
 */
const REPLICAS_WITHIN_MS = 10_000;

const RETURNS_MS = 10_000;

interface Task {
  readonly wish: Wish;
  readonly since: number;
}

/** A simulated operator. It repeats each requested ring change until the change is complete or abandoned. */
export class Operator {
  private tasks: Task[] = [];
  private looks = false;
  private seenEpoch = 0;
  private seenAt = 0;

  constructor(private readonly world: Site) {}

  /** True if no requested change is pending. */
  get idle(): boolean {
    return this.tasks.length === 0;
  }

  /** Descriptions of the pending changes. */
  get wishes(): readonly string[] {
    return this.tasks.map(({ wish }) => wishText(wish));
  }

  wants(wish: Wish): void {
    const { world, tasks } = this;
    world.tell(`the operator wants to ${wishText(wish)}`);
    tasks.push({ wish, since: world.queue.now });
    this.look();
  }

  /** Number of members that the ring will have once all pending changes are complete. */
  get members(): number {
    const going = this.tasks.filter(({ wish }) => wish.what === 'leave');
    return this.world.nodes.length - going.length;
  }

  /** Returns true if a pending change involves this node. */
  isConcernedWith(node: SimNode): boolean {
    return this.tasks.some(
      ({ wish }) => ('node' in wish && wish.node === node) || (wish.what === 'replace' && wish.by === node),
    );
  }

  private look(): void {
    if (this.looks) return;
    this.looks = true;
    const { queue, random } = this.world;
    queue.after(random.between(LOOK_FROM_MS, LOOK_TO_MS), () => {
      this.looks = false;
      this.see();
      if (!this.idle) this.look();
    });
  }

  private see(): void {
    const { world } = this;
    const ring = world.rings.latest!;
    if (ring.epoch !== this.seenEpoch) {
      this.seenEpoch = ring.epoch;
      this.seenAt = world.queue.now;
    }
    const open: Task[] = [];
    for (const task of this.tasks) {
      if (this.isOver(task, ring)) this.finish(task.wish);
      else open.push(task);
    }
    this.tasks = open;
    const isUnderWay = ring.phase !== 'stable' && ring.phase !== 'clearing';
    const isStuck = isUnderWay && world.queue.now - this.seenAt > STUCK_MS;
    if (isStuck) return this.ask({ what: 'roll back' });
    const spare = this.spare(ring);
    let leaving = 0;
    for (const { wish } of open) {
      // Do not let a member leave until enough others remain.
      if (wish.what === 'leave' && ++leaving > spare) continue;
      if (wish.what !== 'remove' || spare >= 0) this.ask(wish);
    }
  }

  /**
   * Returns by how many the remaining members will exceed `leastMembers` once the running change is complete.
   * Returns 0 in the `joint`, `sealed` and `clearing` phases.
   */
  private spare({ phase, current, other }: RingState): number {
    const { nodes, leastMembers } = this.world;
    if (phase !== 'stable' && phase !== 'copying') return 0;
    const target = (phase === 'copying' ? other! : current).filter(({ name }) =>
      nodes.some(({ address }) => address === name),
    );
    return target.length - leastMembers;
  }

  private isOver({ wish, since }: Task, { phase, current, replicas }: RingState): boolean {
    if (wish.what === 'replicas')
      return replicas?.includes(wish.count) || this.world.queue.now - since > REPLICAS_WITHIN_MS;
    if (wish.what === 'roll back')
      return phase === 'stable' || phase === 'clearing' || this.world.queue.now - since > BACK_WITHIN_MS;
    if (phase !== 'stable') return false;
    const member = current.find(({ name }) => name === wish.node.address);
    if (wish.what === 'join') return member !== undefined;
    if (wish.what === 'weigh') return member?.weight === wish.weight;
    if (member !== undefined) return false;
    return wish.what !== 'replace' || current.some(({ name }) => name === wish.by.address);
  }

  private finish(wish: Wish): void {
    const { world } = this;
    world.tell(`it has come true: ${wishText(wish)}`);
    if (wish.what === 'leave') {
      wish.node.crash();
      world.retire(wish.node);
    } else if (wish.what === 'remove' && wish.returns) {
      wish.node.retired = false;
      world.queue.after(world.random.between(0, RETURNS_MS), () => wish.node.start());
    }
  }

  private ask(wish: Wish): void {
    const { random, nodes } = this.world;
    if (wish.what === 'join') {
      for (const { instance } of nodes) instance?.shardForNewcomer();
      return this.begin(wish.node);
    }
    if (wish.what === 'replace') return this.begin(wish.by);
    const asked = wish.what === 'leave' ? wish.node : random.pick(nodes);
    asked.instance?.changeRing(wish);
  }

  /**
   * Starts a machine that joins or replaces another; it requests the change itself. After a rollback it
   * starts with an empty disk. If all its seeds have left, it gets new ones.
   */
  private begin(node: SimNode): void {
    if (node.takenOut && !node.running) node.loseDisk();
    const { nodes } = this.world;
    const knowsNobody = !nodes.some(({ address }) => node.setup.seeds.includes(address));
    if (knowsNobody && node.instance?.node.ready !== true) {
      node.setup = { ...node.setup, seeds: this.world.someMembers() };
      node.crash();
    }
    node.start();
  }
}

function wishText(wish: Wish): string {
  if (wish.what === 'roll back') return 'take the change back';
  if (wish.what === 'replicas') return `have ${wish.count} replicas`;
  const { address } = wish.node;
  switch (wish.what) {
    case 'join':
      return `let ${address} join`;
    case 'leave':
      return `let ${address} leave`;
    case 'remove':
      return `remove ${address}`;
    case 'replace':
      return `let ${wish.by.address} take the place of ${address}`;
    case 'weigh':
      return `give ${address} the weight ${wish.weight}`;
  }
}
