import { expect, it } from 'vitest';
import { ClientLink, type Command, type Reply } from '../../commands/client-link.js';
import { ThreeNodes } from '../../unsharded/three-nodes.js';
import type { SimNode } from '../../world/sim-node.js';

const HEAVY = ['SET', 'heavy', '<heavy 450 0 0>'];

function heavyScene(): ThreeNodes {
  const scene = new ThreeNodes(1, { hasHeavyValues: true, commitLog: null });
  // Heavy values cost time only while service is judged.
  Object.defineProperty(scene.world.service, 'isOn', { value: true });
  return scene;
}

/** So many clients of the leader repeat a heavy command. */
function keepBusy({ world, first }: ThreeNodes, clients: number): void {
  const repeat = (link: ClientLink) => link.send([HEAVY], () => world.queue.after(10, () => repeat(link)));
  for (let i = 0; i < clients; i++) repeat(new ClientLink(first));
  world.runFor(1000);
}

/** The returned list gets the reply. */
function begin(to: SimNode | ClientLink, command: Command): Reply[] {
  const replies: Reply[] = [];
  (to instanceof ClientLink ? to : new ClientLink(to)).send([command], ([reply]) => replies.push(reply));
  return replies;
}

it('a forwarded plain write runs although its coordinator goes from one long task to the next', () => {
  const scene = heavyScene();
  keepBusy(scene, 4);
  const reply = begin(scene.second, ['KV.AT', 'ONE', 'INCR', 'n']);
  scene.world.runFor(8000);
  expect(reply).toEqual([1]);
});

it('the step of a slow node keeps its place in a long queue', () => {
  const scene = heavyScene();
  scene.third.disk.full = true;
  scene.ask(scene.first, 'SET x 1');
  scene.world.runFor(1000);
  keepBusy(scene, 8);
  const reply = begin(scene.third, ['INCR', 'n']);
  scene.world.runFor(8000);
  expect(reply).toEqual([1]);
});

it('a busy follower that is asked about its old step holds up nobody else', () => {
  const { world, first, third } = heavyScene();
  for (let i = 0; i < 8; i++) begin(first, HEAVY);
  world.runFor(400);
  const old = begin(third, ['INCR', 'n']);
  world.runFor(1300);
  third.work(20_000);
  const other = begin(first, ['INCR', 'other']);
  world.runFor(5000);
  expect([old, other]).toEqual([[], [1]]);
  world.runFor(16_000);
  expect(old).toEqual([1]);
});

it('a pop in doubt is not tried again once its client has left', () => {
  const scene = new ThreeNodes(1);
  const { world, first, third } = scene;
  const link = new ClientLink(third);
  scene.isolate(third);
  begin(link, ['BLPOP', 'jobs', '1']);
  world.runFor(10_000);
  link.close();
  scene.ask(first, 'RPUSH jobs job');
  world.network.healAll();
  world.runFor(8000);
  expect(scene.ask(first, 'LLEN jobs')).toBe('1');
});

it('a pop in doubt at level ALL is not tried for ever while a replica is dead', () => {
  const { world, first, third } = new ThreeNodes(1);
  first.freeze();
  begin(new ClientLink(third, 'ALL'), ['BLPOP', 'jobs', '1']);
  world.runFor(20);
  first.crash();
  world.runFor(3000);
  expect(third.instance!.blocking.clients.size).toBe(0);
});
