import { digestOf } from './digest.js';

const CONDITIONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;

/**
 * That the key's value is the one that the client has seen, or is another; IFDEQ and IFDNE go by its digest.
 */
export type ValueCondition = (typeof CONDITIONS)[number];

export function valueCondition(word: string): ValueCondition | undefined {
  const wanted = word.toUpperCase();
  return CONDITIONS.find((one) => one === wanted);
}

/** Whether it holds, or an error line. `value` undefined: there is none, which is not equal to anything. */
export function holdsFor(
  condition: ValueCondition,
  expected: string,
  value: string | undefined,
): boolean | string {
  const wantsEqual = condition === 'IFEQ' || condition === 'IFDEQ';
  if (value === undefined) return !wantsEqual;
  if (condition === 'IFEQ' || condition === 'IFNE') return (value === expected) === wantsEqual;
  if (expected.length !== 16) return 'ERR must be exactly 16 hexadecimal characters';
  return (digestOf(value) === expected.toLowerCase()) === wantsEqual;
}
