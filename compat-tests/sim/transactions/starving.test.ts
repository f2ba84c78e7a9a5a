import { expect, it } from 'vitest';
import { ClientLink } from '../commands/client-link.js';
import { A, Across, B, ROUNDS_MS } from './scenes.js';

const PRODUCERS = 8;

it('transactions with guards end while producers keep parts with their keys queued', () => {
  const scene = new Across(1);
  const { world } = scene;
  let pushes = 0;
  for (let i = 0; i < PRODUCERS; i++) {
    const link = new ClientLink(world.nodes[i % world.nodes.length]);
    const job = [`SET ${B}job${i} x`, `LPUSH ${A}q job`];
    const pipeline = [...job, ...job].map((line) => line.split(' '));
    const produce = () =>
      link.send(pipeline, () => {
        pushes++;
        produce();
      });
    world.runFor(1);
    produce();
  }
  world.runFor(ROUNDS_MS);
  const guarded = [
    [`LMPOP 2 ${A}q ${B}q RIGHT`],
    [`MSETNX ${A}q 1 ${B}other 1`],
    ['MULTI', 'EVAL return(1) 0', `EXISTS ${A}q`, `INCR ${B}n`, 'EXEC'],
  ].map((lines) => {
    const link = new ClientLink(scene.bystander);
    const state = { isAnswered: false };
    link.send(
      lines.map((line) => line.split(' ')),
      (replies) => {
        state.isAnswered = !replies.some((reply) => reply instanceof Error);
      },
    );
    return state;
  });
  world.runFor(10 * ROUNDS_MS);
  expect(guarded.map(({ isAnswered }) => isAnswered)).toEqual([true, true, true]);
  const before = pushes;
  world.runFor(ROUNDS_MS);
  expect(pushes - before).toBeGreaterThan(PRODUCERS);
});
