import { setImmediate as realTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { hunt } from '../mutants/hunt.js';
import type { SimNode } from '../world/sim-node.js';
import { CALM_MS, Expiring } from './expiring.js';
import { expiryMutants } from './mutants.js';
import { KEYS, leaderDies, MOMENTS, manyExpire } from './scenes.js';
import { Waves } from './waves.js';

it.each(expiryMutants)('$name is found, in a scene that passes without it', ({ name }) => {
  expect(hunt(name, 10)).toMatchObject({ seed: expect.any(Number), without: '' });
});

it.each(['shards', 'Dynamo'] as const)('expired keys leave no rows, and one event each: %s', (layout) => {
  expect(manyExpire(1, layout)).toEqual([]);
});

it('a step that only reads a key while it is dropped does not cost its event', () => {
  const scene = new Expiring(1, 'Dynamo');
  const [first, second] = scene.world.replicasOf(KEYS[0]);
  const dueAt = scene.timeIn(CALM_MS);
  scene.subscribe(first);
  scene.sendEach(first, KEYS, `SET $ 7 PXAT ${dueAt}`);
  scene.runTo(dueAt);
  scene.world.network.delay = () => 20;
  expect(scene.creepUntil(() => second.instance!.assembly.sweeper.counters.expired > 0)).toBe(true);
  scene.send(first, `EVAL redis.call('get',KEYS[1])redis.call('set',KEYS[2],1) 2 ${KEYS[0]} {k}other`);
  scene.world.runFor(40_000);
  expect(scene.events.toSorted()).toEqual(KEYS.toSorted());
  expect(scene.violations).toEqual([]);
});

for (let seed = 1; seed <= 12; seed++)
  it(`no key comes back or is lost while replicas are absent: seed ${seed}`, {
    tags: seed === 1 ? [] : ['long'],
  }, () => {
    expect(new Waves(seed).scene.violations).toEqual([]);
  });

/** Sends inline commands. `text` gathers all that the node has sent since. */
function connect(node: SimNode, ...lines: string[]): { text: string; send(line: string): void } {
  const socket = node.instance!.server!.connect((bytes) => {
    link.text += bytes.latin1Slice();
  });
  const link = {
    text: '',
    send: (line: string) => node.clock!.defer(() => socket.emit('data', Buffer.from(`${line}\r\n`))),
  };
  link.send(lines.join('\r\n'));
  return link;
}

it('the stream of changes and a tracking client each hear of a dropped key once', async () => {
  const scene = new Expiring(1);
  const [first, second] = scene.world.replicasOf(KEYS[0]);
  scene.sendEach(first, KEYS, `SET $ value PX ${CALM_MS}`);
  const replica = connect(first, 'REPLCONF capa eof', 'PSYNC ? -1');
  const tracker = connect(second, 'HELLO 3', 'CLIENT TRACKING ON BCAST');
  for (let passed = 0; passed < 2 * CALM_MS; passed += 100) {
    scene.world.runFor(100);
    // Snapshots are written by promises, which need turns of the real event loop.
    await realTurn();
    replica.send('REPLCONF ACK 0');
  }
  expect(scene.dropped).toBe(KEYS.length);
  expect(replica.text.match(/(?<=(DEL|UNLINK)\r\n\$\d+\r\n)\S+/g)?.sort()).toEqual(KEYS.toSorted());
  expect(tracker.text.match(/\{k\}\d+/g)?.sort()).toEqual(KEYS.toSorted());
});

it('a gc-grace that is set counts from the expiry, however old the write is', () => {
  const gcGraceMs = 8000;
  const scene = new Expiring(1, 'unsharded', { gcGraceMs });
  scene.sendEach(scene.world.nodes[0], KEYS, `SET $ value PX ${CALM_MS}`);
  scene.world.runFor(CALM_MS + gcGraceMs);
  expect(scene.rows(KEYS)).toBe(3 * KEYS.length);
  scene.world.runFor(gcGraceMs);
  expect([scene.rows(KEYS), scene.reaped]).toEqual([0, KEYS.length]);
});

it.each(MOMENTS)('no key expires twice or comes back if the leader dies when it %s', (moment) => {
  expect(leaderDies(1, moment)).toEqual([]);
});

it('a follower whose writes are paused keeps its expired keys', () => {
  const scene = new Expiring(1);
  const [first, , third] = scene.world.replicasOf(KEYS[0]);
  scene.sendEach(first, KEYS, `SET $ value PX ${CALM_MS}`);
  scene.send(third, `CLIENT PAUSE ${2 * CALM_MS} WRITE`);
  scene.world.runFor(CALM_MS + 4000);
  expect(third.instance!.assembly.sweeper.counters.expired).toBe(0);
});

it('nodes without clients rest while they drop expired keys', () => {
  const scene = new Expiring(1, 'unsharded', { rests: true });
  const dueAt = KEYS.map((_, i) => scene.timeIn(2 * CALM_MS + 400 * i));
  scene.send(scene.world.nodes[0], ...KEYS.map((key, i) => `SET ${key} value PXAT ${dueAt[i]}`));
  scene.runTo(dueAt.at(-1)! + 1200);
  expect([scene.dropped, scene.sum(({ node }) => Number(node.isResting))]).toEqual([KEYS.length, 3]);
});
