import { expect, it } from 'vitest';
import { tagOf } from '../../../cluster/ring/index.js';
import { ClientLink } from '../commands/client-link.js';
import { grow } from '../growth/cut-scenes.js';
import { SimRandom } from '../world/sim-random.js';
import { Shards } from './scenes.js';

// A moving shard has four replicas, and a request that is under way at the end of the move finds three.
it('requests at level ALL succeed while a node joins and leaves', () => {
  const scene = new Shards(1);
  const { world } = scene;
  const random = new SimRandom('delays');
  world.network.delay = () => random.between(10, 80);
  const errors: string[] = [];
  let served = 0;
  for (const node of world.nodes)
    for (const key of [0, 4096, 8192, 12288].map(tagOf)) {
      const link = new ClientLink(node);
      const commands = [`INCR ${key}`, `MGET ${key} ${key}b`].map((line) => `KV.AT ALL ${line}`.split(' '));
      const send = (): void =>
        link.send(commands, (replies) => {
          for (const reply of replies) if (reply instanceof Error) errors.push(reply.message);
          served++;
          send();
        });
      send();
    }
  grow(world, 1);
  world.operator.wants({ what: 'leave', node: world.nodes[3] });
  expect(world.runUntil(() => world.settled, 60_000)).toBe(true);
  expect(errors).toEqual([]);
  expect(served).toBeGreaterThan(100);
});
