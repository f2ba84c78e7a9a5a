import type { Work } from './counted-cluster.js';

/** The ratio of the two sizes. */
export const TIMES = 100;
/** A deeper tree may make a place of the code do this many times as much. */
const DEEPER = 3;
/**
 * What a place may gain beyond that. One walk over the larger data takes four times as many steps, and its
 * strings have four times as many bytes.
 */
const SLACK = { steps: 2500, copied: 50_000, rows: 30, bytes: 50_000 };
/** A cost that grows with the square of the size gains far more. */
const LINEAR_TIMES = 4 * TIMES;

/** A request may take so many steps without a pause, or else this share of all its steps. */
const UNPAUSED = { steps: 100_000, share: 1 / 4 };

type Count = keyof typeof SLACK;

const COUNTS = Object.keys(SLACK) as readonly Count[];
const byPlace = (count: Work[Count]): ArrayLike<number> => (typeof count === 'number' ? [count] : count);

/**
 * Says which counts have grown more than a flat cost may. Places are compared one by one, so that the fixed
 * work of a request hides no loop.
 */
export function beyondFlat(small: Work, large: Work, places: readonly string[]): string[] {
  return COUNTS.flatMap((count) => {
    const [before, after] = [byPlace(small[count]), byPlace(large[count])];
    let [most, worst] = [0, 0];
    for (let place = 0; place < after.length; place++) {
      const gain = after[place] - DEEPER * before[place];
      if (gain > most) [most, worst] = [gain, place];
    }
    const where = after.length > 1 ? ` at ${places[worst]}` : '';
    return most > SLACK[count] ? [`${count}${where}: from ${before[worst]} to ${after[worst]}`] : [];
  });
}

/** Says which counts have grown more than a linear cost may. */
export function beyondLinear(small: Work, large: Work): string[] {
  const total = (count: Work[Count]): number =>
    typeof count === 'number' ? count : count.reduce((sum, one) => sum + one);
  return COUNTS.flatMap((count) => {
    const [before, after] = [total(small[count]), total(large[count])];
    return after > LINEAR_TIMES * before + 10 * SLACK[count] ? [`${count}: from ${before} to ${after}`] : [];
  });
}

/** Says if much of a long request was done without a pause. */
export function beyondPauses({ longestStretch, steps }: Work): string[] {
  const all = steps.reduce((sum, one) => sum + one);
  const isLong = longestStretch > Math.max(UNPAUSED.steps, all * UNPAUSED.share);
  return isLong ? [`steps without a pause: ${longestStretch} of ${all}`] : [];
}
