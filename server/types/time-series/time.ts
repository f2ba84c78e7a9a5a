import { normalized, parseInt64 } from '../../protocol/formats/index.js';

/**
 * A time or a duration in milliseconds. It is a number if it is a safe integer, and otherwise a bigint. So
 * each time has one form, `===` and `<` work on any two, and ordinary times cost no allocation.
 */
export type Time = number | bigint;

export const MAX_TIME: Time = 2n ** 63n - 1n;
const HALF = 2 ** 32;
/** A time is a safe integer if its upper 32 bits are less than this. */
const SAFE_HIGH = 2 ** 21;

/** Returns undefined unless the text is an integer from 0 to `MAX_TIME`. */
export function parseTime(text: string | undefined): Time | undefined {
  const time = parseInt64(text ?? '');
  return time === undefined || time < 0 ? undefined : time;
}

export function plus(a: Time, b: Time): Time {
  if (typeof a === 'number' && typeof b === 'number' && Number.isSafeInteger(a + b)) return a + b;
  return normalized(BigInt(a) + BigInt(b));
}

export function minus(a: Time, b: Time): Time {
  return plus(a, -b);
}

/** The milliseconds between two times, in either order, rounded to a double. */
export function distance(a: Time, b: Time): number {
  return Math.abs(typeof a === 'number' && typeof b === 'number' ? a - b : Number(minus(a, b)));
}

export function earlier(a: Time, b: Time): Time {
  return a < b ? a : b;
}

export function later(a: Time, b: Time): Time {
  return a > b ? a : b;
}

/** The upper 32 bits of an integer. */
export function highOf(time: Time): number {
  return typeof time === 'number' ? Math.floor(time / HALF) : Number(time >> 32n);
}

/** The lower 32 bits of an integer, without a sign. */
export function lowOf(time: Time): number {
  return typeof time === 'number' ? time >>> 0 : Number(BigInt.asUintN(32, time));
}

export function fromHalves(high: number, low: number): Time {
  return high < SAFE_HIGH ? high * HALF + (low >>> 0) : (BigInt(high) << 32n) + BigInt(low >>> 0);
}

/** Buckets of one duration, of which one starts at `alignment`. */
export interface Grid {
  readonly duration: Time;
  readonly alignment: Time;
}

/** The start of the bucket that holds `time`. It is negative for a bucket that reaches back beyond time 0. */
export function bucketStart({ duration, alignment }: Grid, time: Time): Time {
  const offset = minus(time, alignment);
  const rest =
    typeof offset === 'number' && typeof duration === 'number'
      ? offset % duration
      : normalized(BigInt(offset) % BigInt(duration));
  return minus(time, rest < 0 ? plus(rest, duration) : rest);
}
