import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { withYoungClosures } from './young-closures.js';

/** Prints the most MB that requests, which end at once, leave in the old heap. */
const PROGRAM = `
  const oldBytes = () =>
    require('node:v8').getHeapSpaceStatistics().find((one) => one.space_name === 'old_space').space_used_size;
  const call = {};
  function serve(i) {
    const argv = Array(100).fill(i);
    call.done = () => argv;
  }
  const before = oldBytes();
  let most = before;
  for (let i = 0; i < 1e5; i++) {
    serve(i);
    if (i % 1e3 === 0) most = Math.max(most, oldBytes());
  }
  process.stdout.write(String((most - before) >> 20));`;

/** V8's last compiler allocates all functions as young, and the other tiers run much of a node's code. */
const megabytesLeftBy = (code: string) =>
  Number(execFileSync(process.execPath, ['--no-turbofan', '--max-semi-space-size=2', '-e', code]));

it('a callback that is assigned to a property no longer keeps its request in the old heap', () => {
  expect(megabytesLeftBy(PROGRAM)).toBeGreaterThan(10);
  expect(megabytesLeftBy(withYoungClosures(PROGRAM))).toBeLessThan(3);
});

it.each([
  ["'é😀'; a.b = () =>\n c[0] = function () {};", "'é😀'; a.b = (0, () =>\n c[0] = (0, function () {}));"],
  ['a.b = (async () => {}), c;', 'a.b = ((0, async () => {})), c;'],
  ["a = () => 'b.c = () => 1';", "a = () => 'b.c = () => 1';"],
])('%s is rewritten where it assigns a function to a property', (code, rewritten) => {
  expect(withYoungClosures(code)).toBe(rewritten);
});

it('the bundle has no such assignment', () => {
  const bundle = readFileSync(new URL('../../dist/bundle/run-server.js', import.meta.url), 'utf8');
  expect(withYoungClosures(bundle).length).toBe(bundle.length);
});
