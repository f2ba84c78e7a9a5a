// A single node keeps all of a transaction or nothing, however long it is and whatever its disk does.
import { describe, expect, it } from 'vitest';
import { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, type Reply } from './client-link.js';
import { SECOND_DB } from './sim-server.js';

const KEYS = Array.from({ length: 2100 }, (_, i) => `k${i}`);
/** Longer than the pause between two attempts to write to a disk that refuses. */
const RETRIED_MS = 3000;

const multi = (...commands: Command[]): Command[] => [['MULTI'], ...commands, ['EXEC']];

class OneNode {
  readonly world = new SimWorld(1, 1, { servesCommands: true, cacheBytes: 64 << 20 });
  readonly node = this.world.nodes[0];

  constructor() {
    this.world.form();
  }

  get store() {
    return this.node.instance!.store;
  }

  /** Returns a function that gives the last reply, once there is one. */
  send(...commands: Command[]): () => Reply | undefined {
    let last: Reply | undefined;
    new ClientLink(this.node).send(commands, (replies) => {
      last = replies.at(-1);
    });
    return () => last;
  }

  ask(...commands: Command[]): Reply {
    const reply = this.send(...commands);
    expect(this.world.runUntil(() => reply() !== undefined)).toBe(true);
    return reply()!;
  }

  restart(): void {
    this.node.disk.full = false;
    this.node.start();
    this.world.runFor(1000);
  }
}

describe.each<[string, Command[], Reply]>([
  ['MSET', [['MSET', ...KEYS.flatMap((key) => [key, 'new'])]], 'new'],
  ['DEL', [['DEL', ...KEYS]], null],
  ['MULTI', multi(...KEYS.map((key) => ['SET', key, 'new'])), 'new'],
  ['MULTI with a trial', multi(...KEYS.map((key) => ['SET', key, 'new']), ['SADD', 'set', 'a']), 'new'],
  ['MULTI with a script', multi(...KEYS.map((key) => ['SET', key, 'new']), ['EVAL', 'return', '0']), 'new'],
])('a long %s', (_, request, value) => {
  function filled(): OneNode {
    const one = new OneNode();
    one.ask(['MSET', ...KEYS.flatMap((key) => [key, 'old'])]);
    return one;
  }

  const valuesOn = (one: OneNode): Reply[] => [...new Set(one.ask(['MGET', ...KEYS]) as Reply[])];

  /** Calls `run` as soon as a commit with some of the request's keys has ended. */
  function afterFirstCommit({ store }: OneNode, run: () => void): void {
    const { commitEnds } = store.listener;
    const before = store.counters.committedRecords;
    store.attach({
      commitEnds: (seq, error) => {
        commitEnds(seq, error);
        if (store.counters.committedRecords > before) run();
      },
    });
  }

  it('is whole if the disk refuses all commits after its first', () => {
    const one = filled();
    afterFirstCommit(one, () => {
      one.node.disk.full = true;
    });
    one.ask(...request);
    one.node.crash();
    one.restart();
    expect(valuesOn(one)).toEqual([value]);
  });

  it('leaves no half if the disk refuses it', () => {
    const one = filled();
    one.node.disk.full = true;
    expect(String(one.ask(...request))).toContain('MISCONF');
    one.node.disk.full = false;
    one.world.runFor(RETRIED_MS);
    expect(valuesOn(one)).toHaveLength(1);
  });
});

describe.each<[string, Command[]]>([
  ['FLUSHALL in a MULTI', multi(['FLUSHALL'], ['SET', 'new', '1'])],
  ['FLUSHDB in a script', [['EVAL', "redis.call('flushdb') redis.call('set', 'new', '1')", '0']]],
  ['FLUSHALL in a long MULTI', multi(['FLUSHALL'], ...KEYS.map(() => ['SET', 'new', '1']))],
])('%s that the disk refuses', (_, request) => {
  const [NOTHING, ALL] = [
    ['1', null],
    [null, '1'],
  ];
  const READ = ['MGET', 'old', 'new'];

  function refused(): OneNode {
    const one = new OneNode();
    one.ask(['SET', 'old', '1']);
    one.node.disk.full = true;
    expect(String(one.ask(...request))).toMatch(/MISCONF.*may have been applied/);
    return one;
  }

  it('takes effect with its other writes when the disk recovers', () => {
    const one = refused();
    expect(String(one.ask(READ))).toContain('MISCONF');
    expect(String(one.ask(['SET', 'other', '1']))).toMatch(/MISCONF.*not applied/);
    one.node.disk.full = false;
    one.world.runFor(RETRIED_MS);
    expect([one.ask(READ), one.ask(['SET', 'other', '1'])]).toEqual([ALL, 'OK']);
    one.node.crash();
    one.restart();
    expect([one.ask(READ), one.ask(['DBSIZE'])]).toEqual([ALL, 2]);
  });

  it.each(['crash', 'stop'] as const)('is whole or gone after a %s', (end) => {
    const one = refused();
    one.node[end]();
    expect(one.world.runUntil(() => !one.node.running)).toBe(true);
    one.restart();
    expect([NOTHING, ALL]).toContainEqual(one.ask(READ));
  });
});

it('a SWAPDB that the disk refuses takes effect with the other writes of its transaction', () => {
  const one = new OneNode();
  one.ask(['SET', 'old', '1']);
  one.node.disk.full = true;
  expect(String(one.ask(...multi(['SWAPDB', '0', '1'], ['SET', 'new', '1'])))).toContain('MISCONF');
  one.node.disk.full = false;
  one.world.runFor(RETRIED_MS);
  expect(one.ask(['MGET', 'old', 'new'])).toEqual([null, '1']);
});

describe('while a refused flush waits for the disk', () => {
  const FLUSH = [['SELECT', String(SECOND_DB)], ...multi(['FLUSHDB'], ['SET', 'new', '1'])];
  const WALKS = [['DBSIZE'], ['KEYS', '*'], ['SCAN', '0'], ['RANDOMKEY']];
  const MSET = ['MSET', ...KEYS.flatMap((key) => [key, 'new'])];
  const REQUESTS = [
    ...WALKS.map((walk) => [walk]),
    [MSET],
    multi(...KEYS.map((key) => ['SET', key, 'new'])),
    multi(['DBSIZE']),
  ];

  it.each([
    ['come later', RETRIED_MS],
    ['wait already', 10],
  ])('walks and long writes fail if they %s', (_, afterMs) => {
    const one = new OneNode();
    one.ask(['SET', KEYS[0], 'old']);
    one.node.disk.delay = () => 50;
    one.node.disk.full = true;
    const flush = one.send(...FLUSH);
    one.world.runFor(afterMs);
    expect(flush() === undefined).toBe(afterMs < RETRIED_MS);
    const replies = REQUESTS.map((request) => one.send(...request));
    one.world.runFor(500);
    for (const reply of [flush, ...replies]) expect(String(reply())).toContain('MISCONF');
    expect(one.ask(['MGET', ...KEYS])).toEqual(KEYS.map((_, i) => (i === 0 ? 'old' : null)));
    one.node.disk.full = false;
    one.world.runFor(RETRIED_MS);
    expect([one.ask(['DBSIZE']), one.ask(MSET), one.ask(['DBSIZE'])]).toEqual([1, 'OK', KEYS.length]);
  });
});
