// A command whose computation pauses stays atomic, keeps its place in its connection, and runs once.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { COMPUTE_TIME_BEFORE_FIRST_PAUSE } from '../../../server/execution/exec/pieces/paused-work.js';
import { CommandWorkPacer } from '../../../server/values/data-types/index.js';
import type { SimNode } from '../world/sim-node.js';
import { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, errorIn, type Reply } from './client-link.js';

const USUAL_MS = COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms;
beforeEach(() => {
  COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms = 0;
});
afterEach(() => {
  COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms = USUAL_MS;
  vi.restoreAllMocks();
});

const LAYOUTS = {
  'one node': [1, 'auto'],
  'three nodes': [3, 'auto'],
  shards: [3, 'consensus'],
  'Dynamo mode': [3, 'dynamo'],
} as const;
type Layout = keyof typeof LAYOUTS;

/** A time in ms after which `RAISE` has paused, and is far from its end. */
const BEGUN_MS = 200;
const PATIENCE_MS = 120_000;

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const words = (line: string): Command => line.split(' ');
const ITEMS = range(400).map((i) => `item${i}`);
/** About twenty steps. */
const RAISE = ['CMS.INCRBY', '{t}counts', ...ITEMS.flatMap((item) => [item, '1'])];
const COUNT = ['CMS.QUERY', '{t}counts', ...ITEMS];
/** It creates its key if that is missing, and takes about as long. */
const INSERT = [...words('CF.INSERT {t}new CAPACITY 20000 ITEMS'), ...range(10_000).map(String)];
const distinct = (reply: Reply): Reply[] => [...new Set(reply as Reply[])];

class Stage {
  readonly world: SimWorld;
  readonly leader: SimNode;
  /** A follower, if there is one. */
  readonly other: SimNode;
  slices = 0;
  sliceMs = 50;

  constructor(layout: Layout) {
    const [nodes, sharding] = LAYOUTS[layout];
    this.world = new SimWorld(1, nodes, { sharding, servesCommands: true, cacheBytes: 64 << 20 });
    this.world.form();
    this.world.runFor(5000);
    const line = this.world.replicasOf('{t}');
    [this.leader, this.other] = [line[0], line.at(-1)!];
    for (const { instance } of this.world.nodes) {
      const { server } = instance!.server!.frontend;
      const { soon } = server;
      // Computing takes no simulated time by itself.
      server.soon = (slice) => {
        this.slices++;
        server.setTimer(this.sliceMs, () => soon(slice));
      };
    }
    this.ask(words('CMS.INITBYDIM {t}counts 2000 100'));
  }

  /** Sends a pipeline. The returned function waits for its replies. */
  begin(node: SimNode, ...commands: Command[]): () => readonly Reply[] {
    let replies: readonly Reply[] | undefined;
    new ClientLink(node).send(commands, (all) => {
      replies = all;
    });
    return () => {
      for (let ms = 0; replies === undefined && ms < PATIENCE_MS; ms++) this.world.runFor(1);
      return replies ?? [new Error('no answer')];
    };
  }

  ask(...commands: Command[]): Reply {
    return this.begin(this.other, ...commands)().at(-1)!;
  }
}

const CALL = 'return redis.call(unpack(ARGV))';
/** The ways to send a command, whose reply is then the last one. */
const FORMS: Readonly<Record<string, (command: Command) => Command[]>> = {
  alone: (command) => [command],
  'in a pipeline': (command) => [words('SET {t}before 1'), command],
  'in a transaction': (command) => [['MULTI'], words('INCR {t}runs'), command, ['EXEC']],
  'in a script': (command) => [['EVAL', `redis.call('INCR', KEYS[1]) ${CALL}`, '1', '{t}runs', ...command]],
};

const MANY = range(1500).map(String);
const RULES = ['avg', 'twa', 'last', 'std.p'].flatMap((aggregator) =>
  range(10).map((i) => [`{t}${aggregator}${i}`, aggregator, String(100 * (i + 1))]),
);
const SET_UP: readonly Command[] = [
  'CF.RESERVE {t}cuckoo 10000 BUCKETSIZE 8',
  // Its copies of one item need a second sub-filter, and are so few that each delete compacts it.
  'CF.RESERVE {t}grown 64 BUCKETSIZE 2 EXPANSION 1024',
  `CF.INSERT {t}grown ITEMS ${'a '.repeat(5)}b`,
  'TOPK.RESERVE {t}top 3000 50 20 1',
  'CMS.INITBYDIM {t}sum 2000 100',
  'TDIGEST.CREATE {t}digest COMPRESSION 500',
  'TS.CREATE {t}series DUPLICATE_POLICY LAST',
  ...RULES.flatMap(([key, ...how]) => [
    `TS.CREATE ${key}`,
    `TS.CREATERULE {t}series ${key} AGGREGATION ${how.join(' ')}`,
  ]),
  ...range(20).map((i) => `VADD {t}vectors VALUES 2 ${i} 7 v${i} SETATTR {"n":${i}}`),
].map(words);
const LONG_WRITES: readonly Command[] = [
  RAISE,
  words('CMS.MERGE {t}sum 2 {t}counts {t}counts'),
  ['BF.MADD', '{t}bloom', ...MANY],
  ['CF.INSERT', '{t}cuckoo', 'ITEMS', ...MANY],
  words('CF.DEL {t}grown b'),
  words('CF.COMPACT {t}grown'),
  ['TOPK.ADD', '{t}top', ...MANY],
  ['TDIGEST.ADD', '{t}digest', ...MANY, ...MANY],
  words('TDIGEST.MERGE {t}merged 2 {t}digest {t}digest'),
  ['TS.MADD', ...range(2000).flatMap((i) => ['{t}series', String(2 * i), String(i % 17)])],
  words('TS.ADD {t}series 1001 0.1'),
  words('TS.DEL {t}series 500 600'),
  ['ARINSERT', '{t}array', ...MANY, ...MANY, ...MANY, ...MANY],
  words('ARRING {t}array 5000 new'),
  words('ARDELRANGE {t}array 100 2400'),
];
const LONG_READS: readonly Command[] = [
  COUNT,
  ['BF.MEXISTS', '{t}bloom', ...MANY],
  ['CF.MEXISTS', '{t}cuckoo', ...MANY],
  ['TOPK.COUNT', '{t}top', ...MANY],
  ['TOPK.QUERY', '{t}top', ...MANY, ...MANY],
  [...words('VSIM {t}vectors ELE v3 FILTER'), `${'.n<9 and '.repeat(8000)}1`],
  words('AROP {t}array 0 9999 SUM'),
  words('ARGREP {t}array - + RE ^1.*7$ WITHVALUES'),
];
const LOOKS: readonly Command[] = [
  'GET {t}runs',
  'CMS.QUERY {t}sum item1',
  'CF.DEBUG {t}grown',
  'TOPK.LIST {t}top WITHCOUNT',
  'ARSCAN {t}array 0 9999',
  'TDIGEST.QUANTILE {t}merged 0.1 0.5',
  ...RULES.map(([key]) => `TS.RANGE ${key} - + LATEST`),
].map(words);

describe.each(Object.keys(LAYOUTS) as Layout[])('a command that pauses, with %s', (layout) => {
  it.each(Object.keys(FORMS))('has the same effect and reply %s', (form) => {
    const [without, withPauses] = [USUAL_MS, 0].map((ms) => {
      COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms = ms;
      const stage = new Stage(layout);
      stage.sliceMs = 1;
      stage.ask(...SET_UP);
      const unpaused: string[] = [];
      const replies = [...LONG_WRITES, ...LONG_READS].map((command) => {
        const { slices } = stage;
        const reply = stage.ask(...FORMS[form](command));
        if (stage.slices === slices && LONG_WRITES.includes(command)) unpaused.push(command[0]);
        return reply;
      });
      return { replies: [...replies, ...stage.begin(stage.other, ...LOOKS)()], unpaused };
    });
    expect(errorIn(without.replies)).toBeUndefined();
    expect(withPauses.replies).toEqual(without.replies);
    // In Dynamo mode a lone write of a Bloom filter has no register, which could hold its key.
    const isPlain = layout === 'Dynamo mode' && ['alone', 'in a pipeline'].includes(form);
    expect(withPauses.unpaused).toEqual(isPlain ? ['BF.MADD'] : []);
  });

  it('lets other keys be written, and shows readers all of it or nothing', () => {
    const stage = new Stage(layout);
    const { world, leader, other } = stage;
    const raised = stage.begin(other, RAISE);
    world.runFor(BEGUN_MS);
    const begun = world.queue.now;
    expect(stage.ask(words('INCR {t}else'))).toBe(1);
    expect(world.queue.now - begun).toBeLessThan(BEGUN_MS);
    expect(stage.ask(words('CMS.QUERY {t}counts item0 item399'))).toEqual([0, 0]);
    const small = stage.begin(leader, words('CMS.INCRBY {t}counts item0 1'));
    expect(distinct(raised()[0])).toEqual([1]);
    expect(small()).toEqual([[2]]);
  });

  it('takes turns with other long commands, for longer than the request timeout', () => {
    const stage = new Stage(layout);
    stage.sliceMs = 400;
    const all = Object.values(FORMS).map((form, i) =>
      stage.begin(i % 2 === 0 ? stage.leader : stage.other, ...form(RAISE), COUNT),
    );
    for (const replies of all.map((end) => end())) {
      expect(errorIn(replies)).toBeUndefined();
      expect(distinct(replies.at(-1)!)).toHaveLength(1);
    }
    expect(distinct(stage.ask(COUNT))).toEqual([all.length]);
    expect(stage.ask(words('GET {t}runs'))).toBe('2');
  });

  it('loses its first turn only once, however many long commands it waits for', () => {
    const stage = new Stage(layout);
    stage.sliceMs = 5;
    const keys = range(8).map((i) => `{t}own${i}`);
    stage.ask(...keys.map((key) => words(`CMS.INITBYDIM ${key} 2000 100`)));
    let steps = 0;
    const { isDueAfter } = CommandWorkPacer.prototype;
    vi.spyOn(CommandWorkPacer.prototype, 'isDueAfter').mockImplementation(function (
      this: CommandWorkPacer,
      work,
    ) {
      const isDue = isDueAfter.call(this, work);
      if (isDue) steps++;
      return isDue;
    });
    // Each step takes a millisecond of the clock that ends the first turn.
    for (const { instance } of stage.world.nodes) instance!.server!.frontend.server.preciseNow = () => steps;
    COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms = 12;
    stage.ask(RAISE);
    const alone = steps;
    expect(alone).toBeGreaterThan(COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms);
    const all = keys.map((key) => stage.begin(stage.other, RAISE.with(1, key)));
    for (const ended of all) expect(distinct(ended()[0])).toEqual([1]);
    // A waiting command also takes one step whenever another one ends.
    expect(steps - alone).toBeLessThan(
      keys.length * (alone + COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms + keys.length / 2),
    );
  });

  it.each([1, 2])('is not overtaken by the next write of its connection, if it is number %i', (turn) => {
    const stage = new Stage(layout);
    if (turn === 2) stage.begin(stage.leader, INSERT);
    stage.world.runFor(BEGUN_MS / 2);
    const ended = stage.begin(stage.other, RAISE, words('SET {t}done 1'));
    stage.world.runFor(BEGUN_MS);
    expect(stage.ask(words('GET {t}done'))).toBe(null);
    expect(errorIn(ended())).toBeUndefined();
  });

  it('does not bring back a key that is flushed meanwhile', () => {
    const stage = new Stage(layout);
    const raised = stage.begin(stage.other, RAISE);
    stage.world.runFor(BEGUN_MS);
    expect(stage.ask(['FLUSHDB'])).toBe('OK');
    expect(errorIn(raised()) ?? 'none').toMatch(/^none$|key does not exist/);
    expect(stage.ask(words('EXISTS {t}counts'))).toBe(0);
  });

  it('finds a key alive to its end, and leaves its expiry', () => {
    const stage = new Stage(layout);
    stage.ask(words('CF.RESERVE {t}new 20000'), ['PEXPIRE', '{t}new', String(BEGUN_MS)]);
    expect(errorIn(stage.ask(INSERT))).toBeUndefined();
    expect(stage.ask(words('EXISTS {t}new'))).toBe(0);
  });
});

describe.each(['three nodes', 'shards'] as const)('with %s', (layout) => {
  it.each(Object.keys(FORMS))('a command takes effect once if its leader dies in a pause, %s', (form) => {
    const stage = new Stage(layout);
    const raised = stage.begin(stage.other, ...FORMS[form](RAISE));
    stage.world.runFor(BEGUN_MS);
    expect(stage.slices).toBeGreaterThan(0);
    stage.leader.crash(true);
    expect(errorIn(raised())).toBeUndefined();
    expect(distinct(stage.ask(COUNT))).toEqual([1]);
  });
});

it("a script's next command does not get the result of a paused one that is refused meanwhile", () => {
  const stage = new Stage('one node');
  const script = `redis.pcall(unpack(ARGV, 1, 3000)) return redis.call('CMS.QUERY', '{t}counts', 'a')`;
  const ended = stage.begin(stage.leader, ['EVAL', script, '0', ...INSERT]);
  stage.world.runUntil(() => stage.slices > 0);
  expect(stage.ask(words('CONFIG SET cf-max-expansions 1'))).toBe('OK');
  expect(ended()).toEqual([[0]]);
  expect(stage.ask(words('EXISTS {t}new'))).toBe(0);
});

it('a command publishes the events of its whole work once', () => {
  const [without, withPauses] = [USUAL_MS, 0].map((ms) => {
    COMPUTE_TIME_BEFORE_FIRST_PAUSE.ms = ms;
    const stage = new Stage('three nodes');
    const events: Reply[] = [];
    stage.ask(...SET_UP, words('CONFIG SET notify-keyspace-events EA'));
    const listener = new ClientLink(stage.other);
    listener.onMessage = (message) => void events.push(message);
    listener.send([words('PSUBSCRIBE __keyevent*')], () => {});
    stage.world.runFor(1000);
    for (const command of LONG_WRITES) stage.ask(command);
    stage.world.runFor(1000);
    return events;
  });
  expect(String(without)).toContain('ts.add:dest');
  expect(withPauses).toEqual(without);
});
