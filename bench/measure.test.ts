import { expect, it } from 'vitest';
import { sizedByTime } from './measure.js';

it('a round goes on until its time is reached if the system gets faster, and counts every batch', async () => {
  const batches = [
    { throughput: 100, cpu: 99 },
    { throughput: 400, cpu: 30 },
    { throughput: 480, cpu: 10 },
    { throughput: 320, cpu: 15 },
  ];
  const sizes: number[] = [];
  const play = sizedByTime(10, 2, async (_: string, size: number) => batches[sizes.push(size) - 1]);
  await play('system');
  // The three batches take 0.5, 1.25 and 0.75 seconds.
  expect(await play('system')).toEqual({ throughput: 1040 / 2.5, cpu: 15 });
  expect(sizes).toEqual([10, 200, 600, 240]);
});
