import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The size at which V8's young generation (both semi-spaces) stops growing. It equals the limit of Node.js
 * 20; Node.js 24 allows several times more on a large machine.
 */
const YOUNG_BYTES = 32 << 20;

/**
 * Keeps V8's heap small: the old generation grows by `growthPercent` between collections, and the young one
 * up to `YOUNG_BYTES`.
 */
export function keepHeapSmall(growthPercent: number): void {
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  // V8 fixes the young generation's limit at startup, but reads the growth factor each time it grows that
  // space.
  let mayGrow = true;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    const hasRoom = (young?.space_size ?? 0) < YOUNG_BYTES;
    if (hasRoom !== mayGrow) setFlagsFromString(`--semi-space-growth-factor=${hasRoom ? 2 : 1}`);
    mayGrow = hasRoom;
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Collects all garbage and returns free pages to the operating system. It uses the inspector, because `gc()`
 * does not compact pages on Node.js 20. Rejects if Node.js was built without an inspector.
 */
export async function shrinkHeap(): Promise<void> {
  const session = new (await import('node:inspector/promises')).Session();
  session.connect();
  await session.post('HeapProfiler.collectGarbage');
  setImmediate(() => session.disconnect());
}
