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

/** Buffers are collected by force only while the process uses more than this share of its memory limit. */
const TIGHT_SHARE = 0.6;
/** They must also have grown by this share of the limit since the last collection. */
const GROWN_SHARE = 0.1;

/**
 * Forces a garbage collection when memory is tight and buffers have piled up. Long values leave buffers
 * outside the heap on every replica, and V8 lets hundreds of megabytes of them wait while the heap itself is
 * small.
 */
export class BufferGarbage {
  /** The least memory outside the heap since the last forced collection, in bytes. */
  private leastBytes = Number.POSITIVE_INFINITY;

  constructor(
    private readonly limitBytes: number,
    private readonly collect: () => void,
  ) {}

  /** Call this several times a second with the result of `memoryInUse`. */
  check(usage: Pick<NodeJS.MemoryUsage, 'rss' | 'external'> | undefined): void {
    if (usage === undefined) return;
    const { rss, external } = usage;
    const { limitBytes } = this;
    this.leastBytes = Math.min(this.leastBytes, external);
    if (rss < TIGHT_SHARE * limitBytes || external - this.leastBytes < GROWN_SHARE * limitBytes) return;
    this.leastBytes = external;
    this.collect();
  }
}

/** Returns the memory of this process, or undefined if no file descriptor is left to read it with. */
export function memoryInUse(): NodeJS.MemoryUsage | undefined {
  try {
    return process.memoryUsage();
  } catch {
    return undefined;
  }
}
