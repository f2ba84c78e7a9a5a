import { describe, expect, it } from 'vitest';
import { slotOf } from '../../../cluster/ring/slot.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, type Reply } from './client-link.js';
import { COMMANDS_DB } from './sim-server.js';

const KEY = 'order';
const NOTICED_MS = 8000;
const WAIT = ['WAITAOF', '1', '1', '1000'];
const NO_REPLICAS = expect.objectContaining({ message: expect.stringMatching(/^NOREPLICAS/) });
const SET = ['SET', KEY, 'paid'];

/** With the worst of luck: the disk keeps nothing that was not synced. */
function losePower(node: SimNode): void {
  const random = node.disk['random'];
  Object.assign(node.disk, { random: { below: () => 0, chance: () => false } });
  node.crash(true);
  Object.assign(node.disk, { random });
}

/** A cluster whose nodes never sync by themselves, and a client of the key's last replica or of none. */
class Scene {
  readonly world: SimWorld;
  readonly replicas: readonly SimNode[];
  private readonly link: ClientLink;

  constructor(nodes: number, settings: Partial<SimSettings> = {}, isElsewhere = false) {
    const usual = { servesCommands: true, syncMode: 'no', repairIntervalSeconds: 0 } as const;
    this.world = new SimWorld(1, nodes, { ...usual, ...settings });
    this.world.form();
    this.world.runFor(NOTICED_MS);
    this.replicas = this.world.replicasOf(KEY);
    this.link = new ClientLink(
      isElsewhere ? this.world.nodes.find((node) => !this.replicas.includes(node))! : this.replicas.at(-1)!,
    );
  }

  ask(...commands: Command[]): Reply {
    const reply = this.send(...commands);
    expect(this.world.runUntil(() => reply() !== undefined)).toBe(true);
    return reply()!;
  }

  /** The returned function gives the last reply, once it has come. */
  send(...commands: Command[]): () => Reply | undefined {
    let last: Reply | undefined;
    this.link.send(commands, (replies) => {
      last = replies.at(-1);
    });
    return () => last;
  }

  /** All machines lose power, and start again without a network: how many have the key. */
  copiesAfterBlackout(): number {
    const { nodes, network } = this.world;
    for (const node of nodes) losePower(node);
    for (const a of nodes) for (const b of nodes) if (a !== b) network.cutBoth(a.address, b.address);
    for (const node of nodes) node.start();
    this.world.runFor(NOTICED_MS);
    return nodes.filter(({ instance }) => {
      const { records, store } = instance!.assembly;
      // A synced vote is a copy too. Without a network its proposal stays pending.
      return records.counts.slot(COMMANDS_DB, slotOf(KEY)) > 0 || store.peek(COMMANDS_DB, KEY)?.unsettled;
    }).length;
  }
}

describe('WAITAOF', () => {
  it.each([1, 3, 5])(
    'makes a write outlive a loss of power, which it would not without: %i nodes',
    (nodes) => {
      const careless = new Scene(nodes);
      careless.ask(SET);
      expect(careless.copiesAfterBlackout()).toBe(0);
      const scene = new Scene(nodes);
      const replicas = nodes === 1 ? 0 : 1;
      expect(scene.ask(SET, WAIT)).toEqual([1, replicas]);
      expect(scene.copiesAfterBlackout()).toBeGreaterThan(replicas);
    },
  );

  it.each<[string, Command[]]>([
    ['KV.AT', [SET, ['KV.AT', 'ONE', ...SET]]],
    ['a transaction', [['KV.CONSISTENCY', 'WRITE', 'ONE'], ['MULTI'], SET, ['EXEC']]],
  ])('goes by the lowest level of the writes: %s', (_, writes) => {
    const scene = new Scene(3);
    const [first, second, own] = scene.replicas;
    for (const other of [first, second]) scene.world.network.cutBoth(other.address, own.address);
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(...writes, ['KV.CONSISTENCY', 'WRITE', 'ALL'], WAIT)).toEqual([1, 0]);
  });

  it('counts a member that has lost power since the write only once it has the write again', () => {
    const scene = new Scene(3);
    scene.ask(['KV.AT', 'ALL', ...SET]);
    losePower(scene.replicas[1]);
    scene.replicas[1].start();
    const [, others] = scene.ask(['WAITAOF', '1', '2', '1000']) as number[];
    expect(scene.copiesAfterBlackout()).toBeGreaterThan(others);
  });

  it('is refused without a timeout if a key has too few replicas, because any number would mean success', () => {
    const scene = new Scene(3);
    expect([scene.ask(SET, ['WAITAOF', '1', '3', '0']), scene.ask(['WAIT', '3', '0'])]).toEqual([
      NO_REPLICAS,
      NO_REPLICAS,
    ]);
  });

  it('does not count a member that does not answer, and keeps to its timeout', () => {
    const scene = new Scene(3);
    const [first, , own] = scene.replicas;
    scene.ask(SET);
    scene.world.network.cutBoth(first.address, own.address);
    const before = scene.world.queue.now;
    expect(scene.ask(['WAITAOF', '1', '1', '200'])).toEqual([1, 0]);
    expect(scene.world.queue.now - before).toBeLessThan(250);
  });

  it('remembers what all have confirmed, until the next write', () => {
    const scene = new Scene(3);
    expect(scene.ask(SET, WAIT)).toEqual([1, 1]);
    scene.replicas[1].crash();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(WAIT)).toEqual([1, 1]);
    expect(scene.ask(SET, ['WAITAOF', '1', '2', '1000'])).toEqual([1, 1]);
  });

  it('counts the majority of an unsharded cluster while a node is down', () => {
    const scene = new Scene(3, { sharding: 'auto' });
    scene.replicas[0].crash();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(SET, ['MULTI'], SET, ['EXEC'], WAIT)).toEqual([1, 1]);
    for (const node of scene.world.nodes) losePower(node);
    for (const node of scene.replicas.slice(0, 2)) node.start();
    scene.world.runFor(NOTICED_MS);
    let read: Reply | undefined;
    new ClientLink(scene.replicas[0], 'SERIAL').send([['GET', KEY]], ([reply]) => {
      read = reply;
    });
    scene.world.runFor(NOTICED_MS);
    expect(read).toBe('paid');
  });

  it('counts nothing in a transaction or a script, wherever it runs', () => {
    const scene = new Scene(3);
    const script = "redis.call('set', KEYS[1], 1) return redis.call('waitaof', 1, 0, 0)";
    expect(scene.ask(['MULTI'], SET, WAIT, ['EXEC'])).toEqual(['OK', [0, 0]]);
    expect(scene.ask(['EVAL', script, '1', KEY])).toEqual([0, 0]);
  });
});

describe.each<[string, number, Partial<SimSettings>]>([
  ['three nodes', 3, { sharding: 'auto' }],
  ['five sharded nodes', 5, { sloppy: true }],
])('a wait for more copies than the level guarantees, on %s,', (_, nodes, settings) => {
  const FOR_ALL = ['WAITAOF', '1', '2', '0'];
  const repairs = ({ world }: Scene): number =>
    world.nodes.reduce((sum, { instance }) => sum + (instance?.assembly.repair.totals().rounds ?? 0), 0);

  it('counts all replicas after every kind of write, without a repair', () => {
    const scene = new Scene(nodes, settings);
    // A simulated disk or link sometimes stalls for longer than these clients wait.
    scene.world.network.delay = () => 1;
    for (const { disk } of scene.world.nodes) disk.delay = () => 1;
    scene.ask(SET);
    scene.world.runFor(NOTICED_MS);
    const before = repairs(scene);
    const script = "EVAL return(redis.call('rpush',KEYS[1],1)) 1 jobs";
    for (const line of ['FLUSHDB', script, 'BLPOP jobs 1', 'MSET a 1 b 2', `KV.AT ONE SET ${KEY} 1`]) {
      expect(scene.ask(line.split(' '), ['WAIT', '2', '200']), line).toBe(2);
      expect(scene.ask(['WAITAOF', '1', '2', '200']), line).toEqual([1, 2]);
    }
    expect(repairs(scene)).toBe(before);
    expect(scene.copiesAfterBlackout()).toBe(3);
  });

  it('counts the live replica while one is dead, and waits for the return of the other', () => {
    const scene = new Scene(nodes, settings);
    const jobs = `{${KEY}}jobs`;
    scene.ask(['FLUSHDB']);
    scene.replicas[0].crash();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(['RPUSH', jobs, '1'], ['BLPOP', jobs, '1'], SET, ['WAITAOF', '1', '1', '200'])).toEqual([
      1, 1,
    ]);
    const before = scene.world.queue.now;
    expect(scene.ask(['WAIT', '2', '500'])).toBe(1);
    expect(scene.world.queue.now - before).toBeGreaterThan(490);
    const reply = scene.send(FOR_ALL);
    scene.world.runFor(NOTICED_MS);
    expect(reply()).toBeUndefined();
    scene.replicas[0].start();
    scene.world.runUntil(() => reply() !== undefined);
    expect(reply()).toEqual([1, 2]);
    expect(scene.copiesAfterBlackout()).toBeGreaterThanOrEqual(3);
  });

  it.each([0, NOTICED_MS])(
    'counts a replica that is cut from the coordinator for %i ms only with the write',
    (ms) => {
      const scene = new Scene(nodes, { ...settings, sloppy: false });
      const { world } = scene;
      scene.ask(['SET', 'other', '1'], FOR_ALL);
      const { topology } = scene.replicas[2].instance!.node;
      expect(topology.coordinates(slotOf(KEY))).toBe(false);
      world.network.cutBoth(scene.replicas[0].address, scene.replicas[1].address);
      world.runFor(ms);
      expect(scene.ask(SET, FOR_ALL)).toEqual([1, 2]);
      expect(scene.copiesAfterBlackout()).toBe(3);
    },
  );
});

describe('a client of a node that is no replica', () => {
  const afterLossOfPower = (...writes: Command[]): Scene => {
    const scene = new Scene(4, { sharding: 'consensus' }, true);
    scene.ask(...writes);
    for (const node of scene.replicas) losePower(node);
    for (const node of scene.replicas) node.start();
    scene.world.runFor(NOTICED_MS);
    return scene;
  };

  it('counts no replica for a write that all have lost', () => {
    const scene = afterLossOfPower(['KV.AT', 'ONE', ...SET]);
    expect(scene.ask(['GET', KEY])).toBeNull();
    expect([scene.ask(['WAIT', '2', '3000']), scene.ask(['WAIT', '2', '0'])]).toEqual([0, NO_REPLICAS]);
    expect(scene.ask(SET, ['WAIT', '2', '3000'])).toBe(2);
  });

  it('counts the parts of a write across slots as synced', () => {
    const scene = afterLossOfPower(['MSET', KEY, '1', 'j', '2'], ['MULTI'], SET, ['INCR', 'j'], ['EXEC']);
    expect(scene.ask(['WAITAOF', '1', '1', '1000'])).toEqual([1, 1]);
  });
});

it('a write whose only copy may be on a dead node spoils one wait, and not the later ones', () => {
  const scene = new Scene(3, { sharding: 'auto' });
  scene.ask(['KV.AT', 'ONE', ...SET]);
  scene.replicas[1].crash();
  scene.world.runFor(NOTICED_MS);
  expect([scene.ask(SET, ['WAIT', '1', '1000']), scene.ask(SET, ['WAIT', '1', '1000'])]).toEqual([0, 1]);
  expect(scene.ask(SET, ['WAITAOF', '1', '1', '0'])).toEqual([1, 1]);
});

it('WAIT counts all replicas of a shard while two other nodes are dead', () => {
  const scene = new Scene(5, { sharding: 'consensus' });
  scene.ask(SET);
  for (const node of scene.world.nodes) if (!scene.replicas.includes(node)) node.crash();
  scene.world.runFor(NOTICED_MS);
  expect(scene.ask(['WAIT', '2', '5000'])).toBe(2);
});

it('WAIT blocks on one node until its timeout or CLIENT UNBLOCK', () => {
  const scene = new Scene(1);
  const id = String(scene.ask(['CLIENT', 'ID']));
  const reply = scene.send(SET, ['WAIT', '1', '100000']);
  scene.world.runFor(NOTICED_MS);
  expect(reply()).toBeUndefined();
  new ClientLink(scene.replicas[0]).send([['CLIENT', 'UNBLOCK', id]], () => {});
  scene.world.runFor(100);
  expect([reply(), scene.ask(['WAIT', '1', '50']), scene.ask(['WAIT', '1', '0'])]).toEqual([
    0,
    0,
    NO_REPLICAS,
  ]);
});

it.each(['ONE', 'QUORUM', 'ALL'].map((level, others) => ({ level, others })))(
  "WAIT counts by its client's level $level, also in a script that runs on another node",
  ({ level, others }) => {
    const scene = new Scene(3);
    const script = "redis.call('set', KEYS[1], 1) return redis.call('wait', 9, 0)";
    expect(scene.ask(['KV.CONSISTENCY', 'WRITE', level], SET, ['WAIT', '0', '0'])).toBe(others);
    expect(scene.ask(['EVAL', script, '1', KEY])).toBe(others);
    expect(scene.ask(['MULTI'], SET, ['WAIT', '9', '0'], ['EXEC'])).toEqual(['OK', others]);
  },
);

it('min-replicas-to-write refuses the keys that have too few live replicas, at any level', () => {
  const scene = new Scene(5, { sloppy: true });
  const [first] = scene.replicas;
  const keys = Array.from({ length: 50 }, (_, i) => `k${i}`);
  const other = keys.find((key) => !scene.world.replicasOf(key).includes(first))!;
  expect(scene.ask(['CONFIG', 'SET', 'min-replicas-to-write', '2'], SET)).toBe('OK');
  scene.ask(['MULTI'], SET);
  first.crash();
  scene.world.runFor(NOTICED_MS);
  expect(String(scene.ask(['EXEC']))).toMatch(/EXECABORT .*NOREPLICAS/);
  for (const write of [
    SET,
    ['KV.AT', 'ONE', ...SET],
    ['DEL', other, KEY],
    ['EVAL', "return redis.call('del', KEYS[1])", '1', KEY],
  ])
    expect(String(scene.ask(write))).toContain('NOREPLICAS');
  expect([scene.ask(['GET', KEY]), scene.ask(['SET', other, '1'])]).toEqual(['paid', 'OK']);
  first.start();
  scene.world.runFor(NOTICED_MS);
  expect(scene.ask(SET)).toBe('OK');
});
