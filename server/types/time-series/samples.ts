import { bisect } from '../../../storage/values/index.js';
import type { Time } from './time.js';

export interface Sample {
  readonly time: Time;
  readonly value: number;
}

/** Samples in two columns. The rows of a query with several aggregators have several values for each time. */
export interface Samples {
  readonly times: Time[];
  readonly values: number[];
}

export function noSamples(): Samples {
  return { times: [], values: [] };
}

export function sampleAt({ times, values }: Samples, index: number): Sample {
  return { time: times[index], value: values[index] };
}

export function sliced({ times, values }: Samples, start: number, end?: number): Samples {
  return { times: times.slice(start, end), values: values.slice(start, end) };
}

export function joined(a: Samples, b: Samples): Samples {
  return { times: a.times.concat(b.times), values: a.values.concat(b.values) };
}

/** The number of these rising times that lie before `time`. */
export function countBefore(times: readonly Time[], time: Time): number {
  return bisect(0, times.length, (i) => times[i] >= time);
}

/** The number of these rising times that are `time` or lie before it. */
export function countUpTo(times: readonly Time[], time: Time): number {
  const before = countBefore(times, time);
  return times[before] === time ? before + 1 : before;
}
