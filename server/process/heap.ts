import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The most that Node.js 20 gives young objects, both halves together. Node.js 24 gives them several times as
 * much on a large machine.
 */
const YOUNG_BYTES = 32 << 20;

/**
 * Keeps V8's heap small: the old generation grows by `growthPercent` between collections, and the young one
 * up to `YOUNG_BYTES`.
 */
export function keepHeapSmall(growthPercent: number): void {
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  // V8 fixes the young generation's limit before our code runs, but reads this factor whenever it would grow.
  let mayGrow = true;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    const hasRoom = (young?.space_size ?? 0) < YOUNG_BYTES;
    if (hasRoom !== mayGrow) setFlagsFromString(`--semi-space-growth-factor=${hasRoom ? 2 : 1}`);
    mayGrow = hasRoom;
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Collects all garbage and gives the free pages back. On Node.js 20 `gc()` would not compact them. Rejects
 * where Node.js is built without an inspector.
 */
export async function shrinkHeap(): Promise<void> {
  const session = new (await import('node:inspector/promises')).Session();
  session.connect();
  await session.post('HeapProfiler.collectGarbage');
  setImmediate(() => session.disconnect());
}
