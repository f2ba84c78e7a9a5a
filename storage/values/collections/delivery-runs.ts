import { bisect } from '../bisect.js';
import { STREAM } from '../version-type.js';
import type { Collection, ElementMap } from './collection.js';
import { changed, ordered } from './element-draft.js';
import { ID_BYTES, idIn, namesFrom, PENDING, type Row, RUN, rowOf } from './stream-layout.js';

/**
 * A *run* stores up to `MOST_IN_RUN` deliveries of one XREADGROUP in one element, instead of one element per
 * entry. It is named by its first id. Its payload is stored on disk, and frozen:
 *
 *     u16 ids | the ids, in order | the delivery data that they share (see `encodeDelivery`)
 *
 * When one delivery changes, each of the others becomes an element of its own, with the run's dot. Merges
 * also expand runs first. So a merge gives the same result as if the run had never existed.
 */
const IDS_AT = 2;
export const MOST_IN_RUN = 128;

export function encodeRun(ids: readonly string[], delivery: string): string {
  return `${String.fromCharCode(ids.length >>> 8, ids.length & 0xff)}${ids.join('')}${delivery}`;
}

export function sizeOfRun(payload: string): number {
  return (payload.charCodeAt(0) << 8) | payload.charCodeAt(1);
}

export function idsOfRun(payload: string): readonly string[] {
  return Array.from({ length: sizeOfRun(payload) }, (_, i) => idAt(payload, i));
}

function idAt(payload: string, index: number): string {
  const at = IDS_AT + index * ID_BYTES;
  return payload.slice(at, at + ID_BYTES);
}

export function lastOfRun(payload: string): string {
  return idAt(payload, sizeOfRun(payload) - 1);
}

/** Returns the delivery data that all entries of the run share, encoded like a single delivery. */
export function deliveryOfRun(payload: string): string {
  return payload.slice(IDS_AT + sizeOfRun(payload) * ID_BYTES);
}

export function isInRun(payload: string, id: string): boolean {
  const low = bisect(0, sizeOfRun(payload), (i) => idAt(payload, i) >= id);
  return low < sizeOfRun(payload) && idAt(payload, low) === id;
}

/** Returns the element name that the entry `id` of this run has as a single delivery. */
export function ownName(run: string, id: string): string {
  return PENDING + run.slice(1, -ID_BYTES) + id;
}

/** Returns the element name of a run that begins with the single delivery of this name. */
export function runFrom(delivery: string): string {
  return RUN + delivery.slice(1);
}

/** Whether the stream holds this pending delivery, either as its own element or within a run. */
export function isDelivered(elements: ElementMap, row: Row, delivery: string): boolean {
  if (elements.has(delivery)) return true;
  const run = runFrom(delivery);
  const before = row.nameAt(row.countBefore(`${run}\0`) - 1);
  if (before?.startsWith(run.slice(0, -ID_BYTES)) !== true) return false;
  return isInRun(elements.get(before)!.payload, idIn(delivery));
}

/** Returns the stream with these runs expanded into single deliveries. By default it expands all runs. */
export function withoutRuns(
  stream: Collection,
  runs: readonly string[] = namesFrom(rowOf(stream.elements), RUN),
): Collection {
  const { context, elements } = stream;
  if (runs.length === 0) return stream;
  const single = changed(elements, (draft) => {
    for (const name of runs) {
      const { writer, hlc, type, expireAt, payload } = elements.get(name)!;
      const delivery = { writer, hlc, type, expireAt, payload: deliveryOfRun(payload) };
      for (const id of idsOfRun(payload)) draft.set(ownName(name, id), delivery);
      draft.delete(name);
    }
  });
  return { context, elements: ordered(single, STREAM) };
}
