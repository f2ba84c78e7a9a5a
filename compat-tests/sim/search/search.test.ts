import { expect, it, vi } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { simulate } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { COUNT, CREATE, cachedSearches, SearchScene, shardingRace } from './scenes.js';

const SCRIPT = "EVAL return(redis.call('ft.search','idx','*','nocontent')) 1 k";
const SEARCHES = [
  [COUNT, '[1]'],
  [SCRIPT, '[1 doc:1]'],
];

for (const seed of [1, 2, 3, 4])
  it(`searches under faults are exact and fresh: seed ${seed}`, { tags: seed <= 2 ? [] : ['long'] }, () => {
    const { violations, steps } = simulate(swarmPlan({ seed, nodes: 3, minutes: 0.1, search: true }));
    expect(violations).toEqual([]);
    expect(steps).toBeGreaterThan(0);
  });

it('cached searches follow expiries and flushes', () => {
  expect(cachedSearches(1)).toEqual([]);
});

it('concurrent FT.CREATEs of one name have one winner, whose schema every node uses', () => {
  const scene = new SearchScene(1);
  const { nodes, network, random } = scene.world;
  network.delay = () => random.between(0.2, 4);
  for (let round = 0; round < 10; round++) {
    const sent = nodes.map((node, i) => scene.send(node, `FT.CREATE i${round} SCHEMA field${i} TAG`));
    const replies = sent.map((reply) => reply());
    expect(replies.toSorted()).toEqual(['Index already exists', 'Index already exists', 'OK']);
    for (const node of nodes)
      expect(scene.ask(node, `FT.INFO i${round}`)).toContain(`field${replies.indexOf('OK')}`);
  }
});

it.each([1, 2, 3, 4])('no cluster ends up in Dynamo mode with an index: seed %i', (seed) => {
  expect(shardingRace(seed)).toEqual([]);
});

it('an index keeps a fourth node waiting only while a member runs a release before 0.39', () => {
  for (const [level, reply] of [
    [ClusterLevel.SearchShares - 1, /^CLUSTERDOWN .* has search indexes/],
    [ClusterLevel.SearchShares, /^\[1\]$/],
  ] as const) {
    const scene = new ThreeNodes(1, {}, level);
    const { world, first } = scene;
    scene.ask(first, 'SELECT 0', CREATE, 'HSET doc:1 color red');
    const fourth = world.addNode({ seeds: [first.address] });
    fourth.start();
    world.runFor(2 * NOTICED_MS);
    expect(scene.ask(fourth, COUNT)).toMatch(reply);
  }
});

it('a cluster can enter Dynamo mode once its last index is dropped, and then refuses a new one', () => {
  const scene = new SearchScene(1).indexed();
  expect(scene.ask(scene.second, 'FT.DROPINDEX idx', 'KV.SHARD DYNAMO')).toBe('OK OK');
  scene.world.runFor(NOTICED_MS);
  expect(scene.ask(scene.third, CREATE)).toMatch(/^ERR .* Dynamo mode, cannot have search indexes/);
  expect(scene.ask(scene.third, 'MULTI', 'SET k 1', CREATE, 'EXEC', 'GET k')).toMatch(/EXECABORT .* nil$/);
});

it.each(SEARCHES)('%s may take much longer than request-timeout, and runs once', (command, due) => {
  const scene = new SearchScene(1).indexed();
  const { jobs } = scene.first.instance!.assembly.leaderReads;
  const { run } = jobs;
  let runs = 0;
  jobs.run = (job) => scene.first.clock!.setTimer(15_000 * ++runs, () => run(job));
  const reply = scene.send(scene.second, command);
  scene.world.runFor(15_000);
  expect([reply(), runs]).toEqual([due, 1]);
});

it('a script that waits for its search holds up no reader, and no writer fails behind it', () => {
  const scene = new SearchScene(1).indexed();
  const { jobs } = scene.first.instance!.assembly.leaderReads;
  const { run } = jobs;
  jobs.run = (job) => scene.first.clock!.setTimer(15_000, () => run(job));
  const { queue } = scene.world;
  const since = queue.now;
  const searched = scene.send(scene.second, SCRIPT);
  scene.world.runFor(100);
  const written = scene.send(scene.third, 'HSET doc:2 color red');
  expect(scene.ask(scene.third, 'HGET doc:1 color')).toBe('red');
  expect(queue.now - since).toBeLessThan(1000);
  expect([searched(), written()]).toEqual(['[1 doc:1]', '1']);
});

it.each(SEARCHES)('%s goes to the next leader if its leader dies', (command, due) => {
  const scene = new SearchScene(1).indexed();
  scene.first.instance!.assembly.leaderReads.jobs.run = () => {};
  const reply = scene.send(scene.third, command);
  scene.world.runFor(100);
  scene.first.crash();
  expect(reply()).toBe(due);
});

it.each(['second', 'third'] as const)('the %s node searches without a link to the leader', (which) => {
  const scene = new SearchScene(1).indexed();
  scene.world.network.cutBoth(scene.first.address, scene[which].address);
  for (let n = 2; n < 6; n++) {
    expect(scene.ask(scene.first, `HSET doc:${n} color red`)).toBe('1');
    expect(scene.ask(scene[which], COUNT)).toBe(`[${n}]`);
  }
});

it.each(SEARCHES)('%s is answered although both followers restart before it has begun', (command, due) => {
  const scene = new SearchScene(1).indexed();
  const { world, first, second, third } = scene;
  const { barrier } = first.instance!.assembly.leaderReads.jobs;
  barrier.check = (done) => done(false);
  const reply = scene.send(first, command);
  for (const node of [second, third]) {
    world.runFor(100);
    node.crash();
    node.start();
    world.runFor(NOTICED_MS);
  }
  Reflect.deleteProperty(barrier, 'check');
  expect(reply()).toBe(due);
});

it.each(['first', 'second', 'third'] as const)(
  'a cursor outlives a handover, through the %s node',
  (which) => {
    const scene = new SearchScene(1).indexed();
    scene.ask(scene.first, 'HSET doc:2 color red', 'HSET doc:3 color red');
    const opened = scene.ask(
      scene[which],
      'FT.AGGREGATE idx * LOAD 1 @__key SORTBY 1 @__key WITHCURSOR COUNT 1',
    );
    const [id] = /\d+(?=]$)/.exec(opened)!;
    scene.putFirst(scene.second);
    expect(scene.ask(scene[which], `FT.CURSOR READ idx ${id}`)).toBe(`[[3 [__key doc:2]] ${id}]`);
    expect(scene.ask(scene[which], `FT.CURSOR DEL idx ${id}`)).toBe('OK');
    expect(scene.ask(scene[which], `FT.CURSOR READ idx ${id}`)).toBe(`Cursor not found, id: ${id}`);
  },
);

it.each([
  ['first', /^\[\[2 \[__key doc:2]] 0]$/],
  ['third', /^NOQUORUM the reply .* was lost/],
] as const)('the cursor of the third node is sought while the %s node is silent', (silent, due) => {
  const scene = new SearchScene(1).indexed();
  const { second, third } = scene;
  scene.ask(second, 'HSET doc:2 color red');
  scene.putFirst(third);
  const opened = scene.ask(second, 'FT.AGGREGATE idx * LOAD 1 @__key SORTBY 1 @__key WITHCURSOR COUNT 1');
  const [id] = /\d+(?=]$)/.exec(opened)!;
  scene.putFirst(second);
  scene.ask(second, COUNT);
  scene[silent].freeze();
  expect(scene.ask(second, `FT.CURSOR READ idx ${id}`)).toMatch(due);
});

it('a node without a majority refuses to search and to create an index', () => {
  const scene = new SearchScene(1).indexed();
  scene.isolate(scene.first);
  expect(scene.ask(scene.first, COUNT)).toMatch(/^NOQUORUM .*nothing was read$/);
  expect(scene.ask(scene.first, 'FT.CREATE other SCHEMA a TAG')).toMatch(/^NOQUORUM .*nothing was changed$/);
});

it('a node without a majority lists no indexes, but shows an export its own definitions', () => {
  const scene = new SearchScene(1).indexed();
  scene.isolate(scene.first);
  expect(scene.ask(scene.first, 'FT._LIST')).toMatch(/^NOQUORUM /);
  expect(scene.ask(scene.first, 'KV.INDEXES')).toContain('FT.CREATE idx');
});

it('a transaction may change functions after a search', () => {
  const scene = new SearchScene(1).indexed();
  expect(scene.ask(scene.first, 'MULTI', COUNT, 'FUNCTION FLUSH', 'EXEC')).toBe('OK QUEUED QUEUED [[1] OK]');
});

it('searches that wait for fills hold up neither FT.INFO nor the searches of another index', () => {
  const scene = new SearchScene(1).indexed();
  const { world, first, second } = scene;
  const names = ['a', 'b', 'c', 'd'];
  for (const name of names) scene.ask(first, CREATE.replace('idx', name), COUNT.replace('idx', name));
  const filling = [...first.instance!.assembly.store.derived.sets.values()].slice(1);
  const [{ filledParts }] = filling;
  for (const set of filling) set.filledParts = 0;
  const waiting = names.flatMap((name) => names.map(() => scene.send(second, COUNT.replace('idx', name))));
  world.runFor(500);
  expect(scene.ask(second, 'FT.INFO a')).toContain('index_name a');
  expect(scene.ask(second, COUNT, 'HSET doc:2 color red')).toBe('[1] 1');
  for (const set of filling) set.filledParts = filledParts;
  for (const reply of waiting) expect(reply()).toBe('[2]');
});

it('a flush in Dynamo mode asks no node for its indexes', () => {
  const scene = new SearchScene(1);
  expect(scene.ask(scene.second, 'KV.SHARD DYNAMO')).toBe('OK');
  scene.world.runFor(NOTICED_MS);
  const refresh = vi.spyOn(scene.third.instance!.assembly.searchIndexes, 'refresh');
  expect(scene.ask(scene.third, 'FLUSHALL')).toBe('OK');
  expect(refresh).not.toHaveBeenCalled();
});

it('a search that makes each leader answer late changes its node only once', () => {
  const scene = new SearchScene(1).indexed();
  const { world } = scene;
  let runs = 0;
  for (const node of world.nodes) {
    const { jobs } = node.instance!.assembly.leaderReads;
    const { run } = jobs;
    jobs.run = (job) => {
      runs++;
      for (const from of world.nodes)
        for (const to of world.nodes) world.network.lag(from.address, to.address, from === node ? 150 : 0);
      node.clock!.setTimer(8000, () => run(job));
    };
  }
  const reply = scene.send(scene.third, COUNT);
  world.runFor(30_000);
  expect([reply(), runs]).toEqual(['[1]', 2]);
});
