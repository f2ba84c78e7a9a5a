import { largeSiblings, PIECES } from '../../../storage/records/index.js';
import { type KeyRecord, type LargeVersion, payloadBytes } from '../../../storage/values/index.js';

/** Whether the record's large collections are longer than a piece. Such a record travels as changes and offers, and is copied (`copies.ts`). */
export function isHuge(record: KeyRecord | null | undefined): boolean {
  return largeSiblings(record ?? null) !== undefined && payloadBytes(record!) > PIECES.bytes;
}

/** Whether it is too long for one message even where there is no other way. */
export function isNeverWhole(record: KeyRecord): boolean {
  return isHuge(record) && payloadBytes(record) > PIECES.mostWholeBytes;
}

/** The record's largest collection, if it has a large one. */
export function largestOf(record: KeyRecord | null): LargeVersion | undefined {
  return largeSiblings(record)?.reduce((most, one) => (one.bytes > most.bytes ? one : most));
}

/** Whether the two share pages, so that their differences are found without reading the rest. */
export function areNear({ collection: a }: LargeVersion, { collection: b }: LargeVersion): boolean {
  return a.elements.home === b.elements.home && a.elements.areByName === b.elements.areByName;
}
