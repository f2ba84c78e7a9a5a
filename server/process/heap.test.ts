import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const HEAP = new URL('../../dist/server/process/heap.js', import.meta.url).href;

/** Requests first pile up, and then end at once. Prints the most MB that the later ones leave in the old heap. */
const program = (isYoung: boolean): string => `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { allocateYoung } from '${HEAP}';
  if (${isYoung}) allocateYoung();
  const oldBytes = () => getHeapSpaceStatistics().find((one) => one.space_name === 'old_space').space_used_size;
  const request = (i) => ({ i, argv: [i, i, i] });
  const queue = [];
  for (let i = 0; i < 1e6; i++) queue.push(request(i));
  gc();
  gc();
  const before = oldBytes();
  let most = before;
  for (let i = 0; i < 1e6; i++) {
    queue[i % 10] = request(i);
    if (i % 1e4 === 0) most = Math.max(most, oldBytes());
  }
  process.stdout.write(String((most - before) >> 20));`;

const megabytesLeft = (isYoung: boolean): number =>
  Number(execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program(isYoung)]));

it('short requests stay out of the old heap after many have piled up', () => {
  expect(megabytesLeft(true)).toBeLessThan(5);
  expect(megabytesLeft(false)).toBeGreaterThan(20);
});
