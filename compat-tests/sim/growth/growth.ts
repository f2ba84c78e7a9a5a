import { ClientLink, type Command, errorIn, type Reply } from '../commands/client-link.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import { awaitRefill, startEmpty } from './refill.js';

const JOBS = 1000;
const FAULTS = 5;
const PAUSE_MS = 250;
const SETTLES_WITHIN_MS = 120_000;
const INCR = ['INCR', 'count'];
const POP = ['LPOP', 'jobs'];
const PIPELINES: readonly (readonly Command[])[] = [
  [INCR],
  [INCR, INCR, INCR],
  [POP],
  [POP, POP],
  [['BLPOP', 'jobs', '1']],
  [['MULTI'], INCR, ['EXEC']],
];

/**
 * Three nodes grow to between four and six, and shard themselves. Meanwhile clients count, take jobs and
 * write new keys, and the coordinators of their keys fail. One node loses its disk, before or after the
 * growth.
 */
export class Growth {
  readonly world: SimWorld;
  private readonly scene: ThreeNodes;
  private readonly random: SimRandom;
  /** The numbers and jobs that clients were given. */
  private readonly given = new Set<number | string>();
  private readonly written: string[] = [];
  /** The commands that have no reply yet, or an error. */
  private readonly unknown = { count: 0, jobs: 0 };
  private keys = 0;

  constructor(seed: number) {
    this.scene = new ThreeNodes(seed, { tearsAtPages: true });
    this.world = this.scene.world;
    this.random = new SimRandom(seed);
    const { world, scene, random } = this;
    scene.ask(scene.first, `RPUSH jobs ${Array.from({ length: JOBS }, (_, i) => `job${i}`).join(' ')}`);
    this.workFor(1000);
    const isLossFirst = random.chance(0.5);
    if (isLossFirst) this.refill();
    const seeds = world.nodes.map(({ address }) => address);
    for (let more = 1 + random.below(3); more > 0; more--) world.addNode({ seeds }).start();
    for (let i = 0; i < FAULTS; i++) {
      this.workFor(random.between(0, 1500));
      this.strike(world.replicasOf(random.pick(['count', 'jobs']))[0]);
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
    return this.given.size + this.written.length;
  }

  private refill(): void {
    const { world, random } = this;
    const node = random.pick(world.replicasOf('jobs'));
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
      this.send(new ClientLink(random.pick(world.nodes)), random.pick(PIPELINES));
  }

  private send(link: ClientLink, commands: readonly Command[]): void {
    const kind = commands.includes(INCR) ? 'count' : 'jobs';
    const isExec = commands[0][0] === 'MULTI';
    const key = `key${this.keys++}`;
    this.unknown[kind] += isExec ? 1 : commands.length;
    link.send([['SET', key, 'v'], ...commands], ([set, ...replies]) => {
      if (set === 'OK') this.written.push(key);
      for (const reply of isExec ? replies.slice(-1) : replies)
        if (errorIn(reply) === undefined) this.take(kind, reply);
      link.close();
    });
  }

  private take(kind: 'count' | 'jobs', reply: Reply): void {
    const value = Array.isArray(reply) ? reply.at(-1) : reply;
    this.unknown[kind]--;
    if (this.given.has(value)) this.world.checker.violation(`two clients were given ${value}`);
    if (value !== null) this.given.add(value);
  }

  private settle(): void {
    const { world } = this;
    if (!world.runUntil(() => world.settled, SETTLES_WITHIN_MS))
      world.checker.violation('the joins do not end');
    world.runFor(NOTICED_MS);
  }

  private judge(): void {
    const { scene, world, written } = this;
    const ask = (line: string): string => scene.ask(scene.first, line);
    const numbers = [...this.given].filter((one) => typeof one === 'number').length;
    for (const [kind, taken, told] of [
      ['count', Number(ask('INCR count')) - 1, numbers],
      ['jobs', JOBS + 1 - Number(ask('RPUSH jobs last')), this.given.size - numbers],
    ] as const)
      if (!(taken >= told && taken <= told + this.unknown[kind]))
        world.checker.violation(
          `${kind} has changed ${taken} times, after ${told} replies and ${this.unknown[kind]} errors`,
        );
    scene.expect(
      'the acknowledged keys',
      ask(`KV.AT ALL EXISTS ${written.join(' ')}`),
      String(written.length),
    );
    for (const { address, instance } of world.nodes)
      scene.expect(
        `wrong summaries on ${address}`,
        String(instance!.assembly.records.recounter.counters.mismatches),
        '0',
      );
  }
}
