import { describe, expect, it } from 'vitest';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { KEYS, MGET, newest, QueryScene } from './scene.js';
import { rivalScripts } from './scenes.js';

const RED = 'TS.QUERYINDEX color=red';
const CALL_RED = "redis.call('ts.queryindex','color=red')";
const CALL_MGET = "return(redis.call('ts.mget','filter','kind=test'))";
const DENIED = /NOPERM TSDB: current user doesn't have read permission/;

describe.each([
  ['one node', 0],
  ['three nodes', 0],
  ['three nodes', 2],
] as const)('with %s, through node %i of the line,', (layout, place) => {
  function started() {
    const scene = new QueryScene(layout);
    const node = scene.world.lineOf('a')[place];
    const ask = (...lines: string[]): string => scene.ask(node, ...lines);
    const exec = (...lines: string[]): string => ask('MULTI', ...lines, 'EXEC').replace(/^OK( QUEUED)* /, '');
    return { scene, node, ask, exec };
  }

  it('a query in a transaction sees the writes before it, and none behind it', () => {
    const { ask, exec } = started();
    ask('TS.ADD a 1 1 LABELS color red');
    const lines = [
      RED,
      'TS.CREATE b LABELS color red',
      RED,
      'RENAME a c',
      'TS.ADD b 2 2',
      'TS.MGET FILTER color=red',
    ];
    expect(exec(...lines, 'DEL b')).toBe('[[a] OK [a b] OK 2 [[b [] [2 2]] [c [] [1 1]]] 1]');
    expect(exec(RED, 'PING', 'SELECT 2', RED)).toBe('[[c] PONG OK []]');
    expect(exec(RED, 'FLUSHDB', RED, 'TS.CREATE d LABELS color red', RED)).toBe('[[c] OK [] OK [d]]');
    expect(exec('TS.MGET FILTER color', RED)).toBe('[ERR TSDB: failed parsing labels [d]]');
  });

  it('a query in a pipeline sees the writes before it, and none behind it', () => {
    const { ask } = started();
    const lines = ['TS.CREATE a LABELS color red', RED, 'TS.CREATE b LABELS color red', RED, 'DEL a b', RED];
    expect(ask(...lines)).toBe('OK [a] OK [a b] 2 []');
  });

  it('a query in a script sees its writes', () => {
    const { ask } = started();
    const create = "redis.call('ts.create','b','labels','color','red')";
    const script = `return{${CALL_RED},${create},redis.call('del','a'),${CALL_RED}}`;
    expect(ask('TS.CREATE a LABELS color red', `EVAL ${script} 0`)).toBe('OK [[a] OK 1 [b]]');
    expect(ask(`EVAL_RO return(${CALL_RED}) 0`, `KV.AT ONE EVAL_RO return(${CALL_RED}) 0`)).toBe('[b] [b]');
  });

  it('a step reads series that are not cached, after a restart', () => {
    const { scene, node, ask, exec } = started();
    scene.add(node, 1);
    for (const line of [() => exec(MGET).slice(1, -1), () => ask(`EVAL ${CALL_MGET} 1 a`)]) {
      for (const one of scene.world.nodes) one.crash();
      scene.world.form();
      scene.world.runFor(NOTICED_MS);
      expect(line()).toBe(newest(1));
    }
  });

  it("a query obeys the user's key patterns", () => {
    const { scene, node, ask } = started();
    scene.add(node, 1, KEYS.slice(0, 11));
    const login = 'AUTH reader secret';
    ask('ACL SETUSER reader on >secret ~s1* ~a +@all');
    for (const lines of [[MGET], ['MULTI', 'SET a 1', MGET, 'EXEC'], [`EVAL ${CALL_MGET} 1 a`]]) {
      expect(ask('TS.ALTER s20 LABELS kind test', login, ...lines)).toMatch(DENIED);
      expect(ask('TS.ALTER s20 LABELS', login, ...lines)).toContain(newest(1, KEYS.slice(0, 10)));
    }
  });
});

it.each(['one node', 'three nodes'] as const)(
  'with %s scripts that look for a series take turns',
  (layout) => {
    expect(rivalScripts(1, layout)).toEqual([]);
  },
);

it('a query in a script keeps the cluster from sharding itself, and one that stands alone does not', () => {
  const scene = new QueryScene('three nodes');
  const [node] = scene.world.nodes;
  const uses = (): string[] => node.instance!.assembly.crossSlotUses.all.map(({ command }) => command);
  scene.add(node, 1).ask(node, MGET);
  expect(uses()).toEqual([]);
  scene.ask(node, `EVAL_RO ${CALL_MGET} 0`);
  expect(uses()).toEqual(['TS.MGET in a script']);
});

it.each(['shards', 'Dynamo mode'] as const)('with %s a script with a query is refused whole', (layout) => {
  const scene = new QueryScene(layout);
  const [node] = scene.world.nodes;
  const refusal = /TS.QUERYINDEX reads all slots, so a sharded cluster cannot run it in a script/;
  if (layout === 'Dynamo mode') expect(scene.ask(node, 'MULTI', 'SET a 1', RED, 'EXEC')).toMatch(refusal);
  expect(scene.ask(node, `EVAL return{redis.call('set','a',1),${CALL_RED}} 1 a`)).toMatch(refusal);
  expect(scene.ask(node, 'GET a')).toBe('nil');
});
