import { expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { ClientLink, type Reply } from './client-link.js';

it.each(['first', 'second', 'third'] as const)(
  'a broadcast at the %s node names the keys of a step once',
  (name) => {
    const scene = new ThreeNodes(1);
    const heard: Reply[] = [];
    const [listener, tracker] = [new ClientLink(scene[name]), new ClientLink(scene[name])];
    listener.onMessage = (message) => heard.push((message as Reply[])[2]);
    listener.send(
      [
        ['CLIENT', 'ID'],
        ['SUBSCRIBE', '__redis__:invalidate'],
      ],
      ([id]) => tracker.send([['CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', `${id}`]], () => {}),
    );
    scene.world.runFor(NOTICED_MS);
    for (const [i, node] of scene.world.nodes.entries()) {
      scene.ask(node, `MSET a ${i} b ${i} c ${i}`);
      scene.world.runFor(100);
      expect(heard.splice(0)).toEqual([['a', 'b', 'c']]);
    }
    scene.world.runFor(NOTICED_MS);
    expect(heard).toEqual([]);
  },
);
