// In a cluster, as in Redis, blocked clients are served before the next command, in the order of their arrival.
import { describe, expect, it } from 'vitest';
import { ClientLink } from '../../commands/client-link.js';
import { Shards } from '../../shards/scenes.js';
import { NOTICED_MS, ThreeNodes, textOf } from '../../unsharded/three-nodes.js';
import type { SimNode } from '../../world/sim-node.js';

/** A client is blocked, or a round is over, within so many ms. */
const SOON_MS = 30;

class Scene extends ThreeNodes {
  readonly leader = this.world.lineOf('{q}')[0];
  readonly followers = this.world.nodes.filter((node) => node !== this.leader);

  block(node: SimNode, line: string): () => string {
    const replies = this.send(node, line);
    this.world.runFor(SOON_MS);
    return replies;
  }

  timed(work: () => void): number {
    const beganMs = this.world.queue.now;
    work();
    return this.world.queue.now - beganMs;
  }

  get proposals(): number {
    return this.leader.instance!.assembly.registers.counters.proposals / this.followers.length;
  }
}

describe.each(['auto', 'consensus'] as const)('with sharding %s', (sharding) => {
  const start = (): Scene => new Scene(1, { sharding });

  it('no command overtakes a blocked client, through whichever nodes they come', () => {
    const scene = start();
    for (const worker of scene.world.nodes)
      for (const other of scene.world.nodes) {
        const first = scene.block(worker, 'BLPOP {q} 0');
        expect([scene.ask(other, 'RPUSH {q} a', 'LPOP {q}'), first()]).toEqual(['1 nil', '[{q} a]']);
        const second = scene.block(worker, 'BRPOP {q} 0');
        expect(scene.ask(other, 'RPUSH {q} b', 'RPUSH {q} c', 'LRANGE {q} 0 -1', 'DEL {q}')).toBe(
          '1 1 [c] 1',
        );
        expect(second()).toBe('[{q} b]');
      }
    expect(scene.violations).toEqual([]);
  });

  it('no reader ever finds an element that a blocked client gets', () => {
    const scene = start();
    const [far] = scene.followers;
    scene.world.network.lag(far.address, scene.leader.address, 10);
    const worker = scene.block(far, 'BLPOP {q} 0');
    const push = scene.send(scene.leader, 'RPUSH {q} a');
    const reads = Array.from({ length: 120 }, (_, i) => {
      scene.world.runFor(0.3);
      return scene.send(scene.world.nodes[i % 3], 'LLEN {q}');
    });
    expect([push(), worker(), ...new Set(reads.map((read) => read()))]).toEqual(['1', '[{q} a]', '0']);
  });

  it('the client that blocked first gets the first element, however far away it is', () => {
    const scene = start();
    const [far, near] = scene.followers;
    scene.world.network.lag(far.address, scene.leader.address, 10);
    const workers = [far, near, scene.leader].map((node) => scene.block(node, 'BLPOP {q} 0'));
    expect(scene.ask(near, 'RPUSH {q} a b c d', 'LPOP {q}')).toBe('4 d');
    expect(workers.map((worker) => worker())).toEqual(['[{q} a]', '[{q} b]', '[{q} c]']);
  });

  it('an element that a BLMOVE brings goes to the client that waits for it', () => {
    const scene = start();
    const mover = scene.block(scene.leader, 'BLMOVE {q} {q}next LEFT LEFT 0');
    const worker = scene.block(scene.followers[0], 'BLPOP {q}next 0');
    expect(scene.ask(scene.leader, 'RPUSH {q} a', 'LPOP {q}', 'LPOP {q}next')).toBe('1 nil nil');
    expect([mover(), worker()]).toEqual(['a', '[{q}next a]']);
  });

  it('readers of a stream get an entry before it is deleted', () => {
    const scene = start();
    scene.ask(scene.leader, 'XGROUP CREATE {q} g $ MKSTREAM');
    const lines = ['XREAD BLOCK 0 STREAMS {q} $', 'XREADGROUP GROUP g one BLOCK 0 STREAMS {q} >'];
    const readers = lines.map((line, i) => scene.block(scene.followers[i], line));
    expect(scene.ask(scene.leader, 'XADD {q} 1-1 f v', 'XDEL {q} 1-1')).toBe('1-1 1');
    for (const reader of readers) expect(reader()).toBe('[[{q} [[1-1 [f v]]]]]');
  });

  it('a script that pushes runs once', () => {
    const scene = start();
    const worker = scene.block(scene.followers[0], 'BZPOPMIN {q} 0');
    const script = "EVAL return{redis.call('INCR',KEYS[1]),redis.call('ZADD','{q}',1,'a')} 1 {q}runs";
    expect(scene.ask(scene.followers[1], script, 'ZPOPMIN {q}', 'GET {q}runs')).toBe('[1 1] [] 1');
    expect(worker()).toBe('[{q} a 1]');
  });

  it('a pipeline of pushes serves many clients in a few rounds', () => {
    const scene = start();
    const workers = Array.from({ length: 60 }, (_, i) =>
      scene.block(scene.world.nodes[i % 3], 'BLPOP {q} 0'),
    );
    const pushes = Array.from({ length: 3000 }, (_, i) => `RPUSH {q} ${i}`);
    const before = scene.proposals;
    const ms = scene.timed(() => {
      const lengths = pushes.map((_, i) => Math.max(1, i + 1 - workers.length));
      expect(scene.ask(scene.followers[0], ...pushes)).toBe(lengths.join(' '));
    });
    expect(workers.map((worker) => worker())).toEqual(workers.map((_, i) => `[{q} ${i}]`));
    expect(scene.proposals - before).toBeLessThan(25);
    expect(ms).toBeLessThan(150);
  });

  it('workers that block on two slots again and again hold up no pipeline of pushes', () => {
    const scene = start();
    let isOver = false;
    for (let i = 0; i < 30; i++) {
      const link = new ClientLink(scene.world.nodes[i % 3]);
      const pop = () =>
        link.send([['BRPOP', '{q}', 'other', '0']], () => isOver || scene.world.queue.defer(pop));
      pop();
    }
    scene.world.runFor(SOON_MS);
    const pushes = Array.from({ length: 2000 }, (_, i) => `LPUSH {q} ${i}`);
    const ms = scene.timed(() => expect(scene.ask(scene.followers[0], ...pushes)).toMatch(/^[\d ]+$/));
    isOver = true;
    expect(ms).toBeLessThan(1000);
  });

  it('XREAD BLOCK with $ waits, also if another node has to find the last ID', () => {
    const scene = start();
    scene.ask(scene.leader, 'XADD {q} 1-1 f v', 'PEXPIRE {q} 400');
    const readers = scene.world.nodes.map((node) =>
      scene.block(node, 'XREAD BLOCK 0 STREAMS {q} {q}none $ $'),
    );
    scene.ask(scene.leader, 'XADD {q} 2-1 f v');
    expect(new Set(readers.map((reader) => reader()))).toEqual(new Set(['[[{q} [[2-1 [f v]]]]]']));
  });

  it.each(['freeze', 'crash'] as const)("a push waits briefly if its client's node should %s", (fault) => {
    const scene = start();
    const [sick, well] = scene.followers;
    scene.block(sick, 'BLPOP {q} 0');
    const worker = scene.block(well, 'BLPOP {q} 0');
    if (fault === 'freeze') sick.freeze();
    else sick.crash(true);
    const push = scene.send(well, 'RPUSH {q} a');
    scene.world.runFor(SOON_MS);
    expect(scene.timed(() => expect(scene.ask(well, 'SET {q}other 1')).toBe('OK'))).toBeLessThan(SOON_MS);
    expect(scene.timed(() => expect(push()).toBe('1'))).toBeLessThan(600);
    expect(worker()).toBe('[{q} a]');
  });

  it('a client that has left takes nothing of a later push, although its pop was waiting', () => {
    const scene = start();
    const [far, near] = scene.followers;
    const worker = scene.block(far, 'BLPOP {q} 0');
    const leaver = new ClientLink(near);
    leaver.send([['BLPOP', '{q}', '0']], () => {});
    scene.world.runFor(SOON_MS);
    scene.world.network.lag(far.address, scene.leader.address, 5 * SOON_MS);
    // The second write brings nothing, but the leader cannot know that, and calls the second client for it.
    for (const line of ['RPUSH {q} a', 'LREM {q} 0 none']) scene.block(scene.leader, line);
    leaver.close();
    scene.world.runFor(SOON_MS);
    const ms = scene.timed(() => expect(scene.ask(scene.leader, 'RPUSH {q} b')).toBe('1'));
    expect([worker(), scene.ask(scene.leader, 'LRANGE {q} 0 -1')]).toEqual(['[{q} a]', '[b]']);
    expect(ms).toBeLessThan(5 * SOON_MS);
  });

  it('a client whose node dies takes nothing, although its pop was waiting', () => {
    const scene = start();
    const [far, dying] = scene.followers;
    const [worker] = scene.followers.map((node) => scene.block(node, 'BLPOP {q} 0'));
    scene.world.network.lag(far.address, scene.leader.address, 3 * SOON_MS);
    const push = scene.block(scene.leader, 'RPUSH {q} a b');
    dying.crash();
    expect([push(), worker(), scene.ask(scene.leader, 'LRANGE {q} 0 -1')]).toEqual(['2', '[{q} a]', '[b]']);
  });

  it.each([2, 3, 4, 6])('no job is lost or doubled if the leader dies %i ms after a push', (ms) => {
    const scene = start();
    const got: string[] = [];
    for (const node of scene.followers) {
      new ClientLink(node).send([['BLPOP', '{q}', '0']], ([reply]) => got.push(textOf(reply)));
      scene.world.runFor(SOON_MS);
    }
    const push = scene.send(scene.followers[0], 'RPUSH {q} a b c');
    scene.world.runFor(ms);
    scene.leader.crash();
    scene.world.runFor(NOTICED_MS);
    expect([push(), ...got.sort()]).toEqual(['3', '[{q} a]', '[{q} b]']);
    expect(scene.ask(scene.followers[1], 'LRANGE {q} 0 -1')).toBe('[c]');
  });
});

it('XREAD BLOCK with $ waits on a node that has no replica of the stream', () => {
  const scene = new Shards(1, 4);
  scene.ask(scene.first, 'XADD {q} 1-1 f v');
  const reader = scene.send(scene.outsiderOf('{q}'), 'XREAD BLOCK 0 STREAMS {q} $');
  scene.world.runFor(SOON_MS);
  scene.ask(scene.first, 'XADD {q} 2-1 f v');
  expect(reader()).toBe('[[{q} [[2-1 [f v]]]]]');
});
