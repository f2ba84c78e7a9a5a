// A command on a rule's source also writes the destination, which it does not name.
import { describe, expect, it, onTestFinished } from 'vitest';
import { setSlotPrefixes } from '../../../cluster/ring/slot.js';
import type { Command } from '../commands/client-link.js';
import { LONG_SCRIPT, SCRIPT } from '../commands/long-scripts.js';
import { grow } from '../growth/cut-scenes.js';
import { backUp, restoringCommands } from './backups.js';
import { LAYOUTS, SeriesScene } from './scene.test-support.js';

/** So many commands or keys make a request long. */
const MANY = 1500;

/** Where keys of several slots may be linked, the ends of the rule lie in two. */
describe.each(LAYOUTS)('on $name', (layout) => {
  const [raw, sums, other] = ['raw', 'sums', 'other'].map((key) => (layout.hasSlots ? `{t}${key}` : key));
  const all = (key = sums): string => `TS.RANGE ${key} - +`;

  function withRule(): SeriesScene {
    const scene = new SeriesScene(layout);
    const rule = `TS.CREATERULE ${raw} ${sums} AGGREGATION sum 10`;
    expect(scene.ask(`TS.CREATE ${raw}`, `TS.CREATE ${sums}`, rule, `TS.ADD ${raw} 1 5`)).toBe('OK OK OK 1');
    return scene;
  }

  it('no node lets a user write through a rule to a destination that the user may not change', () => {
    const scene = withRule();
    scene.ask(
      `ACL SETUSER half on >secret ~${raw} %R~${sums} +@all`,
      `ACL SETUSER both on >secret ~${raw} ~${sums} +@all`,
    );
    const add = `TS.ADD ${raw} 11 6`;
    for (const node of scene.world.nodes)
      for (const lines of [
        [add],
        [`TS.MADD ${raw} 11 6`],
        [`TS.INCRBY ${raw} 1 TIMESTAMP 11`],
        [`TS.DEL ${raw} 0 5`],
        ['MULTI', add, 'EXEC'],
        [['EVAL', SCRIPT, '1', raw, add]],
      ])
        expect(scene.askAt(node, 'AUTH half secret', ...lines)).toContain(
          'NOPERM TSDB: the series has a compaction',
        );
    expect(scene.ask(all(raw), all())).toBe('[[1 5]] []');
    for (const [i, node] of scene.world.nodes.entries())
      expect(scene.askAt(node, 'AUTH both secret', `TS.ADD ${raw} ${11 + i} 6`)).toBe(`OK ${11 + i}`);
    expect(scene.ask(all(), `DEL ${sums}`)).toBe('[[0 5]] 1');
    expect(scene.ask('AUTH half secret', `TS.ADD ${raw} 21 6`)).toBe('OK 21');
  });

  it('each way of writing reaches a destination that is not cached, in the order of its pipeline', () => {
    const scene = withRule();
    const last = `TS.GET ${sums}`;
    // Only the source is loaded, or only the destination, so that one command would be ready first.
    for (const [loaded, lines, replies] of [
      [raw, [last, `TS.ADD ${raw} 11 6`, last], '[] 11 [0 5]'],
      [sums, [last, `TS.INCRBY ${raw} 1 TIMESTAMP 21`, last], '[0 5] 21 [10 6]'],
      [raw, [`TS.MADD ${raw} 22 1 ${raw} 31 9`, last], '[22 31] [20 8]'],
      [raw, [`TS.DEL ${raw} 21 21`, last], '1 [20 1]'],
      [raw, ['MULTI', `TS.ADD ${raw} 41 1`, 'PING', 'EXEC', last], 'OK QUEUED QUEUED [41 PONG] [30 9]'],
      [raw, [['EVAL', SCRIPT, '1', raw, `TS.ADD ${raw} 51 2`], last], '[51] [40 1]'],
      [sums, [`${last} LATEST`, `TS.ADD ${raw} 52 2`, `${last} LATEST`], '[50 2] 52 [50 4]'],
      [sums, [`KV.AT ONE ${last} LATEST`, `KV.AT SERIAL ${last} LATEST`], '[50 4] [50 4]'],
      [raw, [`RENAME ${raw} ${other}`, `TS.ADD ${other} 61 1`, last], 'OK 61 [50 4]'],
      [other, [`KV.AT ONE RENAME ${other} ${raw}`, `TS.ADD ${raw} 71 1`, last], 'OK 71 [60 1]'],
    ] as const) {
      scene.restart();
      scene.ask(`EXISTS ${loaded}`);
      expect(scene.ask(...lines)).toBe(replies);
    }
    scene.expectSound();
  });

  it('a transaction or a TS.MADD of very many samples reaches a destination that is not cached', () => {
    const scene = withRule();
    const triples = (first: number): string[] =>
      Array.from({ length: MANY }, (_, i) => `${raw} ${first + i} 1`);
    const total = `${all()} LATEST AGGREGATION sum 1000000`;
    for (const [lines, sum] of [
      [['MULTI', ...triples(2).map((triple) => `TS.ADD ${triple}`), 'EXEC'], 5 + MANY],
      [[`TS.MADD ${triples(2 + MANY).join(' ')}`], 5 + 2 * MANY],
    ] as const) {
      scene.restart();
      expect(scene.ask(...lines)).not.toMatch(/ERR|NOQUORUM|CROSSSLOT|no answer/);
      expect(scene.ask(total)).toBe(`[[0 ${sum}]]`);
    }
  });

  it('LATEST shows the open bucket through every node', () => {
    const scene = withRule();
    scene.ask(`TS.ADD ${raw} 11 6`);
    for (const node of scene.world.nodes)
      expect(scene.askAt(node, `${all()} LATEST`), node.address).toBe('[[0 5] [10 6]]');
  });

  it('a rule follows RENAME of either end, and ends with DEL, SET or an expiry of either', () => {
    const scene = withRule();
    expect(scene.ask(`RENAME ${sums} ${other}`, `TS.ADD ${raw} 11 1`, all(other))).toBe('OK 11 [[0 5]]');
    expect(scene.ask(`COPY ${raw} ${sums}`, `TS.ADD ${sums} 21 1`, all(other))).toBe('1 21 [[0 5]]');
    for (const [key, survivor] of [
      [raw, sums],
      [sums, raw],
    ])
      for (const ending of [`DEL ${key}`, `SET ${key} text`, `PEXPIRE ${key} 1`]) {
        const rule = `TS.CREATERULE ${raw} ${sums} AGGREGATION sum 10`;
        scene.ask(
          `DEL ${raw} ${sums}`,
          `TS.CREATE ${raw}`,
          `TS.CREATE ${sums}`,
          rule,
          `TS.ADD ${raw} 1 5`,
          ending,
        );
        scene.world.runFor(10);
        expect(scene.ask(`TS.INFO ${survivor}`), ending).toContain('sourceKey nil rules []');
        scene.ask(`DEL ${key}`, `TS.CREATE ${key}`, `TS.ADD ${raw} 2 1`, `TS.ADD ${raw} 11 1`);
        expect(scene.ask(all()), ending).toBe('[]');
      }
  });

  it('WATCH of a destination notices a bucket that closes, and no other sample', () => {
    const scene = withRule();
    const watcher = scene.connect();
    for (const [time, outcome] of [
      [2, '[PONG]'],
      [11, 'nil'],
    ]) {
      watcher.ask(`WATCH ${sums}`);
      scene.ask(`TS.ADD ${raw} ${time} 1`);
      expect(watcher.ask('MULTI', 'PING', 'EXEC')).toBe(`OK QUEUED ${outcome}`);
    }
  });

  it('a sample waits for a long script that holds its destination', () => {
    const scene = withRule();
    const reads = Array<string>(12).fill(`TS.GET ${sums}`);
    const script = scene.connect().start(['EVAL', LONG_SCRIPT, '1', sums, `TS.ADD ${sums} 0 99`, ...reads]);
    scene.world.runFor(40);
    expect(script.isAnswered()).toBe(false);
    expect(scene.ask(`TS.ADD ${raw} 11 1`)).toBe('11');
    expect(script.replies()).toBe(`[0 ${reads.map(() => '[0 99]').join(' ')}]`);
    expect(scene.ask(all())).toBe('[[0 5]]');
  });

  it('a write of a destination is told to clients that track it, and to subscribers', () => {
    const scene = withRule();
    const listener = scene.connect(scene.world.nodes.at(-1));
    const id = listener.ask('CLIENT ID');
    scene.ask('CONFIG SET notify-keyspace-events Ed');
    listener.ask('SUBSCRIBE __redis__:invalidate');
    listener.ask('SUBSCRIBE __keyevent@1__:ts.add:dest');
    scene.connect(listener.node).ask(`CLIENT TRACKING ON REDIRECT ${id}`, `${all()} LATEST`);
    scene.world.runFor(1000);
    scene.ask(`TS.ADD ${raw} 2 1`);
    scene.world.runFor(1000);
    expect(listener.messages).toEqual([]);
    scene.ask(`TS.ADD ${raw} 11 1`);
    scene.world.runFor(1000);
    expect(listener.messages.sort()).toEqual([
      `[message __keyevent@1__:ts.add:dest ${sums}]`,
      `[message __redis__:invalidate [${sums}]]`,
    ]);
  });
});

describe('a rule across slots', () => {
  const [ONE_NODE, THREE_NODES, SHARDS, DYNAMO] = LAYOUTS;
  const RULE = ['TS.CREATE a:raw', 'TS.CREATE b:sums', 'TS.CREATERULE a:raw b:sums AGGREGATION sum 10'];

  function byPolicy(scene: SeriesScene): string[] {
    for (const node of scene.world.nodes) scene.askAt(node, 'CONFIG SET ts-compaction-policy max:1m:1h');
    return ['TS.ADD a:raw 1 1'];
  }

  /** The commands that restore a backup of the scene. */
  function restoring({ world }: SeriesScene): Promise<Command[]> {
    let file: Buffer[] | undefined;
    backUp(world, world.nodes[0], (chunks) => {
      file = chunks;
    });
    world.runUntil(() => file !== undefined);
    return restoringCommands(file!);
  }

  function imported(): Promise<Command[]> {
    const source = new SeriesScene(ONE_NODE);
    source.ask(...RULE);
    return restoring(source);
  }

  it.each([
    ['created on one node', ONE_NODE, () => RULE, 'TS.CREATERULE'],
    ['imported into one node', ONE_NODE, imported, 'RESTORE'],
    ['imported into three nodes', THREE_NODES, imported, 'RESTORE'],
    ['made by ts-compaction-policy', THREE_NODES, byPolicy, 'TS.ADD'],
  ])('%s keeps a fourth node waiting', async (_, layout, commands, name) => {
    const scene = new SeriesScene(layout);
    const { world } = scene;
    expect(scene.ask(...(await commands(scene)))).not.toMatch(/ERR/);
    grow(world, 3 - world.nodes.length);
    const fourth = world.addNode({ seeds: world.someMembers() });
    fourth.start();
    world.runFor(3000);
    expect(scene.askAt(fourth, 'GET key')).toContain(`(${name} on `);
    expect(world.rings.latest!.unsharded).toBe(true);
  });

  it.each([SHARDS, DYNAMO])('is refused on $name', async (layout) => {
    const scene = new SeriesScene(layout);
    expect(scene.ask(...RULE)).toMatch(/^OK OK CROSSSLOT/);
    for (const command of await imported()) expect(scene.ask(command)).toMatch(/^CROSSSLOT .* is linked to /);
  });

  it.each([
    ['created', () => RULE],
    ['restored', imported],
  ])('that was %s is named when an operator is refused the sharding', async (_, commands) => {
    const scene = new SeriesScene(THREE_NODES);
    scene.ask(...(await commands()));
    // The record of commands has a limit, so only the data can be trusted.
    for (const { instance } of scene.world.nodes) instance!.assembly.crossSlotUses.all = [];
    for (const node of scene.world.nodes)
      for (const line of ['KV.SHARD', 'KV.SHARD CONSENSUS', 'KV.SHARD DYNAMO', 'KV.SHARD CHECK'])
        expect(scene.askAt(node, line)).toMatch(
          /sharding would stop .* \('a:raw' to 'b:sums' in database 1\): /,
        );
    expect(scene.world.rings.latest!.unsharded).toBe(true);

    expect(scene.ask('RENAME b:sums {a:raw}sums', 'TS.ADD a:raw 1 5', 'KV.SHARD FORCE')).toBe('OK 1 OK');
    grow(scene.world, 1);
    expect(scene.ask('TS.ADD a:raw 11 1', 'TS.RANGE {a:raw}sums - +')).toBe('11 [[0 5]]');
    scene.expectSound();
  });

  it.each(['consensus', 'dynamo'])('keeps a second node from a single one with sharding %s', (sharding) => {
    const scene = new SeriesScene(ONE_NODE, { sharding: sharding as 'consensus' | 'dynamo' });
    const { world } = scene;
    const [first] = world.nodes;
    scene.ask(...RULE);
    const second = world.addNode({ seeds: world.someMembers() });
    second.start();
    world.runFor(3000);
    expect(scene.askAt(second, 'GET key')).toContain("('a:raw' to 'b:sums' in database 1)");
    scene.askAt(first, 'TS.DELETERULE a:raw b:sums');
    expect(world.runUntil(() => world.settled && second.instance!.node.ready, 60_000)).toBe(true);
  });

  it('is found among many keys and in any database, but not once its destination is gone', () => {
    const scene = new SeriesScene(THREE_NODES);
    scene.ask('SELECT 0', ...Array.from({ length: 2500 }, (_, i) => `TS.CREATE other${i}`), ...RULE);
    expect(scene.ask('KV.SHARD')).toContain("('a:raw' to 'b:sums')");
    expect(scene.ask('SELECT 0', 'DEL b:sums', 'TS.CREATE b:sums', 'KV.SHARD')).not.toContain("'a:raw'");
  });

  it('gets a prefix from the plan for shards, also if it is only in the data', () => {
    const scene = new SeriesScene(THREE_NODES);
    const { world } = scene;
    onTestFinished(() => setSlotPrefixes(''));
    const setPrefixes = (prefixes: string): void => {
      expect(scene.ask(`KV.PREFIXES SET ${prefixes}`)).toBe('OK');
      world.runFor(1000);
    };
    // While its keys share a slot, the rule is not recorded.
    setPrefixes('a:');
    scene.ask(...RULE.map((line) => line.replace('b:sums', 'a:sums')));
    setPrefixes('b:');
    const fourth = world.addNode({ seeds: world.someMembers() });
    fourth.start();
    world.runFor(3000);
    expect(scene.askAt(fourth, 'GET key')).toMatch(/dropped prefix on a:.*run ringkv shard,/);
    expect(scene.askAt(world.nodes[0], 'KV.SHARD CHECK ALL')).toMatch(
      /slot-prefixes b: a: .*obstacles \[\].*a compaction rule/,
    );
  });

  it('is an obstacle if a planned prefix would part its keys', () => {
    const scene = new SeriesScene(THREE_NODES);
    scene.ask(...RULE.map((line) => line.replace('b:sums', '{a:raw}sums')), 'SET a:x 1', 'RENAME a:x a:y');
    scene.world.runFor(1000);
    expect(scene.ask('KV.SHARD CHECK ALL')).toMatch(
      /obstacles \[sharding would stop .*'a:raw' to '\{a:raw\}sums'/,
    );
  });
});
