import { expect, it } from 'vitest';
import { andIfLong } from '../../harness/long.js';
import { seriesThroughGrowth } from './series-growth.js';

it.each(andIfLong([1], [2, 3, 4, 5]))(
  'seed %i: a writer with rules loses and doubles no sample through kills, a growth and a restore',
  async (seed) => {
    const { violations, acknowledged, world } = await seriesThroughGrowth(seed);
    expect(violations).toEqual([]);
    expect(acknowledged).toBeGreaterThan(500);
    expect(world.rings.latest).toMatchObject({ serialWrites: true, current: { length: 6 } });
  },
);
