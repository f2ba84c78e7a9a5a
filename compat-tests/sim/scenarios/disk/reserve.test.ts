import { describe, expect, it, vi } from 'vitest';
import type { FullDiskState } from '../../../../cluster/membership/member-view.js';
import { DISK_FULL_ERROR } from '../../../../server/call/index.js';
import { ClientLink, type Command, type Reply } from '../../commands/client-link.js';
import type { SimSettings } from '../../world/sim-instance.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const REFUSED = expect.objectContaining({ message: DISK_FULL_ERROR });
/** Gossip of a full disk reaches every node in this time. */
const NEWS_MS = 1000;
const LOAD_MS = 200;
const [A, B] = ['{t}a', '{t}b'];

const KINDS: Record<string, [nodes: number, Partial<SimSettings>]> = {
  'one node': [1, {}],
  'three nodes': [3, { sharding: 'no' }],
  shards: [6, { sharding: 'consensus' }],
  'Dynamo mode': [5, { sharding: 'dynamo' }],
};

function formed(kind: string, seed = 1): SimWorld {
  const [nodes, settings] = KINDS[kind];
  const world = new SimWorld(seed, nodes, { servesCommands: true, cacheBytes: 64 << 20, ...settings });
  world.form();
  world.runFor(3000);
  return world;
}

function setFull(world: SimWorld, nodes: readonly SimNode[], fill: FullDiskState | null = 'full'): void {
  for (const { instance } of nodes) instance!.assembly.fullDisks.setOwn(fill ?? undefined);
  world.runFor(NEWS_MS);
}

function ask(world: SimWorld, node: SimNode, ...commands: Command[]): readonly Reply[] {
  let replies: readonly Reply[] | undefined;
  new ClientLink(node).send(commands, (all) => {
    replies = all;
  });
  expect(world.runUntil(() => replies !== undefined)).toBe(true);
  return replies!;
}

const script = (body: string): Command => ['EVAL', body, '2', A, B];

describe.each(Object.keys(KINDS))('with %s, a majority of full disks', (kind) => {
  /** Runs the check through each node, so that some forward their commands. */
  function onFullDisks(
    before: Command[],
    check: (send: (...commands: Command[]) => readonly Reply[]) => void,
    fill: FullDiskState = 'full',
  ): void {
    const world = formed(kind);
    const full = world.replicasOf(A).slice(-2);
    for (const node of world.nodes) {
      ask(world, node, ['DEL', A, B], ...before);
      setFull(world, full, fill);
      check((...commands) => ask(world, node, ...commands));
      setFull(world, full, null);
      expect(ask(world, node, ['SET', A, 'again'])).toEqual(['OK']);
    }
    expect(world.checker.violations).toEqual([]);
  }

  it('refuses new data, and lets reads, deletes and expiry pass', () => {
    onFullDisks([['MSET', A, '1', B, '2']], (send) => {
      expect(send(['SET', A, 'x'], ['INCR', B], ['MGET', A, B])).toEqual([REFUSED, REFUSED, ['1', '2']]);
      expect(send(['DEL', A], ['PEXPIREAT', B, '1'], ['EXISTS', A, B])).toEqual([1, 1, 0]);
      expect(send(['FLUSHDB'])).toEqual(['OK']);
    });
  });

  it('leaves no half of a transaction or script', () => {
    onFullDisks([['SET', A, '1']], (send) => {
      const [, , queued, outcome] = send(['MULTI'], ['DEL', A], ['SET', B, '2'], ['EXEC']);
      expect([queued, String(outcome)]).toEqual([REFUSED, expect.stringContaining('EXECABORT')]);
      const [add, remove] = ["redis.call('set', KEYS[2], '2')", "redis.call('del', KEYS[1])"];
      for (const body of [`${add} ${remove}`, `#!lua\n${remove} ${add}`])
        expect(String(send(script(body)))).toContain(DISK_FULL_ERROR);
      expect(send(['MGET', A, B])).toEqual([['1', null]]);
      expect(send(script(`${remove} ${add}`), ['MGET', A, B])).toEqual([null, [null, '2']]);
    });
  });

  it('refuses a script whole that deletes and then adds much', () => {
    onFullDisks([['SET', A, '1']], (send) => {
      const large = script("redis.call('del', KEYS[1]) redis.call('set', KEYS[2], ('x'):rep(2e6))");
      expect(String(send(large))).toContain(DISK_FULL_ERROR);
      expect(send(['MGET', A, B])).toEqual([['1', null]]);
    });
  });

  it('keeps the last of its room for deletes', () => {
    onFullDisks(
      [['RPUSH', A, 'x', 'y']],
      (send) => {
        expect(send(['RPOPLPUSH', A, B])).toEqual([REFUSED]);
        const move = script("redis.call('lpush', KEYS[2], redis.call('rpop', KEYS[1]))");
        expect(String(send(move))).toContain(DISK_FULL_ERROR);
        expect(send(['LLEN', A], ['RPOP', A], script("return redis.call('del', KEYS[1])"))).toEqual([
          2,
          'y',
          1,
        ]);
      },
      'spent',
    );
  });

  it('holds writes, but no reads, while a compaction is behind', () => {
    const world = formed(kind);
    const [client, full] = [world.nodes[0], world.replicasOf(A).slice(-2)];
    ask(world, client, ['SET', A, '1']);
    setFull(world, full, 'behind');
    const deleted: Reply[] = [];
    new ClientLink(client).send([['DEL', A]], ([reply]) => deleted.push(reply));
    world.runFor(5000);
    expect([deleted, ask(world, client, ['GET', A])]).toEqual([[], ['1']]);
    setFull(world, full);
    expect(deleted).toEqual([1]);
  });

  it('lets a worker take a job, and renew its lock', () => {
    onFullDisks(
      [
        ['RPUSH', A, 'w', 'x', 'y', 'z'],
        ['SET', '{t}lock', 'mine'],
      ],
      (send) => {
        expect(send(['LPUSH', A, 'new'], ['RPOPLPUSH', A, B])).toEqual([REFUSED, 'z']);
        expect(send(['BLMOVE', A, B, 'RIGHT', 'LEFT', '0'])).toEqual(['y']);
        expect(send(script("return redis.call('rpoplpush', KEYS[1], KEYS[2])"))).toEqual(['x']);
        const lock = (value: string): readonly Reply[] =>
          send(['EVAL', "return redis.call('set', KEYS[1], ARGV[1], 'px', 900000)", '1', '{t}lock', value]);
        expect(String(lock('ours'))).toContain(DISK_FULL_ERROR);
        expect(lock('mine')).toEqual(['OK']);
      },
    );
  });
});

it.each(['shards', 'Dynamo mode'])('with %s, slots without a needed full disk take new data', (kind) => {
  const world = formed(kind);
  const full = world.replicasOf(A).slice(0, 2);
  setFull(world, full);
  const keys = Array.from({ length: 100 }, (_, i) => `key:${i}`);
  const expected = keys.map((key) =>
    full.some((one) => world.replicasOf(key).includes(one)) ? REFUSED : 'OK',
  );
  expect(new Set(expected).size).toBe(2);
  for (const node of world.nodes)
    expect(ask(world, node, ...keys.map((key) => ['SET', key, 'v']))).toEqual(expected);
});

it('the reserve of a full disk is kept while a majority needs that disk', () => {
  const world = formed('three nodes');
  const [client, full, other] = world.nodes;
  ask(world, client, ['SET', A, '1']);
  setFull(world, [full]);
  expect(ask(world, client, ['SET', B, '2'])).toEqual(['OK']);
  other.crash();
  world.runFor(5000);
  expect(ask(world, client, ['SET', B, '3'], ['DEL', A])).toEqual([REFUSED, 1]);
});

describe.each(['three nodes', 'shards', 'Dynamo mode'])('with %s', (kind) => {
  it.each([1, 2, 3])('one disk that fills up under load costs no request (seed %i)', (seed) => {
    const world = formed(kind, seed);
    const replies: Reply[] = [];
    const load = (ms: number): void => {
      for (let i = 0; i < ms; i += 2) {
        const write = ['SET', `key:${replies.length % 50}`, String(i)];
        new ClientLink(world.random.pick(world.nodes)).send([write], ([reply]) => replies.push(reply));
        world.runFor(2);
      }
    };
    const [full] = world.nodes;
    load(50);
    full.instance!.assembly.fullDisks.setOwn('full');
    load(LOAD_MS);
    full.disk.full = true;
    load(LOAD_MS);
    world.runFor(5000);
    expect(replies).toEqual(Array(25 + LOAD_MS).fill('OK'));
    expect(world.checker.violations).toEqual([]);
  });
});

describe('a write that needs more than the free space', () => {
  const NO_ROOM = /OOM the disks have too little free space.*nothing was applied/;
  const piece = 'x'.repeat(2_500_000);
  const large: Command = ['MSET', A, piece, B, piece];

  function setFree(world: SimWorld, nodes: readonly SimNode[], megabytes: number): void {
    for (const { instance } of nodes) instance!.assembly.fullDisks.setOwnFreeBytes(megabytes * 2 ** 20);
    world.runFor(NEWS_MS);
  }

  it.each(['three nodes', 'shards'])('is refused whole with %s, unless a majority has room', (kind) => {
    const world = formed(kind);
    const replicas = world.replicasOf(A);
    for (const roomy of replicas) {
      setFree(world, replicas, 20);
      setFree(world, [roomy], 40);
      const [refusal, ...rest] = ask(world, roomy, large, ['EXISTS', A, B], ['SET', '{t}c', 'small']);
      expect([String(refusal), rest]).toEqual([expect.stringMatching(NO_ROOM), [0, 'OK']]);
    }
    setFree(world, replicas.slice(1), 40);
    expect(ask(world, replicas[0], large, ['EXISTS', A, B])).toEqual(['OK', 2]);
    expect(world.checker.violations).toEqual([]);
  });

  it('leaves no half of a transaction across shards, and blocks no later command', () => {
    const world = formed('shards');
    const keys = Array.from({ length: 20 }, (_, i) => `key ${i}`);
    setFree(world, world.replicasOf(A), 20);
    const [outcome] = ask(world, world.nodes[0], [...large, ...keys.flatMap((key) => [key, '1'])]);
    expect(String(outcome)).toMatch(NO_ROOM);
    expect(ask(world, world.nodes[0], ['EXISTS', A, B, ...keys], ['SET', A, '1'])).toEqual([0, 'OK']);
    expect(world.checker.violations).toEqual([]);
  });

  it('does not refuse a part of a transaction across shards once the others may have run', () => {
    const world = formed('shards');
    const keys = Array.from({ length: 20 }, (_, i) => `key ${i}`);
    ask(world, world.nodes[0], large);
    setFree(world, world.replicasOf(A), 20);
    const copies = [A, B].map((key) => ['COPY', key, `${key} copy`]);
    const sets = keys.map((key) => ['SET', key, '1']);
    const replies = ask(world, world.nodes[0], ['MULTI'], ...copies, ...sets, ['EXEC']);
    expect(replies.at(-1)).toEqual([1, 1, ...sets.map(() => 'OK')]);
  });

  it('counts the elements that it replaces, but not its reply', () => {
    const world = formed('three nodes');
    const [node] = world.nodes;
    const fields = (letter: string): string[] =>
      Array.from({ length: 500 }, (_, i) => [`${i}`, letter.repeat(10_000)]).flat();
    ask(world, node, ['HSET', A, ...fields('a')], ['SET', B, piece + piece]);
    setFree(world, world.nodes, 20);
    for (const client of world.nodes)
      expect(String(ask(world, client, ['HSET', A, ...fields('b')]))).toMatch(NO_ROOM);
    for (const client of world.nodes) {
      const [value] = ask(world, client, ['GETDEL', B]);
      expect(String(value).length).toBe(2 * piece.length);
      expect(ask(world, client, ['SET', B, piece + piece])).toEqual(['OK']);
    }
  });

  it('is refused on one node before a flush in its transaction has taken effect', () => {
    const world = formed('one node');
    const [node] = world.nodes;
    ask(world, node, ['SET', 'kept', '1']);
    setFree(world, [node], 20);
    expect(String(ask(world, node, ['MULTI'], ['FLUSHALL'], large, ['EXEC']).at(-1))).toMatch(NO_ROOM);
    expect(ask(world, node, ['KEYS', '*'])).toEqual([['kept']]);
  });

  it.each([
    [null, 'OK'],
    ['full', REFUSED],
  ] as const)('lets a long SET wait for a compaction, after which the disk is %s', (fill, outcome) => {
    const world = formed('one node');
    const [node] = world.nodes;
    const { store, assembly } = node.instance!;
    let replies: readonly Reply[] | undefined;
    const put = store.put.bind(store);
    vi.spyOn(store, 'put').mockImplementationOnce((...first) => {
      assembly.fullDisks.setOwn('behind');
      return put(...first);
    });
    new ClientLink(node).send([['SET', A, piece.repeat(4)]], (all) => {
      replies = all;
    });
    world.runFor(NEWS_MS);
    expect(replies).toBeUndefined();
    setFull(world, [node], fill);
    expect(replies).toEqual([outcome]);
  });
});
