import { describe, expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { flushMutants } from './flush-mutants.js';
import {
  fastClock,
  longScript,
  markBehindPause,
  readAtFollower,
  refusedMark,
  threeNodes,
  unknowingCoordinator,
  unknowingLeader,
  unknowingPair,
  writeAfterMissedFlush,
  writeBeforeFence,
} from './flush-scenes.js';

const SEED = 1;

describe.each(['auto', 'consensus', 'older shards', 'dynamo'] as const)(
  'with sharding %s nothing comes back',
  (sharding) => {
    it.each(Object.entries({ unknowingLeader, writeBeforeFence, markBehindPause }))('in %s', (_, scene) => {
      expect(scene(sharding)(SEED)).toEqual([]);
    });
  },
);

it.each(Object.entries({ readAtFollower, fastClock, refusedMark, longScript, unknowingPair }))(
  'nothing goes wrong in %s',
  (_, scene) => {
    expect(scene(SEED)).toEqual([]);
  },
);

it.each(['APPEND {06S}key new', 'SETRANGE {06S}key 3 new', 'SETBIT {06S}key 30 1'])(
  'in Dynamo mode, %s on a node that has missed a flush brings nothing back',
  (command) => {
    expect(unknowingCoordinator(command)(SEED)).toEqual([]);
  },
);

it.each([
  ['INCR {06S}n', 'GET {06S}n', '1'],
  ['HINCRBY {06S}hash n 1', 'HGET {06S}hash n', '1'],
  ['RPUSH {06S}list job', 'LLEN {06S}list', '1'],
])('in Dynamo mode, a flush does not erase an acknowledged %s of a node that it has missed', (...scene) => {
  expect(writeAfterMissedFlush(...scene)(SEED)).toEqual([]);
});

it('at the level ALL, a flush needs a dead node only if its transaction has keys', () => {
  const scene = new ThreeNodes(SEED);
  scene.third.crash();
  scene.world.runFor(NOTICED_MS);
  const atAll = (...lines: string[]): string => scene.ask(scene.second, 'KV.CONSISTENCY WRITE ALL', ...lines);
  expect(atAll('MULTI', 'FLUSHDB', 'SET a 1', 'EXEC')).toContain('NOQUORUM 2 of 3');
  expect(atAll('MULTI', 'FLUSHDB', 'EXEC', 'GET begun')).toBe('OK OK QUEUED [OK] nil');
  expect(atAll('FLUSHDB')).toBe('OK OK');
});

it.each(flushMutants)('the mistake $name is found', ({ make, scenario }) => {
  const undo = make();
  try {
    expect(scenario!(SEED)).toContainEqual(expect.not.stringContaining('has not come about'));
  } finally {
    undo();
  }
});

it('a node that stops says what has become of a flush', () => {
  const scene = threeNodes(SEED, 'dynamo');
  scene.first.instance!.assembly.snapshots.stop();
  expect(scene.ask(scene.first, 'FLUSHDB')).toContain('the node is stopping; nothing was flushed');
});
