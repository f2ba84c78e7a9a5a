import { useTinyPages } from '../../../../storage/records/tiny-pages.js';
import { ClientLink, type Command } from '../../commands/client-link.js';
import { NOTICED_MS, ThreeNodes } from '../../unsharded/three-nodes.js';
import type { SimNode } from '../../world/sim-node.js';

/** With tiny pages and this delay on the wires, a copy of the list takes many seconds. */
const WIRE_MS = 15;
const ELEMENTS = 3000;
const AT_ONCE = 100;
const LONGEST_WAIT_MS = 1500;
const PUSH_BY_SCRIPT = ['EVAL', "return redis.call('rpush', 'list', 'x')", '1', 'declared'];

/** A client that repeats a command whose reply counts up. */
class Repeater {
  longestMs = 0;
  isOn = true;
  isWaiting = false;
  private readonly link: ClientLink;

  constructor(
    private readonly scene: ThreeNodes,
    node: SimNode,
    private readonly command: Command,
    private count: number,
  ) {
    this.link = new ClientLink(node);
    this.send();
  }

  private send(): void {
    const { queue } = this.scene.world;
    const sentMs = queue.now;
    this.isWaiting = true;
    this.link.send([this.command], ([reply]) => {
      this.isWaiting = false;
      this.longestMs = Math.max(this.longestMs, queue.now - sentMs);
      this.scene.expect(this.command[0], String(reply), String(++this.count));
      queue.after(1, () => this.isOn && this.send());
    });
  }
}

/** Stops all clients, and complains if one of the `prompt` ones has waited long. */
function finish({ world }: ThreeNodes, all: readonly Repeater[], prompt: readonly Repeater[]): void {
  for (const client of all) client.isOn = false;
  if (!world.runUntil(() => !all.some(({ isWaiting }) => isWaiting)))
    world.checker.violation('a client got no reply');
  for (const { longestMs } of prompt)
    if (longestMs > LONGEST_WAIT_MS) world.checker.violation(`a client waited ${longestMs} ms`);
}

export interface LaggingPlan {
  /** Which of the two nodes that have the list dies. */
  readonly dies: 'leader' | 'follower';
  /** The list is being written at that moment. */
  readonly isHot?: boolean;
  /** A script writes it without declaring it. */
  readonly byScript?: boolean;
}

/**
 * A replica is down while a list grows. It returns, and another node dies. Only the list's client may wait
 * for the copy.
 */
export function laggingReplica(seed: number, { dies, isHot, byScript }: LaggingPlan): readonly string[] {
  const restorePages = useTinyPages();
  try {
    const scene = new ThreeNodes(seed, { cacheBytes: 8 << 20 });
    const { world, first, second, third } = scene;
    const [victim, survivor] = dies === 'leader' ? [first, third] : [third, first];
    second.crash();
    for (let i = 0; i < ELEMENTS; i += AT_ONCE) scene.ask(first, `RPUSH list${' element'.repeat(AT_ONCE)}`);
    world.network.delay = () => WIRE_MS;
    const push = (): Repeater =>
      new Repeater(scene, survivor, byScript ? PUSH_BY_SCRIPT : ['RPUSH', 'list', 'x'], ELEMENTS);
    const early = isHot ? push() : undefined;
    second.start();
    world.runUntil(() => second.instance?.node.ready === true);
    world.runFor(world.random.between(200, 1200));
    const others = [survivor, second].map((node, i) => new Repeater(scene, node, ['INCR', `n${i}`], 0));
    victim.crash();
    world.runFor(100);
    const pusher = early ?? push();
    world.runFor(NOTICED_MS);
    const behind = scene.send(survivor, 'LSET list 0 first', 'INCR behind', 'LINDEX list 0');
    scene.expect('a step behind one that waits', scene.ask(second, 'MGET behind none'), '[nil nil]');
    scene.expect('the pipeline', behind(), 'OK 1 first');
    finish(scene, [pusher, ...others], others);
    return scene.violations;
  } finally {
    restorePages();
  }
}

/**
 * The leader's disk hangs while its main thread answers. Another replica leads, and no client gets an error.
 */
export function stuckLeaderDisk(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const clients = scene.world.nodes.map((node, i) => new Repeater(scene, node, ['INCR', `n${i}`], 0));
  scene.world.runFor(100);
  scene.world.network.delay = () => WIRE_MS;
  scene.first.disk.delay = () => 20_000;
  scene.world.runFor(2 * NOTICED_MS);
  finish(scene, clients, clients);
  return scene.violations;
}

/**
 * The disks of a majority are full. Reads of several keys still work through every node, and writes resume
 * with room.
 */
export function readsOnFullDisks(seed: number, fullDisks = 3): readonly string[] {
  const scene = new ThreeNodes(seed, { commitLog: null });
  const { world, first, second, third } = scene;
  scene.ask(first, 'MSET a 1 b 2 pointer b');
  world.runFor(1000);
  for (const { disk } of [third, second, first].slice(0, fullDisks)) disk.full = true;
  const write = scene.send(second, 'SET c 3');
  const script = "EVAL_RO return(redis.call('get',redis.call('get',KEYS[1]))) 1 pointer";
  for (const node of [...world.nodes, ...world.nodes]) {
    scene.expect('MGET', scene.ask(node, 'MGET a b'), '[1 2]');
    scene.expect('a pipeline', scene.ask(node, 'GET a', 'GET b', 'EXISTS a b'), '1 2 2');
    scene.expect(
      'a transaction',
      scene.ask(node, 'MULTI', 'GET a', 'GET b', 'EXEC'),
      'OK QUEUED QUEUED [1 2]',
    );
    scene.expect('a script', scene.ask(node, script), '2');
    scene.expect('SERIAL', scene.ask(node, 'KV.AT SERIAL GET a'), '1');
    world.runFor(1000);
  }
  scene.expect('a write', write().split(' ')[0], 'NOQUORUM');
  for (const { disk } of world.nodes) disk.full = false;
  world.runFor(2 * NOTICED_MS);
  scene.expect('with room', scene.ask(third, 'SET a 4', 'MGET a b'), 'OK [4 2]');
  return scene.violations;
}

/**
 * All disks fill up right behind an acknowledged write, and refuse the next one. The keys of both can be
 * read.
 */
export function readsOfLastWrites(seed: number, sloppy = true): readonly string[] {
  const scene = new ThreeNodes(seed, { commitLog: null, sloppy });
  const { world, first, second } = scene;
  scene.ask(first, 'MSET a old b old c old');
  scene.ask(first, 'MSET a new b new');
  for (const { disk } of world.nodes) disk.full = true;
  const write = scene.send(first, 'MSET b refused c refused');
  // A strict read counts on its node's log, so it fails together with the write that it overlaps.
  if (!sloppy) world.runFor(10);
  for (const node of [...world.nodes, ...world.nodes]) {
    const values = ['a', 'b', 'c'].map((key) => scene.ask(node, `GET ${key}`));
    scene.expect('GET', values.join(' '), 'new new old');
    scene.expect('MGET', scene.ask(node, 'MGET a b c'), '[new new old]');
    scene.expect('SERIAL', scene.ask(node, 'KV.AT SERIAL GET a'), 'new');
    world.runFor(1000);
  }
  scene.expect('the write', write().split(' ')[0], 'NOQUORUM');
  const outcome = scene.ask(second, 'KV.AT SERIAL GET c');
  for (const { disk } of world.nodes) disk.full = false;
  world.runFor(2 * NOTICED_MS);
  const final = scene.ask(second, 'KV.AT SERIAL GET c');
  if (!outcome.startsWith('NOQUORUM')) scene.expect('the final outcome', final, outcome);
  scene.expect('with room', scene.ask(second, 'MGET a b'), final === 'old' ? '[new new]' : '[new refused]');
  return scene.violations;
}
