import { expect, it, onTestFinished, vi } from 'vitest';
import { ReadBarrier } from '../../../cluster/consensus/leader-reads/read-barrier.js';
import { SlowPeerDetector } from '../../../cluster/membership/peer-health.js';
import { ChangeSetCommandEncoder } from '../../../server/execution/psync/change-set.js';
import { LeaderReplicationStream } from '../../../server/execution/psync/change-stream.js';
import { BacklogMirrorReceiver } from '../../../server/execution/psync/mirror/mirroring.js';
import { ChangeSetRecorder } from '../../../server/execution/psync/recorder.js';
import { replace } from '../mutants/mutant.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { Scene, SEEDS } from './scene.test-support.js';

const PSYNC = ['REPLCONF capa eof', 'PSYNC ? -1'];

for (const seed of SEEDS)
  it(`a replica sees whole steps in order, and misses none, under faults: seed ${seed}`, {
    tags: seed === 1 ? [] : ['long'],
  }, async () => {
    const scene = new Scene(seed, { repairIntervalSeconds: 2 });
    const { nodes, network, random } = scene.world;
    const any = (): SimNode => random.pick(nodes);
    scene.followed = any;
    network.delay = () => random.between(0.2, 6);
    for (const { disk } of nodes) disk.delay = () => random.between(0.1, 15);
    for (let round = 0; round < 6; round++) {
      await scene.run(1000, any);
      const node = any();
      random.pick([
        () => node.crash(),
        () => node.freeze(),
        () => scene.isolate(node),
        () => node.instance?.node.ready && scene.putFirst(node),
        () => scene.replica.cut(),
      ])();
      await scene.run(random.pick([200, 1500, NOTICED_MS]), any);
      network.healAll();
      node.heal();
      if (!node.running) node.start();
    }
    await scene.expectEqual();
  });

it.each([
  ['FT.CREATE', 'index', 'SCHEMA', 't', 'TAG'],
  ['FUNCTION', 'LOAD', "#!lua name=lib\nredis.register_function('f', function() return 1 end)"],
])('the stream has the time of %s, and not that of the next tick', async (...command) => {
  const scene = new Scene(1);
  await scene.run(NOTICED_MS);
  const take = vi.spyOn(LeaderReplicationStream.prototype, 'take');
  onTestFinished(() => take.mockRestore());
  expect(scene.sendCommands(scene.leader, [['SELECT', '0'], command])()).toMatch(/^OK (OK|lib)$/);
  const changes = take.mock.calls.flatMap(([set]) => set.changes);
  expect(changes.flatMap((change) => ('argv' in change ? change.argv : [])).join(' ')).toMatch(
    /CREATEIFNX index |name=lib/,
  );
});

it('neither a broken link, a restarted follower nor the traffic of another node needs a new copy', async () => {
  const scene = new Scene(1, { handoverMinWrites: 1 });
  const { replica, second, third } = scene;
  await scene.run(500, () => second);
  scene.followed = () => second;
  replica.cut();
  third.crash();
  await scene.run(1000, () => second);
  third.start();
  await scene.run(3 * NOTICED_MS, () => second);
  await scene.expectEqual();
  expect(replica.copies).toBe(1);
  expect(replica.resumes).toBeGreaterThan(0);
});

/**
 * The leader misses another leader's writes, and gets them by repair when it leads again. Without mirrors,
 * the other has not taken the stream over.
 */
async function deposedForAMoment(): Promise<Scene> {
  onTestFinished(replace(BacklogMirrorReceiver.prototype, 'suits', () => () => false));
  const scene = new Scene(1, { maxHintsBytes: 0 });
  const { first, second } = scene;
  await scene.run(500, () => first);
  // A second ends in the middle of the other leader's writes.
  await scene.run(1750 - (first.clock!.now() % 1000));
  // A deaf member would count as slow, and could not take the lead back.
  onTestFinished(replace(SlowPeerDetector.prototype, 'tick', () => () => false));
  const deafness = vi.spyOn(first.instance!.assembly.registers, 'onMessage').mockReturnValue(true);
  scene.putFirst(second);
  await scene.run(500, () => second);
  await scene.run(100);
  deafness.mockRestore();
  scene.putFirst(first);
  await scene.run(500, () => first);
  return scene;
}

it('the writes of another leader in between come as one transaction', async () => {
  const scene = await deposedForAMoment();
  await scene.expectEqual();
  expect(scene.replica.copies).toBe(1);
});

it('no second ends in the stream without the writes that another leader made in it', async () => {
  const scene = await deposedForAMoment();
  await scene.expectEqual();
  const { stepsBySecond } = scene.replica;
  expect(stepsBySecond.size).toBeGreaterThan(2);
  // The last two steps of a second may be on their way.
  for (const [second, [steps]] of stepsBySecond)
    expect(steps).toBeGreaterThanOrEqual(scene.sentBySecond.get(second)! - 2);
});

it.each([
  [
    'the lead is not confirmed',
    () =>
      replace(
        ReadBarrier.prototype,
        'confirmTerm',
        () => (_: number, done: (term: number) => void) => done(1),
      ),
  ],
  [
    'the change sets between two terms are not joined',
    () => replace(LeaderReplicationStream.prototype, 'join', () => () => {}),
  ],
])('the replica sees half a step if %s', async (_, mutate) => {
  onTestFinished(mutate());
  const scene = await deposedForAMoment();
  await scene.run(NOTICED_MS);
  expect(scene.replica.wrongs).not.toEqual([]);
});

it('a node without replicas records nothing, also once the last one has gone', async () => {
  const scene = new Scene(1);
  const { store } = scene.first.instance!;
  expect([store.tap, scene.ask(scene.second, 'KV.OFFSET')]).toEqual([null, 'nil']);
  await scene.run(1000);
  scene.replica.cut();
  scene.world.runFor(100_000);
  expect(store.tap).not.toBeNull();
  scene.world.runFor(30_000);
  expect(store.tap).toBeNull();
  scene.world.runFor(30_000);
  expect(scene.second.instance!.store.tap).toBeNull();
});

it('Dynamo mode ends the stream, and refuses PSYNC by name', async () => {
  const scene = new Scene(1);
  await scene.run(500);
  expect(scene.replica.copies).toBe(1);
  scene.ask(scene.second, 'KV.SHARD DYNAMO');
  await scene.run(NOTICED_MS);
  expect(scene.first.instance!.store.tap).toBeNull();
  expect(scene.ask(scene.second, ...PSYNC)).toContain('Dynamo mode refuses PSYNC');
});

it('a change that cannot be encoded costs a new copy, and nothing else', async () => {
  const scene = new Scene(1);
  await scene.run(500);
  const spy = vi.spyOn(ChangeSetCommandEncoder.prototype, 'command').mockImplementationOnce(() => {
    throw new RangeError('Invalid string length');
  });
  onTestFinished(() => spy.mockRestore());
  await scene.run(500, () => scene.second);
  await scene.expectEqual();
  expect([scene.replica.copies, scene.replica.steps]).toEqual([2, 40]);
});

it('a leader that answers late loses the lead, which costs no copy', async () => {
  const scene = new Scene(1);
  const { world, first, second, third } = scene;
  await scene.run(500);
  for (const { address } of [second, third]) world.network.lag(first.address, address, 150);
  await scene.run(2000, () => second);
  expect(scene.leader).not.toBe(first);
  world.network.healAll();
  await scene.expectEqual();
  expect(scene.replica.copies).toBe(1);
});

it('PSYNC names a disk that refuses the commit of its snapshot', () => {
  const scene = new Scene(1);
  const { store } = scene.first.instance!;
  vi.spyOn(store, 'whenOver').mockImplementation((_, done) => done(new Error('IO error')));
  expect(scene.ask(scene.second, ...PSYNC)).toMatch(/^OK NOMASTERLINK the disk has refused .*IO error/);
});

it.each([
  ['the snapshot has not begun', () => replace(ChangeSetRecorder.prototype, 'snapshot', () => () => {})],
  ['the leader has not caught up', () => replace(ReadBarrier.prototype, 'confirmTerm', () => () => {})],
])('PSYNC says after 30 seconds that %s', (cause, stall) => {
  onTestFinished(stall());
  const scene = new Scene(1);
  const replies = scene.send(scene.second, ...PSYNC);
  scene.world.runFor(30_000);
  expect(replies()).toContain(`NOMASTERLINK ${cause}`);
});

it.each(['third', 'first'] as const)(
  'a replica misses no step while the %s node is replaced, and its successor leaves, and another joins',
  async (place) => {
    const scene = new Scene(1);
    const { world, second, replica } = scene;
    const copies: number[] = [];
    const add = (): SimNode => {
      const node = world.addNode({ seeds: [second.address] });
      node.start();
      return node;
    };
    const writeUntilMembers = async (...nodes: SimNode[]): Promise<void> => {
      const isDone = (): boolean => {
        const { phase, current } = second.instance!.node.topology.ring;
        const isMember = (node: SimNode): boolean => current.some((one) => one.busAddress === node.address);
        return phase === 'stable' && current.length === nodes.length && nodes.every(isMember);
      };
      for (let round = 0; round < 600 && !isDone(); round++) {
        await scene.run(25, () => second);
        await scene.run(75);
      }
      expect(isDone()).toBe(true);
      await scene.run(100, () => second);
      await scene.expectEqual(second);
      copies.push(replica.copies);
    };
    const staying = world.nodes.filter((node) => node !== scene[place]);
    scene.followed = () => second;
    await scene.run(500, () => second);
    const successor = add();
    await scene.run(NOTICED_MS);
    expect(scene.ask(second, `KV.REPLACE ${scene[place].address} ${successor.address}`)).toBe('OK');
    await writeUntilMembers(...staying, successor);
    expect(scene.ask(second, `KV.LEAVE ${successor.address}`)).toMatch(/^OK/);
    await writeUntilMembers(...staying);
    await writeUntilMembers(...staying, add());
    expect(copies).toEqual([1, 1, 1]);
    expect(replica.steps).toBe(scene.sent);
  },
);
