import { expect, it } from 'vitest';
import { ClientLink } from '../commands/client-link.js';
import { grow } from '../growth/cut-scenes.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { ShortScene } from './scenes.js';

const READS = 'GET k; EXISTS k k; TTL k; HGET h f; HGETALL h; LRANGE l 0 -1; MGET k none';
const REPLIES = 'old 2 -1 v f,v a,b old,';

function expectShortEverywhere(scene: ShortScene): void {
  scene.ask(scene.first, 'HSET h f v', 'RPUSH l a b');
  // Readers make each shard's leader get its lease.
  for (let i = 0; i < 20; i++) {
    for (const node of scene.world.nodes) expect(scene.say(node, READS)).toBe(REPLIES);
    scene.world.runFor(20);
  }
  for (const node of scene.world.nodes) expect(scene.short(node, READS)).toBe(7);
}

it.each(['auto', 'consensus'] as const)(
  'with sharding %s all nodes take the short way, also after a restart',
  (sharding) => {
    const scene = new ShortScene(1, { sharding });
    scene.first.crash();
    scene.first.start();
    scene.world.runFor(2 * NOTICED_MS);
    expectShortEverywhere(scene);
  },
);

it('with five replicas a leader confirms records only under its lease', () => {
  const scene = new ShortScene(1, { replicas: 5, sloppy: false });
  const { world } = scene;
  grow(world, 2);
  world.runFor(NOTICED_MS);
  scene.putFirst(scene.first);
  expectShortEverywhere(scene);
  const minority = [scene.first, scene.second];
  for (const node of minority)
    for (const other of world.nodes)
      if (!minority.includes(other)) world.network.cutBoth(node.address, other.address);
  world.runFor(250);
  expect(scene.say(scene.second, 'GET k')).toBe('NOQUORUM');
});

it('the reads of a turn share one question, and a refused one costs the others nothing', () => {
  const scene = new ShortScene(1);
  const { first, second, world } = scene;
  const links = Array.from({ length: 10 }, () => new ClientLink(second));
  scene.deafen();
  scene.ask(first, 'SET k new');
  const { checks } = first.instance!.assembly.reads;
  const onMessage = checks.onMessage.bind(checks);
  let questions = 0;
  checks.onMessage = (...all) => ++questions > 0 && onMessage(...all);
  const replies: string[] = [];
  for (const [i, link] of links.entries())
    link.send(
      [
        ['GET', 'begun'],
        ['GET', i === 0 ? 'k' : 'begun'],
        ['GET', 'begun'],
      ],
      (all) => replies.push(all.join()),
    );
  world.runUntil(() => replies.length === links.length);
  expect(replies).toEqual([...Array(9).fill('1,1,1'), '1,new,1']);
  expect([questions, second.instance!.node.coordinator.counters.shortReads]).toEqual([1, 28]);
});

it('a follower sends reads before a write along with it', () => {
  const scene = new ShortScene(1);
  expect(scene.short(scene.second, 'GET k; SET k new')).toBe(0);
});
