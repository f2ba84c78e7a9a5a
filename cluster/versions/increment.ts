import {
  addShare,
  baseAt,
  COUNTER,
  type Counter,
  countedFrom,
  encodeCounter,
  type Int,
  type KeyRecord,
  nothingAt,
  STRING,
  together,
  type VersionType,
  type WriterTable,
} from '../../storage/records/index.js';
import { highestHlc } from './version.js';

/** What a new version is to hold. */
export interface Content {
  readonly type: VersionType;
  readonly payload: string;
  readonly expireAt: number;
}

/**
 * What takes the place of `record` when `writer` adds `amount` at `hlc`, above all the record has seen. What the record shows at
 * `now` is an integer or nothing. The expiry stays.
 */
export function incremented(
  record: KeyRecord | null,
  now: number,
  writer: number,
  hlc: number,
  amount: Int,
  writers: WriterTable,
): Content {
  const { counter, expireAt } = startOf(record, now, hlc, writers);
  return {
    type: COUNTER,
    payload: encodeCounter(addShare(counter, writers.id(writer), hlc, amount)),
    expireAt,
  };
}

/**
 * What a new version is to hold that changes nothing but the expiry; something shows. A string of digits stays what it is to those
 * who count on from it without knowing of the new expiry.
 */
export function unchanged(
  record: KeyRecord,
  now: number,
  writers: WriterTable,
): Pick<Content, 'type' | 'payload'> {
  const shown = together(record.siblings, now, writers);
  const counted = countedFrom(shown, now);
  if (counted === undefined) return { type: STRING, payload: shown.version.payload };
  return { type: COUNTER, payload: encodeCounter(counted.counter) };
}

interface Start {
  readonly counter: Counter;
  readonly expireAt: number;
}

/** `hlc`: of the increment. */
function startOf(record: KeyRecord | null, now: number, hlc: number, writers: WriterTable): Start {
  if (record === null) return { counter: from(nothingAt(hlc)), expireAt: 0 };
  const { siblings } = record;
  if (siblings.length === 0) return { counter: from(baseAt(highestHlc(record))), expireAt: 0 };
  return countedFrom(together(siblings, now, writers), now)!;
}

function from(base: Counter['base']): Counter {
  return { base, value: 0, shares: [] };
}
