// The module type `MBbloom--`.

import type { ModuleData, ModuleOutput } from '../../services/data-types/index.js';
import { type Codec, Damage } from '../../services/data-types/index.js';
import { slicesOf, type Text } from '../../services/table/index.js';
import { dumpHeader, filterPayload, savedFilter } from './dumps.js';

/** Filters in earlier encodings have a hash of 32 bits. */
const BLOOM_ENCODINGS = { withOptions: 2, unchanged: 3, withGrowth: 4 } as const;
const EARLY_GROWTH = 2;

export const codec: Codec = {
  encodings: Object.values(BLOOM_ENCODINGS),
  written: BLOOM_ENCODINGS.withGrowth,
  read: filterIn,
  write: writeFilter,
};

function filterIn(data: ModuleData, encoding: number): string {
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

function writeFilter(out: ModuleOutput, payload: Text): void {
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

/** Cuts a logged BF.LOADCHUNK. Its iterator says where the piece ends. */
export function cutChunk([name, key, iterator, piece]: readonly string[], bytes: number): string[][] {
  return Array.from({ length: Math.ceil(piece.length / bytes) || 1 }, (_, i) => {
    const slice = piece.slice(i * bytes, (i + 1) * bytes);
    return [name, key, String(Number(iterator) - piece.length + i * bytes + slice.length), slice];
  });
}
