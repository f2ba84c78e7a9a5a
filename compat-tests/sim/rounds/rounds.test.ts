import { expect, it } from 'vitest';
import { Gathering } from '../../../cluster/consensus/leader/gathering.js';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { replace } from '../mutants/mutant.js';
import { simulate } from '../simulation.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';
import { powerPlan } from './power-plan.js';
import { meanWriteMs, WaitingRows } from './scenes.js';

it('a key that many rounds rewrite is committed once for 32 of them', () => {
  const scene = new WaitingRows(1);
  const commits = () => scene.world.nodes.map(({ instance }) => instance!.assembly.store.counters.commits);
  const before = commits();
  for (let i = 1; i <= 80; i++) expect(scene.ask(scene.first, 'INCR n')).toBe(String(i));
  expect(commits()).toEqual(before.map((count) => count + 2));
});

it('while a node may be downgraded, each vote is a commit with its promise', () => {
  const scene = new ThreeNodes(1, {}, ClusterLevel.BareVotes - 1);
  expect(scene.ask(scene.first, 'INCR n')).toBe('1');
  const { batches, committedSeq } = scene.second.instance!.assembly.store;
  expect(batches).toBe(committedSeq);
});

it('four clients that wait for their replies share one round', () => {
  const pause = (chance: number) => chance;
  expect(meanWriteMs(4, pause) / meanWriteMs(1, pause)).toBeLessThan(1.2);
});

it.each([4, 30])('%i clients that write at their own pace are hardly held back', (clients) => {
  const pause = (chance: number) => -40 * Math.log(1 - chance);
  const undo = replace(Gathering.prototype, 'delays', () => () => false);
  const unheld = meanWriteMs(clients, pause);
  undo();
  expect(meanWriteMs(clients, pause) / unheld).toBeLessThan(1.08);
});

it.each([1, 2, 3])('steps survive losses of power, seed %i', (seed) => {
  const { violations, steps } = simulate(powerPlan(seed));
  expect(violations).toEqual([]);
  expect(steps).toBeGreaterThan(20);
});
