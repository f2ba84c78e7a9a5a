import { ClientLink, type Command, errorIn, type LinkLevel, type Reply } from '../../commands/client-link.js';
import { Taking } from '../../snapshots/taking.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

// Overloaded and busy nodes of a sharded cluster. Each scene returns what went wrong.

const KEY = 'plate';
/** Longer than every plain timeout on a command's way, ms. */
const BUSY_MS = 7000;
/** Longer than a step of `runUntil`, so that a scene can act between two messages, ms. */
const DELAY_MS = 12;
const WITHIN_MS = 60_000;

class Scene {
  readonly world: SimWorld;
  /** The replicas of `KEY`, its coordinator first. */
  readonly replicas: readonly SimNode[];
  readonly trouble: string[] = [];
  private unanswered = 0;

  constructor(seed: number, nodes = 3) {
    this.world = new SimWorld(seed, nodes, { servesCommands: true });
    this.world.network.delay = () => DELAY_MS;
    for (const { disk } of this.world.nodes) disk.delay = () => 1;
    this.world.form();
    this.world.runFor(3000);
    this.replicas = this.world.replicasOf(KEY);
  }

  /** Sends the commands over a new connection. The returned list is filled when all are answered. */
  send(node: SimNode, commands: readonly Command[], level?: LinkLevel): Reply[] {
    const replies: Reply[] = [];
    this.unanswered++;
    new ClientLink(node, level).send(commands, (all) => {
      this.unanswered--;
      replies.push(...all);
      const error = errorIn(all);
      this.check(error === undefined, `${commands[0][0]} failed: ${error}`);
    });
    return replies;
  }

  check(holds: boolean, trouble: string): void {
    if (!holds) this.trouble.push(trouble);
  }

  /** Waits for all replies. */
  settle(): string[] {
    this.check(
      this.world.runUntil(() => this.unanswered === 0, WITHIN_MS),
      'a command got no reply',
    );
    return this.trouble;
  }
}

function increments(name: string, count: number): Command[] {
  return Array.from({ length: count }, (_, i) => ['INCR', `${name} ${i}`]);
}

/** Long pipelines exceed `max-requests` on all nodes, beside more blocked clients than that. */
export function tooManyRequests(seed: number): string[] {
  const limit = 4;
  const scene = new Scene(seed);
  const { world } = scene;
  const [first] = world.nodes;
  for (const node of world.nodes) scene.send(node, [['CONFIG', 'SET', 'max-requests', String(limit)]]);
  scene.settle();
  const jobs = Array.from({ length: 2 * limit }, String);
  for (const _ of jobs) scene.send(first, [['BLPOP', 'jobs', '0']]);
  world.runFor(500);
  const [long] = world.nodes.map((node) => scene.send(node, increments(node.address, 150)));
  const short = scene.send(first, increments('short', 2));
  let most = 0;
  world.runUntil(() => {
    most = Math.max(most, first.instance!.node.coordinator.underWay);
    return short.length > 0;
  }, WITHIN_MS);
  scene.check(most <= limit * world.nodes.length + jobs.length, `${most} requests were under way`);
  scene.check(long.length === 0, 'a short pipeline waited for the end of a long one');
  scene.send(first, [['RPUSH', 'jobs', ...jobs]]);
  return scene.settle();
}

/**
 * A node is stopped while it holds a conditional write back. Its client may have moved on by the time it
 * resumes.
 */
export function stoppedWhileHeld(seed: number): string[] {
  const scene = new Scene(seed);
  const [node] = scene.replicas;
  scene.send(node, [['CONFIG', 'SET', 'max-requests', '1']]);
  scene.settle();
  node.disk.delay = () => 40;
  for (let i = 0; i < 40; i++) new ClientLink(node).send([['KV.AT', 'ONE', 'INCR', KEY]], () => {});
  let error: string | undefined;
  new ClientLink(node).send([['SET', 'lock', 'mine', 'NX']], (replies) => {
    error = errorIn(replies);
  });
  scene.world.runFor(1);
  node.freeze();
  scene.world.runFor(2500);
  node.thaw();
  scene.world.runFor(10_000);
  scene.check(
    error?.includes('waited too long') === true,
    `a write from before the stop got ${error ?? 'OK'}`,
  );
  return scene.trouble;
}

/** Both other replicas turn writes away for a while, as they do when their disks are far behind. */
export function disksBehind(seed: number): string[] {
  const scene = new Scene(seed);
  const [coordinator, ...others] = scene.replicas;
  const set = `{${KEY}} set`;
  scene.send(coordinator, [['SADD', set, ...Array.from({ length: 1000 }, (_, i) => `member ${i}`)]]);
  scene.settle();
  const backpressures = others.map(({ instance }) => instance!.node.replica.backpressure);
  for (const backpressure of backpressures) backpressure.loadingBytes += 2 ** 30;
  scene.send(coordinator, [['SADD', set, 'one more']]);
  for (const node of scene.replicas) {
    scene.send(node, [['INCR', KEY]]);
    scene.world.runFor(100);
  }
  backpressures[0].loadingBytes -= 2 ** 30;
  scene.settle();
  coordinator.crash();
  backpressures[1].loadingBytes -= 2 ** 30;
  scene.world.runFor(2000);
  const found = scene.send(others[0], [
    ['GET', KEY],
    ['SCARD', set],
  ]);
  scene.settle();
  scene.check(found.join() === '3,1001', `acknowledged writes are missing: ${found}`);
  return scene.trouble;
}

/** Plain commands need replicas that are busy: all but the coordinator, then all but one other. */
export function busyReplicas(seed: number): string[] {
  const scene = new Scene(seed, 4);
  const outsider = scene.world.nodes.find((node) => !scene.replicas.includes(node))!;
  scene.send(outsider, [['INCR', KEY]]);
  scene.settle();
  for (const idle of scene.replicas.slice(0, 2)) {
    for (const node of scene.replicas) if (node !== idle) node.work(BUSY_MS);
    for (const node of [idle, outsider]) {
      scene.send(node, [['INCR', KEY]], 'ALL');
      scene.send(node, [...increments(`{${KEY}} ${idle.address}`, 3), ['INCR', KEY]]);
      for (const command of [
        ['GET', KEY],
        ['DBSIZE'],
        ['SCAN', '0'],
        ['RANDOMKEY'],
        ['ACL', 'SETUSER', 'cook'],
      ])
        scene.send(node, [command]);
    }
    scene.settle();
  }
  const count = scene.send(outsider, [['GET', KEY]]);
  scene.settle();
  scene.check(count[0] === '9', `9 increments came to ${count}`);
  return scene.trouble;
}

/** A client subscribes while another node is busy, which would publish without knowing of it. */
export function busySubscribe(seed: number): string[] {
  const scene = new Scene(seed);
  const [node, busy] = scene.replicas;
  busy.work(BUSY_MS);
  const replies = scene.send(node, [['SUBSCRIBE', 'news']]);
  scene.world.runFor(BUSY_MS - 100);
  scene.check(replies.length === 0, 'a subscription was confirmed before a live node knew of it');
  return scene.settle();
}

/** A member is busy during every attempt at a snapshot, while clients write. */
export function busySnapshot(seed: number): string[] {
  const scene = new Scene(seed);
  const { world } = scene;
  const [coordinator, busy] = scene.replicas;
  const { pause } = busy.instance!.node.coordinator;
  scene.send(coordinator, [['INCR', KEY]]);
  scene.settle();
  const taking = new Taking(world, coordinator);
  const isCut = (): boolean => taking.snapshot !== undefined || taking.isOver;
  while (world.runUntil(() => isCut() || pause.isOn, WITHIN_MS) && !isCut()) {
    busy.work(3000);
    world.runFor(3000);
    for (let i = 0; i < 8; i++) {
      scene.send(coordinator, [['INCR', KEY]]);
      world.runFor(DELAY_MS);
    }
  }
  scene.check(taking.snapshot?.absent.length === 0, `no snapshot of all members: ${taking.failure}`);
  return scene.settle();
}
