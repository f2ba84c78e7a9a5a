// Directed runs in which old owners drop their shards as soon as they may. Each returns its violations.
import { LocalKeyspace } from '../../../cluster/keyspace/local-keyspace.js';
import { Replica } from '../../../cluster/replication/replica.js';
import { around } from '../mutants/mutant.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';

const KEYS = Array.from({ length: 100 }, (_, i) => `key${i}`);
const REQUEST_MS = 2000;

/** A join that the others have just sealed. */
class SealedJoin extends ThreeNodes {
  constructor(seed: number) {
    super(seed, { sharding: 'consensus', hasDefaultThrottles: true });
    this.ask(this.first, 'DEL begun', ...KEYS.map((key) => `SET ${key} v`));
    this.world.runFor(NOTICED_MS);
    this.world.addNode({ seeds: this.world.nodes.map(({ address }) => address) }).start();
    this.reach('copying');
    this.reach('sealed');
  }

  /** Returns how long it took, in ms. */
  reach(phase: string): number {
    const { world, first } = this;
    const fromMs = world.queue.now;
    if (!world.runUntil(() => first.instance!.node.topology.ring.phase === phase))
      world.checker.violation(`the ring is never ${phase}`);
    return world.queue.now - fromMs;
  }
}

export function promptClearing(seed: number): readonly string[] {
  const scene = new SealedJoin(seed);
  scene.reach('clearing');
  const tookMs = scene.reach('stable');
  if (tookMs > REQUEST_MS / 2) scene.world.checker.violation(`clearing took ${tookMs} ms`);
  return scene.violations;
}

/** One member has a write of the sealed ring under way, which the stable ring would refuse. */
export function clearingBesideWrite(seed: number): readonly string[] {
  const scene = new SealedJoin(seed);
  const undo = around(Replica.prototype, 'settle', () => {});
  for (const key of KEYS.slice(0, 4)) scene.send(scene.first, `KV.AT ONE SET ${key} new`);
  scene.reach('clearing');
  undo();
  const tookMs = scene.reach('stable');
  if (tookMs < REQUEST_MS) scene.world.checker.violation(`clearing took only ${tookMs} ms`);
  return scene.violations;
}

/** Walks begin on all nodes while the ring is sealed, and get to the rows after those have been dropped. */
export function walksOverDroppedRows(seed: number): readonly string[] {
  const scene = new SealedJoin(seed);
  const { nodes } = scene.world;
  const held: (() => unknown)[] = [];
  const undos = ['scan', 'size'].map((walk) =>
    around(LocalKeyspace.prototype, walk, (_, run, ...given) => held.push(() => run(...given))),
  );
  // The default level asks the leaders, and ONE asks any replica.
  const send = (walk: string): (() => string)[] =>
    nodes.flatMap((node) => [scene.send(node, walk), scene.send(node, `KV.AT ONE ${walk}`)]);
  const [sizes, lists] = [send('DBSIZE'), send('KEYS *')];
  try {
    scene.reach('stable');
  } finally {
    for (const undo of undos) undo();
  }
  for (const run of held) run();
  for (const size of sizes) scene.expect('DBSIZE', size(), String(KEYS.length));
  for (const list of lists) scene.expect('KEYS', String(list().split(' ').length), String(KEYS.length));
  return scene.violations;
}
