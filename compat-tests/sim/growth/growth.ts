import { ClientLink } from '../commands/client-link.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import { QueueAndCounter } from './queue-and-counter.js';
import { awaitRefill, startEmpty } from './refill.js';

const FAULTS = 5;
const PAUSE_MS = 250;
const SETTLES_WITHIN_MS = 120_000;

export interface Workload {
  /** The keys whose replicas fail. */
  readonly hotKeys: readonly string[];
  readonly acknowledged: number;
  /** Sends some commands, and closes the link after their replies. */
  send(link: ClientLink): void;
  /** Reports violations, once all nodes are back. */
  judge(): void;
}

interface GrowthPlan {
  readonly workloadOf: (scene: ThreeNodes, random: SimRandom) => Workload;
  readonly settings?: Partial<SimSettings>;
  /** How many nodes join. The default is one to three. */
  readonly joining?: number;
}

const QUEUE_AND_COUNTER: GrowthPlan = { workloadOf: (scene, random) => new QueueAndCounter(scene, random) };

/**
 * Three nodes grow to between four and six, and shard themselves. Meanwhile clients work, and the
 * coordinators of their keys fail. One node loses its disk, before or after the growth.
 */
export class Growth {
  readonly world: SimWorld;
  private readonly scene: ThreeNodes;
  private readonly random: SimRandom;
  private readonly workload: Workload;

  constructor(seed: number, { workloadOf, settings, joining } = QUEUE_AND_COUNTER) {
    this.scene = new ThreeNodes(seed, { tearsAtPages: true, ...settings });
    this.world = this.scene.world;
    this.random = new SimRandom(seed);
    const { world, scene, random } = this;
    this.workload = workloadOf(scene, random);
    this.workFor(1000);
    const isLossFirst = random.chance(0.5);
    if (isLossFirst) this.refill();
    const seeds = world.nodes.map(({ address }) => address);
    for (let more = joining ?? 1 + random.below(3); more > 0; more--) world.addNode({ seeds }).start();
    for (let i = 0; i < FAULTS; i++) {
      this.workFor(random.between(0, 1500));
      this.strike(world.replicasOf(random.pick(this.workload.hotKeys))[0]);
    }
    this.settle();
    if (!isLossFirst) this.refill();
    this.workFor(500);
    for (const node of world.nodes) node.crash(true);
    world.startAll();
    this.settle();
    this.judge();
  }

  get violations(): readonly string[] {
    return this.scene.violations;
  }

  get acknowledged(): number {
    return this.workload.acknowledged;
  }

  private refill(): void {
    const { world, random } = this;
    const node = random.pick(world.replicasOf(this.workload.hotKeys.at(-1)!));
    world.struck.set('lost disk', 1);
    startEmpty(world, node);
    this.workFor(random.between(0, 300));
    this.strike(random.pick(world.nodes));
    awaitRefill(world, node);
  }

  private strike(node: SimNode): void {
    const { world, random } = this;
    const fault = random.pick(['crash', 'power loss', 'partition', 'pause']);
    world.struck.set(fault, (world.struck.get(fault) ?? 0) + 1);
    if (fault === 'partition') this.scene.isolate(node);
    else if (fault === 'pause') node.freeze();
    else node.crash(fault === 'power loss');
    this.workFor(random.between(100, NOTICED_MS));
    world.network.healAll();
    if (fault === 'pause') node.thaw();
    else if (fault !== 'partition') node.start();
    this.workFor(PAUSE_MS);
  }

  private workFor(ms: number): void {
    const { world, random } = this;
    for (const end = world.queue.now + ms; world.queue.now < end; world.runFor(random.between(0, PAUSE_MS)))
      this.workload.send(new ClientLink(random.pick(world.nodes)));
  }

  private settle(): void {
    const { world } = this;
    if (!world.runUntil(() => world.settled, SETTLES_WITHIN_MS))
      world.checker.violation('the joins do not end');
    world.runFor(NOTICED_MS);
  }

  private judge(): void {
    const { scene, world } = this;
    this.workload.judge();
    for (const { address, instance } of world.nodes)
      scene.expect(
        `wrong summaries on ${address}`,
        String(instance!.assembly.records.recounter.counters.mismatches),
        '0',
      );
  }
}
