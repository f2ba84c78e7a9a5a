// @module-tag long
import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../../harness/long.js';
import { NOTICED_MS, ThreeNodes } from '../../unsharded/three-nodes.js';
import type { SimNode } from '../../world/sim-node.js';

const BUSY_MS = 8000;
const KEYS = ['a', 'b', 'c', 'd'];

const WHO: Readonly<Record<string, (scene: ThreeNodes) => SimNode[]>> = {
  'the leader': ({ first }) => [first],
  'two followers': ({ second, third }) => [second, third],
};

/** Clients of all nodes count before, while and after the nodes are busy. Each count has to be told once. */
function countBeside(scene: ThreeNodes, busy: readonly SimNode[]): void {
  const count = (): (() => string)[] =>
    [scene.first, scene.second, scene.third].flatMap((node) =>
      KEYS.map((key) => scene.send(node, `INCR ${key}`)),
    );
  const sent = count();
  scene.world.runFor(1);
  for (const node of busy) node.work(BUSY_MS);
  for (let ms = 0; ms < BUSY_MS + NOTICED_MS; ms += 1000) {
    sent.push(...count());
    scene.world.runFor(1000);
  }
  const replies = sent.map((reply) => reply());
  expect([...new Set(replies.filter((reply) => !/^\d+$/.test(reply)))]).toEqual([]);
  expect(replies.map(Number).sort((a, b) => a - b)).toEqual(
    sent.map((_, i) => 1 + Math.floor(i / KEYS.length)),
  );
}

function runUntilPhase({ world, first }: ThreeNodes, phase: string): void {
  const now = (): string => first.instance!.node.topology.ring.phase;
  for (let ms = 0; ms < 60_000 && now() !== phase; ms++) world.runFor(1);
  expect(now()).toBe(phase);
}

describe.each(Object.keys(WHO))('no command fails while long work occupies %s', (who) => {
  it.each([1, 3])('%i ms into a handover', (ms) => {
    const scene = new ThreeNodes(1);
    scene.third.instance!.assembly.followTraffic.handover.begin(true, () => {});
    scene.world.runFor(ms);
    countBeside(scene, WHO[who](scene));
  });

  it.each(['joint', 'sealed'])('in phase %s of a change of the mode', (phase) => {
    const scene = new ThreeNodes(1);
    scene.first.instance!.assembly.control.changeMode(false, () => {});
    runUntilPhase(scene, phase);
    countBeside(scene, WHO[who](scene));
  });

  describe.each([
    ['an unsharded', { replicas: 4 }],
    ['a sharded', { sharding: 'dynamo' }],
  ] as const)('as a node joins %s cluster', (_, settings) => {
    it.each(IS_LONG ? ['joint', 'sealed', 'clearing'] : ['sealed'])('in phase %s', (phase) => {
      const scene = new ThreeNodes(1, settings);
      scene.world.addNode().start();
      runUntilPhase(scene, phase);
      countBeside(scene, WHO[who](scene));
      runUntilPhase(scene, 'stable');
    });
  });

  it('for longer than the ring waits for an idle member', () => {
    const scene = new ThreeNodes(1, { replicas: 4 });
    scene.world.addNode().start();
    runUntilPhase(scene, 'copying');
    const [busy] = WHO[who](scene);
    const { epoch } = busy.instance!.node.topology;
    busy.work(4 * BUSY_MS);
    scene.world.runFor(3 * BUSY_MS);
    expect(scene.third.instance!.node.topology.isPast(epoch)).toBe(false);
  });

  it('and an operator asks for a change of the ring', () => {
    const scene = new ThreeNodes(1);
    const failures: (string | null)[] = [];
    scene.first.instance!.assembly.control.changeMode(false, (failure) => failures.push(failure));
    for (const node of WHO[who](scene)) node.work(2 * BUSY_MS);
    scene.world.runUntil(() => failures.length > 0);
    expect(failures).toEqual([null]);
  });
});
