import {
  addDecimals,
  addShare,
  baseAt,
  COUNTER,
  type Counter,
  countedFrom,
  encodeCounter,
  type Int,
  isKind,
  type KeyRecord,
  negated,
  nothingAt,
  plainDecimal,
  STRING,
  type Stamps,
  type TextType,
  together,
  type VersionType,
  visible,
  type WriterTable,
} from '../../storage/values/index.js';
import { type NewDot, newStamps } from './new-stamps.js';
import { highestHlc } from './version.js';

/** The content of a new version: everything except its dot. */
export interface Content {
  readonly type: VersionType;
  readonly payload: string;
  readonly expireAt: number;
  readonly stamps?: Stamps | undefined;
}

/**
 * The amount of an increment: an integer, or for floating-point commands the resulting sum as text. In that
 * case the amount is the exact difference between the old and the new text, so that a single node shows the
 * same digits as Redis.
 */
export type Addition = Int | { readonly sum: string };

/**
 * Returns the content of a new version `dot` that adds to the record's number and keeps its expiry. The dot
 * must be newer than all that the record has seen. At `now` the key must be missing or hold a number (an
 * integer, if an `Int` is added).
 */
export function incremented(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  addition: Addition,
  writers: WriterTable,
): Content {
  if (typeof addition !== 'object')
    return added(record, now, dot, startOf(record, now, dot, writers)!, addition, writers);
  // The sum is written as a plain string on a single node (`mayStamp` is false), which has no concurrent
  // increments to merge, or if the old or the new text cannot serve as a counter.
  const sum = dot.mayStamp === true ? plainDecimal(addition.sum) : undefined;
  const start = sum === undefined ? undefined : startOf(record, now, dot, writers);
  if (sum === undefined || start === undefined)
    return rewritten(record, now, dot, addition.sum, visible(record, now, writers)?.expireAt ?? 0, writers);
  return added(record, now, dot, start, addDecimals(sum, negated(start.counter.value)), writers);
}

function added(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  { counter, expireAt }: Start,
  amount: Counter['value'],
  writers: WriterTable,
): Content {
  const payload = encodeCounter(addShare(counter, writers.id(dot.writer), dot.hlc, amount));
  const stamps = newStamps(record, now, dot, { type: COUNTER, payload, expireAt }, 'value', writers);
  return { type: COUNTER, payload, expireAt, stamps };
}

/**
 * Returns the content of a new version `dot` that writes a string and keeps the key's current expiry,
 * `expireAt`.
 */
export function rewritten(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  payload: string,
  expireAt: number,
  writers: WriterTable,
  type: TextType = STRING,
): Content {
  const stamps = newStamps(record, now, dot, { type, payload, expireAt }, 'value', writers);
  return { type, payload, expireAt, stamps };
}

/**
 * Returns the type and payload for a version that changes only the expiry of an existing value. A number is
 * stored as a counter with the same base, so that concurrent increments still count.
 */
export function unchanged(
  record: KeyRecord,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): Pick<Content, 'type' | 'payload'> {
  const shown = together(record.siblings, now, writers);
  const counted = countedFrom(shown, now, dot.mayStamp);
  if (counted !== undefined) return { type: COUNTER, payload: encodeCounter(counted.counter) };
  const { type, payload } = shown.version;
  return { type: isKind(type) ? type : STRING, payload };
}

interface Start {
  readonly counter: Counter;
  readonly expireAt: number;
}

/**
 * Returns the counter that an increment starts from, or undefined if the key holds a text that cannot serve
 * as one.
 */
function startOf(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): Start | undefined {
  if (record === null) return { counter: from(nothingAt(dot.hlc)), expireAt: 0 };
  const { siblings } = record;
  if (siblings.length === 0) return { counter: from(baseAt(highestHlc(record))), expireAt: 0 };
  return countedFrom(together(siblings, now, writers), now, dot.mayStamp);
}

function from(base: Counter['base']): Counter {
  return { base, value: 0, shares: [] };
}
