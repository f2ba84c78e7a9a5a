/**
 * Calls by how many microseconds they took, with HdrHistogram's layout (http://hdrhistogram.org): each value by itself up to 16, then 16 buckets
 * for each power of two. So a time is known within 3.2 %, and counting one costs as much as with a bucket per power.
 */
export type LatencyHistogram = Float64Array;

const SUB_BITS = 4;
const SUBS = 1 << SUB_BITS;
/** 35 minutes: longer ones count as that. */
const MOST_USEC = 2 ** 31 - 1;
const BUCKETS = bucketOf(MOST_USEC) + 1;
/** Redis's first boundary is 1,024 ns, and it names the highest time that its own buckets cannot tell from it. */
const REDIS_FIRST_USEC = (1.024 * 129) / 128;

export function latencyHistogram(): LatencyHistogram {
  return new Float64Array(BUCKETS);
}

/** On the hot path. `usec` is a whole number. */
export function bucketOf(usec: number): number {
  if (usec < SUBS) return usec;
  const most = Math.min(usec, MOST_USEC);
  const power = 31 - Math.clz32(most);
  return ((power - SUB_BITS + 1) << SUB_BITS) + ((most >>> (power - SUB_BITS)) & (SUBS - 1));
}

/** The middle of the times that count there, µs. */
export function usecOf(bucket: number): number {
  if (bucket < SUBS) return bucket;
  const width = 2 ** ((bucket >> SUB_BITS) - 1);
  return (SUBS + (bucket & (SUBS - 1))) * width + (width - 1) / 2;
}

/** The time that so many per cent of the calls took at most, µs; 0: there were none. */
export function percentile(histogram: LatencyHistogram, percent: number): number {
  let calls = 0;
  for (let bucket = 0; bucket < histogram.length; bucket++) calls += histogram[bucket];
  if (calls === 0) return 0;
  let left = (calls * percent) / 100;
  let bucket = -1;
  // What is left of a sum that should be whole.
  do left -= histogram[++bucket];
  while (left > 1e-6 || histogram[bucket] === 0);
  // The clock knows nothing shorter.
  return Math.max(1, usecOf(bucket));
}

/** How many calls took at most so long, at the boundaries of LATENCY HISTOGRAM where the number goes up. */
export function redisBuckets(histogram: LatencyHistogram): [usec: number, calls: number][] {
  const buckets = new Map<number, number>();
  let calls = 0;
  histogram.forEach((count, bucket) => {
    if (count === 0) return;
    calls += count;
    buckets.set(redisBoundary(usecOf(bucket)), calls);
  });
  return [...buckets];
}

function redisBoundary(usec: number): number {
  let boundary = REDIS_FIRST_USEC;
  while (Math.floor(boundary) < usec) boundary *= 2;
  return Math.floor(boundary);
}
