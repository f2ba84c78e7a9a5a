import type { Version } from '../key-record.js';
import { sifted } from './element-search.js';
import type { Sum } from './element-sum.js';
import type { LargeElements } from './large-elements.js';
import { Span } from './span.js';

/** By the elements they were made of: each command asks again until the sweeper has come. */
const known = new WeakMap<LargeElements, { readonly span: Span; readonly left: LargeElements }>();

/** The fields of a large hash that have not expired at `now`, Unix ms. Only leaves with an expired field are read, and only once. */
export function unexpired(all: LargeElements, now: number): LargeElements {
  const last = known.get(all);
  const isUsable = last?.span.includes(now) === true;
  const before = isUsable ? last.left : all;
  if (!hasExpiredIn(before.sum, now)) return before;
  const span = isUsable ? last.span : new Span([all]);
  const stays = ({ expireAt }: Version): boolean => {
    if (expireAt === 0 || expireAt > now) return true;
    span.beginsAt(expireAt);
    return false;
  };
  const left = sifted(before, { stays, mayStay: () => true, mayGo: (sum) => hasExpiredIn(sum, now) });
  known.set(all, { span, left });
  return left;
}

/** Whether `unexpired` has been asked of these elements. */
export function isUnexpiredKnown(all: LargeElements): boolean {
  return known.has(all);
}

/** The names of some expired fields, among at most `most` that are looked at. */
export function someExpired(
  all: LargeElements,
  now: number,
  most: number,
): { names: string[]; areAll: boolean } {
  const names: string[] = [];
  let looked = 0;
  for (const { name, expireAt } of all.where((sum) => hasExpiredIn(sum, now))) {
    if (looked++ >= most && names.length > 0) return { names, areAll: false };
    if (expireAt !== 0 && expireAt <= now) names.push(name);
  }
  return { names, areAll: true };
}

export function hasExpiredIn({ firstExpiry }: Sum, now: number): boolean {
  return firstExpiry !== 0 && firstExpiry <= now;
}
