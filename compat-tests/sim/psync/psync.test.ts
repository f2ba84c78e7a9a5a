import { Readable } from 'node:stream';
import { setImmediate as realTurn } from 'node:timers/promises';
import RedisParser from 'redis-parser';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ReadBarrier } from '../../../cluster/consensus/leader-reads/read-barrier.js';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { GroupEncoder } from '../../../server/execution/psync/change-group.js';
import { ChangeStream } from '../../../server/execution/psync/change-stream.js';
import { Recorder } from '../../../server/execution/psync/recorder.js';
import { readRdb } from '../../../server/services/rdb/file/read-rdb.js';
import type { SimSocket } from '../commands/sim-socket.js';
import { replace } from '../mutants/mutant.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

const PAIRS = 40;
/** Each step raises a counter, and gives two keys its value. */
const STEP = `EVAL local\tn=redis.call('incr','n')redis.call('mset','a'..n%${PAIRS},n,'b'..n%${PAIRS},n) 1 n`;
const PSYNC = ['REPLCONF capa eof', 'PSYNC ? -1'];
const SEEDS = Array.from({ length: Number(process.env['PSYNC_SEEDS'] ?? 3) }, (_, i) => i + 1);

/** A replica of strings. After each transaction its data must be that of exactly `n` steps. */
class Replica {
  readonly data = new Map<string, string>();
  readonly wrongs: string[] = [];
  /** The steps at the end of each Unix second that a continuous backup would restore. */
  readonly stepsBySecond = new Map<number, number>();
  private second = Infinity;
  copies = 0;
  resumes = 0;
  private id = '?';
  private offset = -2;
  private link:
    | { node: SimNode; instance: unknown; socket?: SimSocket; text: string; isGranted?: true }
    | undefined;

  constructor(private readonly nodeOf: () => SimNode) {}

  get steps(): number {
    return Number(this.data.get('n') ?? 0);
  }

  cut(): void {
    this.onSocket((socket) => socket.destroy());
    this.link = undefined;
  }

  async goOn(): Promise<void> {
    const { link } = this;
    if (link === undefined || link.instance !== link.node.instance) return this.connect();
    if (link.text.startsWith('+OK\r\n-')) return this.cut();
    const grant = link.isGranted
      ? null
      : /^\+OK\r\n\+(?:CONTINUE \w+\r\n|FULLRESYNC (\w+) (\d+)\r\n\$EOF:(\w+)\r\n(.*)\3)/s.exec(link.text);
    if (grant !== null) {
      Object.assign(link, { isGranted: true, text: link.text.slice(grant[0].length) });
      if (grant[1] === undefined) this.resumes++;
      else await this.load(grant);
    }
    if (!link.isGranted) return;
    this.apply(link.text);
    link.text = '';
    this.onSocket((socket) => socket.emit('data', Buffer.from(`REPLCONF ACK ${this.offset}\r\n`)));
  }

  private connect(): void {
    const node = this.nodeOf();
    this.link = node.instance && { node, instance: node.instance, text: '' };
    this.onSocket((socket) =>
      socket.emit('data', Buffer.from(`REPLCONF capa eof\r\nPSYNC ${this.id} ${this.offset + 1}\r\n`)),
    );
  }

  private onSocket(use: (socket: SimSocket) => void): void {
    const { link } = this;
    if (link === undefined || link.instance !== link.node.instance) return;
    link.node.clock!.defer(() => {
      link.socket ??= link.node
        .instance!.server!.connect((bytes) => {
          link.text += bytes.latin1Slice();
        })
        .on('close', () => Object.assign(link, { instance: null }));
      use(link.socket);
    });
  }

  private async load([, id, offset, , file]: string[]): Promise<void> {
    const { steps } = this;
    [this.id, this.offset] = [id, Number(offset)];
    this.copies++;
    this.data.clear();
    for await (const items of readRdb(Readable.from([Buffer.from(file, 'latin1')])))
      for (const item of items)
        if (item.kind === 'key') this.data.set(item.key, (item.value as { payload: string }).payload);
    this.judge(steps);
  }

  private apply(text: string): void {
    let [isInMulti, before] = [false, this.steps];
    const run = ([name, key, value]: string[]): void => {
      if (name === 'SET') this.data.set(key, value);
      else if (name === 'MULTI' || name === 'EXEC') isInMulti = name === 'MULTI';
      else if (name === 'PING' && key !== undefined) this.stamp(Math.floor(Number(key) / 1000), isInMulti);
      else expect(['PING', 'SELECT']).toContain(name);
      if (isInMulti) return;
      this.judge(before);
      before = this.steps;
    };
    new RedisParser({ returnReply: run, returnError: ({ message }) => expect.unreachable(message) }).execute(
      Buffer.from(text, 'latin1'),
    );
    this.offset += text.length;
  }

  private stamp(second: number, isInMulti: boolean): void {
    if (!isInMulti)
      for (let ended = this.second; ended < second; ended++) this.stepsBySecond.set(ended, this.steps);
    this.second = second;
  }

  private judge(before: number): void {
    const { steps, data } = this;
    if (steps < before) this.wrongs.push(`went back from step ${before} to ${steps}`);
    for (let n = steps; n > steps - PAIRS; n--)
      for (const key of ['a', 'b'].map((letter) => letter + ((n + PAIRS) % PAIRS)))
        if (Number(data.get(key) ?? 0) !== Math.max(0, n))
          this.wrongs.push(`${key} is ${data.get(key)} at step ${steps}`);
  }
}

class Scene extends ThreeNodes {
  followed = (): SimNode => this.first;
  readonly replica = new Replica(() => this.followed());
  /** The steps that were sent up to the end of each Unix second. */
  readonly sentBySecond = new Map<number, number>();
  sent = 0;

  /** Snapshots are written by promises, which need turns of the real event loop. */
  async run(ms: number, writer?: () => SimNode): Promise<void> {
    for (let passed = 0; passed < ms; passed += 25) {
      await this.replica.goOn();
      if (writer !== undefined) this.send(writer(), STEP, STEP);
      if (writer !== undefined) this.sent += 2;
      if (this.first.running) this.sentBySecond.set(Math.floor(this.first.clock!.now() / 1000), this.sent);
      this.world.runFor(25);
      await realTurn();
    }
  }

  async expectEqual(node = this.first): Promise<void> {
    await this.run(3 * NOTICED_MS);
    expect(this.replica.wrongs).toEqual([]);
    expect(`${this.replica.steps}`).toBe(this.ask(node, 'GET n'));
  }
}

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
  expect([replica.copies, replica.resumes]).toEqual([1, 1]);
});

/** The leader misses another leader's writes, and gets them by repair when it leads again. */
async function deposedForAMoment(): Promise<Scene> {
  const scene = new Scene(1, { maxHintsBytes: 0 });
  const { first, second } = scene;
  await scene.run(500, () => first);
  // A second ends in the middle of the other leader's writes.
  await scene.run(1750 - (first.clock!.now() % 1000));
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
  for (const [second, steps] of stepsBySecond)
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
    'the groups between two terms are not joined',
    () => replace(ChangeStream.prototype, 'join', () => () => {}),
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
});

it('sharding ends the stream, and a sharded or older cluster refuses PSYNC by name', async () => {
  const scene = new Scene(1);
  await scene.run(500);
  expect(scene.replica.copies).toBe(1);
  scene.ask(scene.second, 'KV.SHARD');
  await scene.run(NOTICED_MS);
  expect(scene.first.instance!.store.tap).toBeNull();
  expect(scene.ask(scene.second, ...PSYNC)).toContain('a sharded cluster refuses PSYNC');
  const older = new Scene(1, {}, ClusterLevel.Replicas - 1);
  expect(older.ask(older.first, ...PSYNC)).toContain('upgrade all nodes');
});

it('a followed cluster does not shard itself for a fourth node', async () => {
  const scene = new Scene(1);
  const { world, third } = scene;
  scene.putFirst(third);
  await scene.run(NOTICED_MS);
  const fourth = world.addNode({ seeds: [third.address] });
  fourth.start();
  await scene.run(NOTICED_MS);
  expect(scene.ask(fourth, 'GET begun')).toMatch(/^CLUSTERDOWN .* follows the cluster/);
  scene.ask(third, 'KV.SHARD');
  expect(world.runUntil(() => fourth.instance!.node.ready, 60_000)).toBe(true);
});

it('a change that cannot be encoded costs a new copy, and nothing else', async () => {
  const scene = new Scene(1);
  await scene.run(500);
  const spy = vi.spyOn(GroupEncoder.prototype, 'command').mockImplementationOnce(() => {
    throw new RangeError('Invalid string length');
  });
  onTestFinished(() => spy.mockRestore());
  await scene.run(500, () => scene.second);
  await scene.expectEqual();
  expect([scene.replica.copies, scene.replica.steps]).toEqual([2, 40]);
});

it.each([
  [2000, 1],
  [9000, 2],
])('a leader that answers late for %i ms makes %i copies', async (ms, copies) => {
  const scene = new Scene(1);
  const { world, first, second, third } = scene;
  await scene.run(500);
  for (const { address } of [second, third]) world.network.lag(first.address, address, 150);
  await scene.run(ms, () => second);
  world.network.healAll();
  await scene.expectEqual();
  expect(scene.replica.copies).toBe(copies);
});

it('PSYNC names a disk that refuses the commit of its snapshot', () => {
  const scene = new Scene(1);
  const { store } = scene.first.instance!;
  vi.spyOn(store, 'whenOver').mockImplementation((_, done) => done(new Error('IO error')));
  expect(scene.ask(scene.second, ...PSYNC)).toMatch(/^OK NOMASTERLINK the disk has refused .*IO error/);
});

it.each([
  ['the snapshot has not begun', () => replace(Recorder.prototype, 'snapshot', () => () => {})],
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
    // Only the replacement of the leader costs a new copy.
    expect(copies).toEqual(place === 'first' ? [2, 2, 2] : [1, 1, 1]);
    expect(replica.steps).toBe(scene.sent);
  },
);
