import { describe, expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

const STALE = 'STALE the mark has moved (in KV.FOLLOW|MARK)';

/** Three nodes and the requests of an importer. Its keys and its bookmark are in one slot. */
class Import extends ThreeNodes {
  private run = '';

  begin(node: SimNode): void {
    this.run = this.ask(node, 'KV.FOLLOW BEGIN 10.0.0.1:6379');
    expect(this.run).toMatch(/^\d+$/);
  }

  get join(): string {
    return `KV.FOLLOW JOIN ${this.run}`;
  }

  /** Sends the batch that moves the bookmark to `number`. The function waits for the reply to its EXEC. */
  batch(node: SimNode, number: number, ...lines: string[]): () => string {
    const bookmark = `KV.FOLLOW MARK {t}mark ${number === 1 ? '' : number - 1} ${number}`;
    const replies = this.send(node, this.join, 'MULTI', bookmark, ...lines, 'EXEC');
    return () => replies().replace(/^OK OK (QUEUED )+/, '');
  }

  get swept(): number {
    return this.world.nodes.reduce((sum, node) => sum + node.instance!.assembly.sweeper.counters.expired, 0);
  }
}

describe.each(['auto', 'dynamo'] as const)('a followed import, with sharding %s', (sharding) => {
  it('keeps what has expired for a late renewal, also on a node that has missed its beginning', () => {
    const scene = new Import(1, { sharding });
    const { world, first, second, third } = scene;
    third.crash();
    world.runFor(NOTICED_MS);
    scene.begin(first);
    const writes = [
      'SET {t}count 1 PX 100',
      'SET {t}gone 1 PXAT 5',
      'HSETEX {t}hash PX 100 FIELDS 2 kept 1 gone 1',
    ];
    expect(scene.batch(second, 1, ...writes)()).toBe('[OK OK OK 1]');
    third.start();
    world.runFor(10 * NOTICED_MS);
    expect([scene.swept, scene.ask(third, 'EXISTS {t}count {t}gone {t}hash')]).toEqual([0, '0']);

    const late = ['INCR {t}count', 'PERSIST {t}count', 'HPERSIST {t}hash FIELDS 1 kept'];
    expect(scene.batch(third, 2, ...late)()).toBe('[OK 2 1 [1]]');
    expect(scene.ask(second, 'KV.FOLLOW END')).toBe('OK');
    world.runFor(NOTICED_MS);
    expect(scene.swept).toBe(3);
    for (const node of world.nodes)
      expect(scene.ask(node, 'MGET {t}count {t}gone', 'HKEYS {t}hash')).toBe('[2 nil] [kept]');
    expect(scene.violations).toEqual([]);
  });

  it('applies a batch once, whenever a node dies under it', () => {
    const outcomes = new Set<string>();
    for (const ms of ['cut off', 0.5, 2, 6] as const) {
      const scene = new Import(1, { sharding });
      const { world } = scene;
      scene.begin(scene.first);
      const [leader, other] = sharding === 'dynamo' ? world.replicasOf('{t}') : [scene.first, scene.second];
      if (ms === 'cut off') scene.isolate(leader);
      scene.batch(leader, 1, 'INCR {t}count', 'LPUSH {t}list a');
      world.runFor(ms === 'cut off' ? 6 : ms);
      leader.crash();
      world.runFor(NOTICED_MS);
      outcomes.add(scene.batch(other, 1, 'INCR {t}count', 'LPUSH {t}list a')().split(';')[0]);
      world.network.healAll();
      leader.start();
      world.runFor(NOTICED_MS);
      expect(scene.batch(leader, 2, 'INCR {t}count', 'LPUSH {t}list b')()).toBe('[OK 2 2]');
    }
    expect([...outcomes].sort()).toEqual([STALE, '[OK 1 1]']);
  });

  it('leaves nothing of a batch in which a command fails', () => {
    const scene = new Import(1, { sharding });
    scene.begin(scene.first);
    expect(scene.batch(scene.second, 1, 'INCR {t}count', 'LPUSH {t}count a')()).toMatch(
      /^WRONGTYPE.*in LPUSH/,
    );
    expect(scene.batch(scene.third, 1, 'INCR {t}count')()).toBe('[OK 1]');
  });
});

describe('a followed import', () => {
  it('admits only its newest importer, and none once it has ended', () => {
    const scene = new Import(1);
    scene.begin(scene.first);
    const { join } = scene;
    scene.begin(scene.second);
    expect(scene.ask(scene.third, join)).toBe('ERR another importer has taken over');
    scene.ask(scene.first, 'KV.FOLLOW END');
    expect(scene.ask(scene.third, scene.join)).toBe('ENDED the import has ended');
  });

  it('hides its bookmarks, and keeps them from other clients and from a flush', () => {
    const scene = new Import(1);
    const { first } = scene;
    scene.begin(first);
    expect(scene.ask(first, scene.join, 'FLUSHALL')).toBe('OK OK');
    expect(scene.batch(first, 1)()).toBe('[OK]');
    expect(scene.ask(first, 'DBSIZE', 'KEYS *', scene.join, 'FLUSHALL')).toBe('0 [] OK OK');
    scene.ask(first, 'KV.FOLLOW END');
    for (const lines of [['KV.FOLLOW MARK {t}mark 1 7'], ['MULTI', 'KV.FOLLOW MARK {t}mark 1 7', 'EXEC']])
      expect(scene.ask(first, ...lines)).toMatch(/ERR marks are for transactions after KV.FOLLOW JOIN/);
    scene.begin(first);
    expect(scene.batch(first, 2)()).toBe('[OK]');
  });

  it("refuses other clients' writes on every node until it has ended, and serves their reads", () => {
    const scene = new Import(1);
    const script = (name: string): string => `EVAL return(redis.call('${name}',KEYS[1])) 1 {t}count`;
    scene.begin(scene.first);
    expect(scene.batch(scene.second, 1, script('INCR'))()).toBe('[OK 1]');
    for (const node of scene.world.nodes) {
      for (const lines of [
        ['INCR {t}count'],
        ['FLUSHALL'],
        ['MULTI', 'DEL {t}count', 'EXEC'],
        [script('INCR')],
      ])
        expect(scene.ask(node, ...lines)).toContain('READONLY');
      expect(scene.ask(node, 'GET {t}count', script('GET'))).toBe('1 1');
    }
    scene.ask(scene.first, 'KV.FOLLOW END');
    expect(scene.ask(scene.first, 'INCR {t}count', script('INCR'))).toBe('2 3');
  });
});

describe.each(['auto', 'consensus'] as const)('a source after a switch, with sharding %s', (sharding) => {
  const WRITES = [
    ['INCR count'],
    ['MULTI', 'INCR count', 'EXEC'],
    ["EVAL return(redis.call('INCR',KEYS[1])) 1 count"],
  ];
  const RETIRE = 'KV.FOLLOW RETIRE 600000';

  it('refuses writes on every node, and serves reads, until the switch is undone', () => {
    const scene = new Import(1, { sharding });
    const { world, first, second } = scene;
    expect(scene.ask(first, 'INCR count', RETIRE)).toBe('1 OK');
    for (const node of world.nodes) {
      for (const lines of [...WRITES, ['FLUSHALL']])
        expect(scene.ask(node, ...lines)).toMatch(/READONLY.*ringkv switch has moved the writes/);
      expect(scene.ask(node, 'GET count', "EVAL return(redis.call('GET',KEYS[1])) 1 count")).toBe('1 1');
    }
    expect(scene.ask(second, 'KV.FOLLOW END')).toBe('OK');
    expect(world.nodes.map((node) => scene.ask(node, 'INCR count'))).toEqual(['2', '3', '4']);
  });

  it.each([0, 1, 2])('refuses the writes of node %i, which was cut off during the switch', (number) => {
    const scene = new Import(1, { sharding });
    const { world } = scene;
    const [absent, other] = [world.nodes[number], world.nodes[(number + 1) % 3]];
    scene.isolate(absent);
    world.runFor(NOTICED_MS);
    expect(scene.ask(other, RETIRE)).toBe('OK');
    world.network.healAll();
    const replies = WRITES.map((lines) => scene.send(absent, ...lines));
    for (const reply of replies) expect(reply()).toMatch(/READONLY|NOQUORUM/);
    world.runFor(NOTICED_MS);
    expect(scene.ask(absent, 'GET count', 'INCR count')).toMatch(/^nil READONLY/);
  });

  it('holds writes while it is paused, and refuses them when the pause ends', () => {
    const scene = new Import(1, { sharding });
    const { world, first } = scene;
    scene.ask(first, RETIRE, 'CLIENT PAUSE 5000 WRITE');
    const before = world.queue.now;
    expect(scene.ask(first, 'INCR count')).toContain('READONLY');
    expect(world.queue.now - before).toBeGreaterThan(4000);
  });

  it('takes writes again when its time is over, and those of an import', () => {
    const scene = new Import(1, { sharding });
    const { world, first, second } = scene;
    expect(scene.ask(first, 'KV.FOLLOW RETIRE 3000', 'INCR count')).toContain('OK READONLY');
    world.runFor(3000);
    expect(scene.ask(second, 'INCR count', RETIRE)).toBe('1 OK');
    scene.begin(first);
    expect(scene.batch(second, 1, 'INCR {t}count')()).toBe('[OK 1]');
  });
});

describe('a source that is paused for a switch', () => {
  it.each([
    [['INCR count']],
    [['MULTI', 'INCR count', 'EXEC']],
    [["EVAL return(redis.call('INCR','count')) 0"]],
  ])('is drained only when %j has ended, which waits for a majority', (lines) => {
    const scene = new Import(1);
    const { world, first, second } = scene;
    first.crash();
    world.network.cutBoth(second.address, scene.third.address);
    scene.send(second, ...lines);
    world.runFor(20);
    const before = world.queue.now;
    expect(scene.ask(second, 'CLIENT PAUSE 600000 WRITE', 'KV.FOLLOW DRAIN')).toBe('OK OK');
    expect(world.queue.now - before).toBeGreaterThan(500);
  });

  it('deletes no expired key until the pause ends, so that its keys can be counted', () => {
    const scene = new Import(1);
    const { world, first } = scene;
    scene.ask(first, 'SET brief 1 PX 1000');
    const keys = scene.ask(first, 'DBSIZE');
    for (const node of world.nodes) scene.ask(node, 'CLIENT PAUSE 10000 WRITE');
    world.runFor(8000);
    expect([scene.ask(first, 'EXISTS brief', 'DBSIZE'), scene.swept]).toEqual([`0 ${keys}`, 0]);
    world.runFor(8000);
    expect(scene.swept).toBeGreaterThan(0);
  });
});
