// A leader without a flush mark takes a voter's flushed record for a missing one, and builds on an older
// record of its own: see cluster/consensus/README.md.
import { describe, expect, it } from 'vitest';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { threeNodes } from './flush-scenes.js';

/** A key of slot 0, in whose order `ThreeNodes` names the nodes. */
const KEY = '{06S}key';
const SWAP = `SET ${KEY} taken IFEQ free`;
/** Long enough for a message to be passed on, and much shorter than a tick. */
const PASSED_ON_MS = 10;

/** How long the first node goes on with the old value before the flush. */
const STALE_MS = 900;

const markOf = ({ instance }: SimNode): number => instance!.store.flushedUpTo(COMMANDS_DB);

describe('a swap has one winner', () => {
  /** The second node has won the swap. The first does not hear the second, and still has the old value. */
  function afterMissedSwap(): ThreeNodes {
    const scene = new ThreeNodes(1, { sharding: 'dynamo', sloppy: 'default', maxHintsBytes: 0 });
    const { world, first, second } = scene;
    scene.ask(first, `KV.AT SERIAL SET ${KEY} free`);
    world.network.cutBoth(first.address, second.address);
    world.runFor(NOTICED_MS);
    expect(scene.ask(second, SWAP)).toBe('OK');
    world.runFor(STALE_MS);
    return scene;
  }

  function untilConnected({ world, first }: ThreeNodes): void {
    world.runUntil(() => first.instance!.node.topology.liveReplicas(0) === 2);
  }

  function flushAndDie(scene: ThreeNodes): void {
    scene.send(scene.second, 'FLUSHDB');
    scene.world.runFor(PASSED_ON_MS);
    expect(markOf(scene.third)).toBeGreaterThan(0);
    scene.second.crash();
  }

  it('although the voter sends the next leader no requests, because that one is stopping', () => {
    const scene = afterMissedSwap();
    scene.first.instance!.node.retire(() => {});
    scene.world.runFor(PASSED_ON_MS);
    flushAndDie(scene);
    expect(scene.ask(scene.first, SWAP)).toBe('nil');
  });

  it('although the mark for a stopping leader is lost with its connection', () => {
    const scene = afterMissedSwap();
    const { world, first, third } = scene;
    first.instance!.node.retire(() => {});
    world.network.reset(first.address, third.address);
    world.runFor(PASSED_ON_MS);
    flushAndDie(scene);
    expect(markOf(first)).toBe(0);
    untilConnected(scene);
    expect(scene.ask(first, SWAP)).toBe('nil');
  });
});

describe.each(['auto', 'consensus', 'dynamo'] as const)(
  'with sharding %s and a clock nearly max-clock-drift behind',
  (sharding) => {
    function afterFlushes(): ThreeNodes {
      const scene = new ThreeNodes(1, { sharding, sloppy: 'default' });
      scene.third.skewMs = -480;
      scene.isolate(scene.second);
      scene.world.runFor(NOTICED_MS);
      for (let i = 0; i < 50; i++) {
        expect(scene.ask(scene.first, `SET ${KEY} 1`)).toBe('OK');
        expect(scene.ask(scene.first, 'FLUSHDB')).toBe('OK');
        expect(markOf(scene.third)).toBe(markOf(scene.first));
      }
      return scene;
    }

    it('every flush is taken, and none voids a later write of a node that is cut off', () => {
      const scene = afterFlushes();
      const { world, second } = scene;
      world.runFor(1000);
      expect(scene.ask(second, 'KV.AT ONE SET late 1')).toBe('OK');
      world.network.healAll();
      world.runFor(6000);
      expect(scene.ask(second, 'KV.AT ALL GET late', `KV.AT ALL GET ${KEY}`)).toBe('1 nil');
    });
  },
);

it('a node whose own clock is behind flushes beside a busy peer', () => {
  const scene = new ThreeNodes(1, {});
  scene.third.skewMs = -480;
  scene.world.runFor(NOTICED_MS);
  scene.ask(scene.first, `SET ${KEY} 1`);
  scene.second.work(100);
  expect(scene.ask(scene.third, 'FLUSHDB')).toBe('OK');
});

it.each(['older shards', 'dynamo'] as const)(
  'with sharding %s, a node that refuses its own mark lets its peers write again at once',
  (sharding) => {
    const scene = threeNodes(1, sharding);
    const { world, first, second, third } = scene;
    scene.ask(first, `KV.AT ALL SET ${KEY} 1`);
    // Its hybrid clock still agrees with the others, and only its wall clock objects.
    third.skewMs = -700;
    expect(scene.ask(third, 'FLUSHDB')).toMatch(/max-clock-drift.*nothing was flushed$/);
    world.runFor(PASSED_ON_MS);
    for (const { instance } of [first, second]) expect(instance!.node.coordinator.pause.isOn).toBe(false);
    expect(scene.ask(first, `GET ${KEY}`)).toBe('1');
  },
);

it.each(['older shards', 'dynamo'] as const)(
  'with sharding %s, nothing is flushed if a peer would refuse the mark',
  (sharding) => {
    const scene = threeNodes(1, sharding);
    const { world, first, third } = scene;
    scene.ask(first, `KV.AT ALL SET ${KEY} 1`);
    third.skewMs = -700;
    expect(scene.ask(first, 'FLUSHDB')).toMatch(/max-clock-drift.*nothing was flushed$/);
    world.runFor(NOTICED_MS);
    expect(world.nodes.map(markOf)).toEqual([0, 0, 0]);
    expect(scene.ask(first, `GET ${KEY}`)).toBe('1');
  },
);
