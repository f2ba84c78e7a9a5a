import { describe, expect, it } from 'vitest';
import { OPEN_DEFAULT, rightsFrom, User } from '../../../server/acl/index.js';
import { ClusterLevel } from '../../ring/index.js';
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

describe('while a member is too old to know the caller of a script', () => {
  function mixed(): ThreeNodes {
    return new ThreeNodes(1, {}, ClusterLevel.Callers - 1);
  }

  it('the script of a limited user runs on its own node, or not at all', () => {
    const scene = mixed();
    const { first, third } = scene;
    const app = new User('app', OPEN_DEFAULT.login, rightsFrom('~own resetchannels +@all'));
    for (const { instance } of [first, third]) instance!.server!.configure(app);
    expect(scene.ask(third, LOGIN, PEEK)).toMatch(/^OK ERR .* until all nodes are upgraded .* not applied$/);
    expect(scene.ask(first, LOGIN, PEEK)).toBe(`OK [1 ${DENIED}]`);
    expect(scene.ask(third, LOGIN, 'SORT own STORE own')).toMatch(/^OK WRONGTYPE/);
    expect(scene.ask(third, PEEK)).toBe('[2 nil]');
  });

  it('a full node sends no script that may write', () => {
    const scene = mixed();
    scene.third.eviction.maxmemory = 1;
    scene.world.runFor(1000);
    expect(scene.ask(scene.third, PEEK, 'GET own')).toMatch(/^OOM .* not applied nil$/);
  });
});
