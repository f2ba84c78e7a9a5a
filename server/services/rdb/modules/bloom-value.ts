// The module type `MBbloom--`.

import { BLOOM_FILTER, type Kind } from '../../../../storage/values/index.js';
import { dumpHeader, filterPayload, savedFilter } from '../../bloom/index.js';
import { slicesOf, type Text } from '../../table/index.js';
import { Damage } from '../reader.js';
import type { ModuleData, ModuleOutput } from './module-data.js';

/** Filters in earlier encodings have a hash of 32 bits. */
export const BLOOM_ENCODINGS = { withOptions: 2, unchanged: 3, withGrowth: 4 } as const;
const EARLY_GROWTH = 2;

/** A longer filter is sent by `filterCommands`, because one RESTORE would need too much memory. */
const WHOLE_FILTER_BYTES = 512 * 1024;

export function isLongFilter({ kind, payload }: { readonly kind?: Kind; readonly payload: string }): boolean {
  return kind === BLOOM_FILTER && payload.length > WHOLE_FILTER_BYTES;
}

/** Returns the payload to store. */
export function filterIn(data: ModuleData, encoding: number): string {
  const [size, count, options] = data.list(() => data.unsigned(), 3);
  const growth = encoding === BLOOM_ENCODINGS.withGrowth ? data.unsigned() : EARLY_GROWTH;
  const layers = data.list(
    () => ({
      capacity: data.unsigned(),
      error: data.double(),
      hashes: data.unsigned(),
      bitsPerItem: data.double(),
      bits: data.unsigned(),
      n2: data.unsigned(),
      bytes: data.string(),
      size: data.unsigned(),
    }),
    count,
  );
  const payload = filterPayload({ size, options, growth, layers });
  if (payload !== undefined) return payload;
  throw new Damage('its Bloom filter is invalid, is too large, or has a hash of 32 bits');
}

export function writeFilter(out: ModuleOutput, payload: Text): void {
  const { size, options, growth, layers } = savedFilter(payload);
  out.unsigned(size, layers.length, options, growth);
  for (const layer of layers) {
    out.unsigned(layer.capacity);
    out.double(layer.error);
    out.unsigned(layer.hashes);
    out.double(layer.bitsPerItem);
    out.unsigned(layer.bits, layer.n2);
    out.string(layer.bytes);
    out.unsigned(layer.size);
  }
}

/** Yields batches of short commands that replace a key with this filter. Each batch is safe to repeat. */
export function* filterCommands(key: string, payload: string): Generator<readonly (readonly string[])[]> {
  const saved = savedFilter(payload);
  let iterator = 1;
  const load = (piece: string): string[] => ['BF.LOADCHUNK', key, String(iterator), piece];
  yield [['DEL', key], load(dumpHeader(saved, saved.layers))];
  for (const { bytes } of saved.layers)
    for (const [slice] of slicesOf(bytes, 0, bytes.length)) {
      iterator += slice.length;
      if (/[^\0]/.test(slice)) yield [load(slice)];
    }
}
