// The module type `TopK-TYPE`: the shape, the cells, the heap as it lies in RedisBloom's memory, and then
// each entry's item with a zero byte.

import {
  Damage,
  type ModuleData,
  type ModuleOutput,
  type ReadContext,
} from '../../services/data-types/index.js';
import { type Text, UNMETERED, windowOf } from '../../services/table/index.js';
import { endOfCells, HEADER_BYTES, isDecay, isSize } from './shape.js';
import { fingerprintOf, Sketch } from './sketch.js';

/** An entry has the fingerprint, the item's length, a pointer, the count, and padding. */
const SAVED_ENTRY = { bytes: 24, length: 4, count: 16 } as const;

export function readTopK(data: ModuleData, meter: ReadContext['meter']): string {
  const [k, width, depth] = data.list(() => data.unsigned(), 3);
  const shape = { k, width, depth, decay: data.double() };
  const [cells, entries] = [data.string(), Buffer.from(data.string(), 'latin1')];
  if (![k, width, depth].every(isSize) || !isDecay(shape.decay))
    throw new Damage('its Top-K has an invalid size or decay');
  if (HEADER_BYTES + cells.length !== endOfCells(shape) || entries.length !== k * SAVED_ENTRY.bytes)
    throw new Damage('the cells or the heap of its Top-K have the wrong length');
  const { bytes, heap } = new Sketch('', { ...UNMETERED, expect: (more) => meter?.expect(more) }, shape);
  for (let place = 0; place < k; place++) {
    const at = place * SAVED_ENTRY.bytes;
    const [fingerprint, count] = [entries.readUInt32LE(at), entries.readUInt32LE(at + SAVED_ENTRY.count)];
    const saved = data.string();
    if (!saved.endsWith('\0')) throw new Damage('an item of its Top-K lacks its end');
    // Redis cuts an item at its first zero byte, so the fingerprint need not be that of the saved item.
    if (saved.length > 1 || count > 0 || fingerprint === fingerprintOf(''))
      heap.load(place, saved.slice(0, -1), fingerprint, count);
  }
  return bytes.slice(0, HEADER_BYTES) + cells + bytes.slice(endOfCells(shape), heap.end);
}

export function writeTopK(out: ModuleOutput, payload: Text): void {
  const { shape, heap } = new Sketch(payload, UNMETERED);
  out.unsigned(shape.k, shape.width, shape.depth);
  out.double(shape.decay);
  out.string(windowOf(payload, HEADER_BYTES, endOfCells(shape) - HEADER_BYTES));
  const entries = Buffer.alloc(shape.k * SAVED_ENTRY.bytes);
  const items = Array.from({ length: shape.k }, (_, place) => {
    const [entry, at] = [heap.entry(place), place * SAVED_ENTRY.bytes];
    const item = heap.itemOf(entry) ?? '';
    entries.writeUInt32LE(entry.fingerprint, at);
    entries.writeUInt32LE(item.length, at + SAVED_ENTRY.length);
    entries.writeUInt32LE(entry.count, at + SAVED_ENTRY.count);
    return item;
  });
  out.string(entries.latin1Slice());
  for (const item of items) out.string(`${item}\0`);
}
