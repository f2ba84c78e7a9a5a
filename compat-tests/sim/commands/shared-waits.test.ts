import { expect, it } from 'vitest';
import { ThreeNodes } from '../unsharded/three-nodes.js';

const WIRE_MS = 20;

function farApart(): ThreeNodes {
  const scene = new ThreeNodes(1);
  scene.world.network.delay = () => WIRE_MS;
  return scene;
}

it.each([
  'SUBSCRIBE c#',
  'PSUBSCRIBE c#*',
  'SSUBSCRIBE c#',
  'SUBSCRIBE c#, PING, PSUBSCRIBE p#, UNSUBSCRIBE c#',
  'WATCH k#',
  'SCRIPT LOAD return(#)',
  'SCRIPT EXISTS #',
])('a pipeline of 100 times "%s" takes a few round trips', (form) => {
  const scene = farApart();
  const lines = Array.from({ length: 100 }, (_, i) => form.replaceAll('#', `${i}`).split(', ')).flat();
  const began = scene.world.queue.now;
  expect(scene.ask(scene.second, ...lines)).not.toMatch(/ERR|NOQUORUM|no answer/);
  expect(scene.world.queue.now - began).toBeLessThan(10 * WIRE_MS);
});

it('every subscription of a pipeline is known to the other nodes when it is confirmed', () => {
  const scene = farApart();
  expect(scene.ask(scene.second, 'SUBSCRIBE a', 'SUBSCRIBE b', 'UNSUBSCRIBE a', 'PSUBSCRIBE b*')).toBe(
    '[subscribe a 1] [subscribe b 2] [unsubscribe a 1] [psubscribe b* 2]',
  );
  expect(scene.ask(scene.third, 'PUBLISH a x', 'PUBLISH b x')).toBe('0 2');
});

it.each([
  ['WATCH a, WATCH b, PING, SET b 1, MULTI, GET a, EXEC', 'OK OK PONG OK OK QUEUED nil'],
  ['WATCH a, SET b 1, WATCH b, WATCH c, MULTI, GET b, EXEC', 'OK OK OK OK OK QUEUED [1]'],
  ['WATCH a, WATCH b, UNWATCH, SET b 1, MULTI, GET b, EXEC', 'OK OK OK OK OK QUEUED [1]'],
])('other commands keep their place in "%s"', (lines, replies) => {
  const scene = farApart();
  expect(scene.ask(scene.second, ...lines.split(', '))).toBe(replies);
});
