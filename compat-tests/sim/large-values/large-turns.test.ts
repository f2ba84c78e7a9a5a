import { expect, it, vi } from 'vitest';
import { LargeTurns } from '../../../cluster/node/large-turns.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

const LARGE = `RPUSH list ${'x'.repeat(20_000)}`;
const ledgerOf = ({ instance }: SimNode) => instance!.node.coordinator.ledger;

/** Three nodes for which `LARGE` is a large request. Two of them fit into one ledger. */
function smallNodes(): ThreeNodes {
  const scene = new ThreeNodes(1);
  for (const node of scene.world.nodes) ledgerOf(node).large.share = 50_000;
  return scene;
}

it('nodes take turns with large requests, and a long pipeline does not keep the turn', () => {
  const scene = smallNodes();
  const { world } = scene;
  const pipeline = scene.send(scene.first, ...Array(60).fill(LARGE));
  const others = [scene.second, scene.third].map((node) => scene.send(node, LARGE, LARGE));
  let most = 0;
  for (let ms = 0; ms < 1000; ms += 0.5) {
    world.runFor(0.5);
    most = Math.max(most, world.nodes.filter((node) => ledgerOf(node).needsTurn).length);
  }
  expect(most).toBe(1);
  for (const replies of others) expect(replies()).toMatch(/^\d+ \d+$/);
  expect(pipeline()).toMatch(/ 64$/);
  expect(world.nodes.map((node) => ledgerOf(node).bytes)).toEqual([0, 0, 0]);
});

it.each([
  ['first', 'dies'],
  ['first', 'is cut off'],
  ['second', 'dies'],
  ['second', 'is cut off'],
] as const)('large requests go on if the %s node has the turn and %s', (place, fault) => {
  const scene = smallNodes();
  const holder = ledgerOf(scene[place]);
  holder.large.bytes = 40_000;
  scene.world.runUntil(() => holder.turn.take());
  const reply = scene.send(scene.third, LARGE);
  scene.world.runFor(15_000);
  expect(scene.ask(scene.third, 'LLEN list', 'SET short 1')).toBe('0 OK');
  if (fault === 'dies') scene[place].crash(true);
  else scene.isolate(scene[place]);
  scene.world.runFor(3000);
  expect([scene.ask(scene.third, 'LLEN list'), reply()]).toEqual(['1', '1']);
});

it('large requests run under a leader that knows no turns', () => {
  const scene = smallNodes();
  const { keyspace } = scene.first.instance!.assembly;
  const older = vi
    .spyOn(LargeTurns.prototype, 'answer')
    .mockImplementation((_, payload, reply) => keyspace.answer(41, payload, reply));
  const reply = scene.ask(scene.second, LARGE);
  expect(older).toHaveBeenCalled();
  older.mockRestore();
  expect(reply).toBe('1');
});
