import { expect, it } from 'vitest';
import { loadMutants } from '../../mutants/load-mutants.js';

const SEED = 1;
const scenes = [...new Set(loadMutants.map(({ scenario }) => scenario!))];

it.each(scenes.map((scene) => [scene.name, scene] as const))('nothing goes wrong in %s', (_, scene) => {
  expect(scene(SEED)).toEqual([]);
});

it.each(loadMutants)('the mistake $name is found', ({ make, scenario }) => {
  const undo = make();
  try {
    expect(scenario!(SEED)).not.toEqual([]);
  } finally {
    undo();
  }
});
