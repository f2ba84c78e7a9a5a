import { STREAM } from '../version-type.js';
import type { Collection, ElementMap } from './collection.js';
import { changed, ordered } from './element-draft.js';
import { ID_BYTES, idIn, namesFrom, PENDING, type Row, RUN, rowOf } from './stream-layout.js';

/**
 * A run: what one XREADGROUP has delivered, in one element instead of one for each entry. Named by its first id. The payload is on disk: frozen.
 *
 *     u16 ids | the ids, in their order | what is the same for all: see `encodeDelivery`
 *
 * As soon as something happens to one of the deliveries, each of the others gets an element of its own, which is as old as the run. So it makes no
 * difference to those who combine versions of a stream, and take runs apart before, whether there has ever been one.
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

/** As each of the deliveries has it by itself. */
export function deliveryOfRun(payload: string): string {
  return payload.slice(IDS_AT + sizeOfRun(payload) * ID_BYTES);
}

export function isInRun(payload: string, id: string): boolean {
  let low = 0;
  let high = sizeOfRun(payload);
  while (low < high) {
    const middle = (low + high) >> 1;
    if (idAt(payload, middle) < id) low = middle + 1;
    else high = middle;
  }
  return low < sizeOfRun(payload) && idAt(payload, low) === id;
}

/** What names the delivery of an entry of a run by itself. */
export function ownName(run: string, id: string): string {
  return PENDING + run.slice(1, -ID_BYTES) + id;
}

/** The name of a run that begins with the delivery of this name. */
export function runFrom(delivery: string): string {
  return RUN + delivery.slice(1);
}

/** Whether the stream holds the delivery of this name, by itself or in a run. */
export function isDelivered(elements: ElementMap, row: Row, delivery: string): boolean {
  if (elements.has(delivery)) return true;
  const run = runFrom(delivery);
  const before = row.nameAt(row.countBefore(`${run}\0`) - 1);
  if (before?.startsWith(run.slice(0, -ID_BYTES)) !== true) return false;
  return isInRun(elements.get(before)!.payload, idIn(delivery));
}

/** The same stream as if there had never been these runs; by default, any. */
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
