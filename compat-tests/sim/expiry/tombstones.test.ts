import { expect, it } from 'vitest';
import { hunt } from '../mutants/hunt.js';
import { tombstoneMutants } from './tombstone-mutants.js';
import { manyDeleted } from './tombstone-scenes.js';

for (const { name } of tombstoneMutants)
  it(`${name} is found, in a scene that passes without it`, {
    tags: /ring|fallback/.test(name) ? ['long'] : [],
  }, () => {
    expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
  });

it.each(['unsharded', 'shards', 'Dynamo'] as const)('many tombstones are collected: %s', (layout) => {
  expect(manyDeleted(1, layout)).toEqual([]);
});
