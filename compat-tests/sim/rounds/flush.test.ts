import { describe, expect, it } from 'vitest';
import { flushMutants } from './flush-mutants.js';
import {
  fastClock,
  longScript,
  markBehindPause,
  readAtFollower,
  refusedMark,
  unknowingLeader,
  writeBeforeFence,
} from './flush-scenes.js';

const SEED = 1;

describe.each(['auto', 'consensus', 'yes'] as const)('with sharding %s nothing comes back', (sharding) => {
  it.each(Object.entries({ unknowingLeader, writeBeforeFence, markBehindPause }))('in %s', (_, scene) => {
    expect(scene(sharding)(SEED)).toEqual([]);
  });
});

it.each(Object.entries({ readAtFollower, fastClock, refusedMark, longScript }))(
  'nothing goes wrong in %s',
  (_, scene) => {
    expect(scene(SEED)).toEqual([]);
  },
);

it.each(flushMutants)('the mistake $name is found', ({ make, scenario }) => {
  const undo = make();
  try {
    expect(scenario!(SEED)).toContainEqual(expect.not.stringContaining('has not come about'));
  } finally {
    undo();
  }
});
