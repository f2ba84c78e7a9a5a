// The values in a FILTER expression of VSIM, and the rules for converting and comparing them.

import { containsText, strtod } from '../../../protocol/formats/index.js';

/** A member of a list. A list within a list compares like the number 0, and is kept as that. */
export type VsimFilterScalar = number | string | null;
/** JSON's true and false are 1 and 0, as are the results of comparisons. */
export type VsimFilterValue = VsimFilterScalar | readonly VsimFilterScalar[] | VsimFilterListLiteral;

/** Redis reads no number from a longer text. */
export const MAX_VSIM_FILTER_NUMBER_BYTES = 255;

/** A list that is written in the expression. Looking into it costs the same whatever its length. */
export class VsimFilterListLiteral {
  private readonly members: ReadonlySet<VsimFilterScalar>;
  private readonly asNumbers: ReadonlySet<number>;

  constructor(members: readonly (number | string)[]) {
    this.members = new Set(members);
    this.asNumbers = new Set(members.map(vsimFilterValueToNumber).filter((number) => !Number.isNaN(number)));
  }

  has(value: VsimFilterValue): boolean {
    if (typeof value === 'string')
      return this.members.has(value) || this.members.has(vsimFilterValueToNumber(value));
    return value !== null && this.asNumbers.has(vsimFilterValueToNumber(value));
  }
}

export function isVsimFilterValueTruthy(value: VsimFilterValue): boolean {
  return value !== 0 && value !== '' && value !== null;
}

/** A text that C's `strtod` does not read to its end is 0, as are null and lists. */
export function vsimFilterValueToNumber(value: VsimFilterValue): number {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || value.length > MAX_VSIM_FILTER_NUMBER_BYTES) return 0;
  const text = /^[ \t-\r]*([-+.\din][^\0]*)/i.exec(value)?.[1];
  if (text === undefined) return 0;
  return strtod(text) ?? (/^[-+]?nan(\(\w*\))?$/i.test(text) ? Number.NaN : 0);
}

export function areVsimFilterValuesEqual(a: VsimFilterValue, b: VsimFilterValue): boolean {
  if (a === null || b === null || (typeof a === 'string' && typeof b === 'string')) return a === b;
  return vsimFilterValueToNumber(a) === vsimFilterValueToNumber(b);
}

/** Whether `part` is a member of a list, or a text within a text. */
export function isVsimFilterValueIn(part: VsimFilterValue, whole: VsimFilterValue): boolean {
  if (typeof whole === 'string') return typeof part === 'string' && containsText(whole, part);
  if (whole === null || typeof whole === 'number') return false;
  if (whole instanceof VsimFilterListLiteral) return whole.has(part);
  if (part === null) return whole.includes(null);
  const number = vsimFilterValueToNumber(part);
  return whole.some((member) =>
    typeof member === 'string' && typeof part === 'string'
      ? member === part
      : member !== null && vsimFilterValueToNumber(member) === number,
  );
}
