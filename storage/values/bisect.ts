/**
 * Returns the first integer from `start` up to `end` that passes the test, or else `end`. All greater ones
 * must pass too. The searches that run for each key keep their own loops, which need no closure.
 */
export function bisect(start: number, end: number, passes: (index: number) => boolean): number {
  let low = start;
  for (let high = end; low < high;) {
    const middle = low + ((high - low) >>> 1);
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
