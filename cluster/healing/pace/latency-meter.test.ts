import { expect, it } from 'vitest';
import { LatencyMeter, UNMEASURED } from './latency-meter.js';

it('clients that a copy stalls count as slowed, and those that have left do not', () => {
  const meter = new LatencyMeter();
  const window = (commands: number, tookMs: number, isUsual = false): number => {
    for (let i = 0; i < commands; i++) meter.add(tookMs);
    meter.endWindow(isUsual);
    return meter.slowdown;
  };
  window(100, 3, true);
  expect([window(5, 127), window(5, 127), window(0, 0)]).toEqual([1, 32, 32]);
  for (let i = 0; i < 10; i++) window(0, 0);
  expect(meter.slowdown).toBe(UNMEASURED);
});
