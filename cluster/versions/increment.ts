import {
  addDecimals,
  addShare,
  baseAt,
  COUNTER,
  type Counter,
  countedFrom,
  encodeCounter,
  type Int,
  type KeyRecord,
  negated,
  nothingAt,
  plainDecimal,
  STRING,
  type Stamps,
  together,
  type VersionType,
  visible,
  type WriterTable,
  withStamps,
} from '../../storage/values/index.js';
import { type NewDot, newStamps } from './new-stamps.js';
import { highestHlc } from './version.js';

/** What a new version is to hold. */
export interface Content {
  readonly type: VersionType;
  readonly payload: string;
  readonly expireAt: number;
  readonly stamps?: Stamps | undefined;
}

/**
 * An integer to add; or the sum that a command has made of floating-point numbers, as text. What counts then is the exact difference between the
 * two texts, so a node by itself shows the very digits that Redis does.
 */
export type Addition = Int | { readonly sum: string };

/**
 * What takes the place of `record` when the version `dot`, above all the record has seen, adds something. What the record shows at `now` is a
 * number, for an `Int` an integer, or nothing. The expiry stays.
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
  // Nodes that know no stamps know no fractions either.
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

/** What takes the place of `record` when the version `dot` writes a string and keeps the expiry that shows, which is `expireAt`. */
export function rewritten(
  record: KeyRecord | null,
  now: number,
  dot: NewDot,
  payload: string,
  expireAt: number,
  writers: WriterTable,
): Content {
  const content: Content = { type: STRING, payload, expireAt };
  return withStamps(content, newStamps(record, now, dot, content, 'value', writers));
}

/**
 * What the version `dot` is to hold that changes nothing but the expiry; something shows. A number stays what it is to those
 * who count on from it without knowing of the new expiry.
 */
export function unchanged(
  record: KeyRecord,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): Pick<Content, 'type' | 'payload'> {
  const shown = together(record.siblings, now, writers);
  const counted = countedFrom(shown, now, dot.mayStamp);
  if (counted === undefined) return { type: STRING, payload: shown.version.payload };
  return { type: COUNTER, payload: encodeCounter(counted.counter) };
}

interface Start {
  readonly counter: Counter;
  readonly expireAt: number;
}

/** undefined: the key holds a text that cannot be counted from. */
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
