import { expect, it } from 'vitest';
import { ThreeNodes } from '../unsharded/three-nodes.js';

const LOGIN = 'AUTH app any';
/** Counts, and tells whether it was kept from a key. */
const PEEK = "EVAL return{redis.call('incr',KEYS[1]),redis.pcall('get','secret')} 1 own";
const DENIED = 'ERR ACL failure in script: No permissions to access a key';
/** Longer than a round, and shorter than it takes to see that a node is gone, ms. */
const ROUND_MS = 50;

it('a script whose coordinator dies before it answers has run once, with its rights, and is logged once', () => {
  const scene = new ThreeNodes(1);
  const { world, first, third } = scene;
  scene.ask(third, 'ACL SETUSER app on nopass ~own +@all');
  world.network.cut(first.address, third.address);
  const replies = scene.send(third, LOGIN, PEEK);
  world.runFor(ROUND_MS);
  first.crash(true);
  expect(replies()).toBe(`OK [1 ${DENIED}]`);
  expect(scene.ask(third, 'GET own', 'ACL LOG')).toMatch(
    /^1 \[\[count 1 reason key context lua object secret /,
  );
});
