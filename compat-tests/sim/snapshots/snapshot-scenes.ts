import { ClientLink } from '../commands/client-link.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';
import { Taking } from './taking.js';

export function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

/** A cluster of any size with constant network and disk latency. */
export class Nodes {
  readonly world: SimWorld;

  constructor(seed: number, count: number, settings: Partial<SimSettings> = {}) {
    this.world = new SimWorld(seed, count, { servesCommands: true, repairIntervalSeconds: 0, ...settings });
    this.world.network.delay = () => 1;
    for (const { disk } of this.world.nodes) disk.delay = () => 0.2;
    this.world.form();
    this.world.runFor(NOTICED_MS);
  }

  /** Throws unless all commands succeed. */
  write(node: SimNode, lines: readonly string[]): void {
    let errors: unknown[] | undefined;
    new ClientLink(node).send(
      lines.map((line) => line.split(' ')),
      (replies) => {
        errors = replies.filter((reply) => reply instanceof Error);
      },
    );
    this.world.runUntil(() => errors !== undefined);
    if (errors?.length !== 0) throw new Error(`a write has failed: ${errors?.[0]}`);
  }
}

/** Returns a violation unless the snapshot completes and has `value` in all these keys. */
function lacking(taking: Taking, keys: readonly string[], value: string): string[] {
  const { failure, values } = taking.pulled();
  if (failure !== null) return [`the snapshot has failed: ${failure}`];
  const wrong = keys.filter((key) => values.get(key) !== value);
  return wrong.length === 0 ? [] : [`${wrong.length} keys are not "${value}" in the snapshot`];
}

function refused(taking: Taking, reason: RegExp): string[] {
  const { failure, values } = taking.pulled();
  return reason.test(failure ?? '') ? [] : [`a snapshot has ${values.size} keys, and the failure ${failure}`];
}

/**
 * A snapshot is requested at a node that has missed a write and a delete, and gets no hints. It must reflect
 * both.
 */
export function askedAtStaleNode(seed: number, sharding: 'auto' | 'dynamo' = 'auto'): readonly string[] {
  const scene = new ThreeNodes(seed, { sharding, maxHintsBytes: 0 });
  const { world, first, third } = scene;
  scene.ask(first, 'SET changed old', 'SET deleted old');
  world.runFor(100);
  third.stop();
  world.runFor(NOTICED_MS);
  scene.ask(first, 'SET changed new', 'DEL deleted');
  third.start();
  world.runUntil(() => world.whole);
  const taking = new Taking(world, third);
  return [...lacking(taking, ['changed'], 'new'), ...(taking.values.has('deleted') ? ['a key is back'] : [])];
}

export function askedInMinority(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  scene.isolate(scene.third);
  scene.world.runFor(NOTICED_MS);
  scene.ask(scene.first, 'SET key new');
  return refused(new Taking(scene.world, scene.third), /^NOQUORUM 1 of 2 needed replicas are reachable/);
}

/** Two nodes stored a write; one is down and the other has lost its disk. The snapshot must be refused. */
export function majorityWithEmptyDisk(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const { world, first, second, third } = scene;
  third.crash();
  world.runFor(NOTICED_MS);
  scene.ask(first, 'SET key new');
  second.crash();
  first.crash();
  second.loseDisk();
  second.start();
  third.start();
  world.runFor(3 * NOTICED_MS);
  return refused(new Taking(world, third), /1 of 2 needed replicas are reachable and complete/);
}

/**
 * The leader answers its client, and dies before the followers learn that the proposal was chosen. The
 * snapshot must include the write.
 */
export function chosenAndUntold(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const { world, first, second, third } = scene;
  const reply = scene.send(first, 'MSET a new b new');
  while (![second, third].every(({ instance }) => instance!.assembly.registers.held.isAnyOpen))
    world.runFor(0.1);
  for (const { address } of [second, third]) world.network.cut(first.address, address);
  scene.expect('the write', reply(), 'OK');
  first.crash();
  // Make the followers notice the death at once, long before they would decide the proposal themselves.
  for (const other of [second, third]) {
    const { node } = other.instance!;
    node.setUsable(node.topology.numberOf(first.address)!, false);
  }
  return [...lacking(new Taking(world, second), ['a', 'b'], 'new'), ...scene.violations];
}

/**
 * A client increments two keys in turn at `ONE`. Latency is so high that the snapshot's first write pauses
 * end too soon. The snapshot must still show both keys at one moment.
 */
export function pauseTooShort(seed: number): readonly string[] {
  const { world, first, second, third } = new ThreeNodes(seed, { sharding: 'dynamo' });
  const [early, late] = [first, second].map((node) => ({
    link: new ClientLink(node),
    key: names('key', 50).find((key) => world.replicasOf(key)[0] === node)!,
  }));
  let sent = 0;
  let isOver = false;
  const write = (): void => {
    const { link, key } = sent++ % 2 === 0 ? early : late;
    const commands = ['KV.CONSISTENCY READ ONE WRITE ONE', `INCR ${key}`].map((line) => line.split(' '));
    if (!isOver) link.send(commands, () => world.queue.after(1, write));
  };
  write();
  world.runFor(50);
  world.network.lag(third.address, second.address, 80);
  for (const other of [second, third]) world.network.lag(first.address, other.address, 80);
  const { values, failure } = new Taking(world, third).pulled();
  isOver = true;
  const ahead = Number(values.get(early.key)) - Number(values.get(late.key));
  return ahead === 0 || ahead === 1 ? [] : [failure ?? `the first key is ${ahead} ahead of the second`];
}

/**
 * A snapshot is requested from a single node between two pieces of a long `MSET`. It must include the whole
 * command.
 */
export function amidLongCommand(seed: number): readonly string[] {
  const { world } = new Nodes(seed, 1);
  const [node] = world.nodes;
  const keys = names('key', 3000);
  node.disk.delay = () => 5;
  new ClientLink(node).send([['MSET', ...keys.flatMap((key) => [key, 'new'])]], () => {});
  while (node.instance!.node.coordinator.counters.writes === 0) world.runFor(0.1);
  // Delay the remaining pieces, so that they cannot invalidate a snapshot taken in between.
  node.instance!.node.coordinator.pause.begin('a slow piece', 200);
  return lacking(new Taking(world, node), keys, 'new');
}

/** A snapshot is taken while flushed rows are still on the disk. It must not include them. */
export function rightAfterFlush(seed: number): readonly string[] {
  const nodes = new Nodes(seed, 1);
  const [node] = nodes.world.nodes;
  nodes.write(node, [...names('SET key', 300).map((line) => `${line} old`), 'FLUSHALL', 'SET key0 new']);
  const taking = new Taking(nodes.world, node);
  const wrong = lacking(taking, ['key0'], 'new');
  return taking.values.size === 1 ? wrong : [`${taking.values.size} keys are left after a flush`];
}

/**
 * One replica and a fallback acknowledge some writes. That replica dies, and a snapshot is taken while the
 * fallback delivers its hints. The snapshot must include all the writes.
 */
export function heldByFallback(seed: number): readonly string[] {
  const nodes = new Nodes(seed, 4, { sloppy: true, hintThrottle: 10_000 });
  const { world } = nodes;
  const [first, second, third] = world.replicasOf('{t}');
  const fallback = world.nodes.find((node) => ![first, second, third].includes(node))!;
  const keys = names('{t}', 600);
  for (const node of [second, third]) node.crash();
  world.runFor(NOTICED_MS);
  nodes.write(
    first,
    keys.map((key) => `SET ${key} new`),
  );
  first.crash();
  for (const node of [second, third]) node.start();
  const { hints } = fallback.instance!.assembly;
  world.runUntil(() => hints.counters.delivered > 200);
  world.network.lag(third.address, fallback.address, 100);
  return lacking(new Taking(world, third), keys, 'new');
}

/** The only replica of some slots dies while the snapshot is being read. The snapshot must fail. */
export function onlyCopyLost(seed: number): readonly string[] {
  const nodes = new Nodes(seed, 2, { replicas: 1 });
  const [asker, other] = nodes.world.nodes;
  nodes.write(
    asker,
    names('SET key', 100).map((line) => `${line} new`),
  );
  const taking = new Taking(nodes.world, asker).pulled(2);
  other.crash();
  return refused(taking, /cannot be completed: n2:1 does not answer/);
}

/**
 * A function library is loaded on a node that cannot reach the node taking the snapshot. The latter must have
 * the library once the snapshot is open.
 */
export function libraryOnItsWay(seed: number): readonly string[] {
  const scene = new ThreeNodes(seed);
  const { world, first, third } = scene;
  world.network.cutBoth(first.address, third.address);
  world.runFor(NOTICED_MS);
  const code = "#!lua name=late\nredis.register_function('f', function() return 1 end)";
  let listed: string | undefined;
  const list = (): void =>
    new ClientLink(third).send([['FUNCTION', 'LIST']], (replies) => {
      listed = String(replies);
    });
  new ClientLink(first).send([['FUNCTION', 'LOAD', code]], () =>
    world.queue.defer(() => new Taking(world, third, list)),
  );
  world.runUntil(() => listed !== undefined);
  return listed?.includes('late') ? [] : ['the asking node lacks a library'];
}
