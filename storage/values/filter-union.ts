// Promise: the union of concurrent Bloom filters has every item of each. Every layer of an older filter is
// either combined bit by bit with a layer of the same shape, or added whole.

import { ChunkedString, type RangeWrite } from './chunked-string.js';
import { chunksOf, LargeVersion } from './collections/collection-version.js';
import { Span } from './collections/span.js';
import type { Dot } from './context.js';
import { endOfLayers, headerWrite, type Layer, layersIn, nextLayer } from './filter-layout.js';
import type { Version } from './key-record.js';
import { BLOOM_FILTER } from './version-type.js';
import type { WriterTable } from './writers.js';

/**
 * A combined layer may have this many times its capacity, which about doubles its false positives. Beyond
 * that they rise steeply, so the two layers stay apart.
 */
const MOST_LOAD = 1.1;
const SLICE_BYTES = 64 * 1024;

type Range = readonly [start: number, end: number];

/** The union as clients see it. It is never stored: the next write makes a version of its `chunks`. */
class UnitedFilter extends LargeVersion {
  constructor(
    { writer, hlc, expireAt, stamps }: Version,
    private readonly united: ChunkedString,
    writers: WriterTable,
  ) {
    super(writer, hlc, BLOOM_FILTER, expireAt, { context: [], elements: united.elements }, writers, stamps);
  }

  override get chunks(): ChunkedString {
    return this.united;
  }
}

/** Caches the unions by sibling list, because every command on the key needs the same one. */
const known = new WeakMap<
  readonly Version[],
  { readonly count: number; readonly span: Span; readonly chunks: ChunkedString }
>();

/** Returns `shown` with the items of all `filters`, which are among `siblings`. The first is the newest. */
export function unitedFilter(
  shown: Version,
  filters: readonly Version[],
  siblings: readonly Version[],
  writers: WriterTable,
): Version {
  let union = known.get(siblings);
  if (union?.count !== filters.length || !union.span.includes(0)) {
    const all = filters.map((one) => chunksOf(one) ?? ChunkedString.of(one.payload, one, BLOOM_FILTER));
    const chunks = all.reduce((into, other) => withFilter(into, other, shown));
    union = { count: filters.length, span: new Span(all.map(({ elements }) => elements)), chunks };
    known.set(siblings, union);
  }
  return new UnitedFilter(shown, union.chunks, writers);
}

function withFilter(start: ChunkedString, other: ChunkedString, dot: Dot): ChunkedString {
  const differing = start.rangesApartFrom(other);
  const layers = layersIn(start);
  let into = start;
  for (const theirs of layersIn(other)) {
    const [nearest] = layers
      .filter((own) => haveOneShape(own, theirs))
      .map((own) => combined(into, own, other, theirs, own.at === theirs.at ? differing : slicesOf(theirs)))
      .sort((a, b) => a.gained - b.gained);
    if (nearest?.gained === 0) continue;
    const fits = nearest !== undefined && nearest.layer.size <= MOST_LOAD * theirs.capacity;
    const layer = fits ? nearest.layer : nextLayer(layers, theirs);
    layers[fits ? layers.findIndex(({ at }) => at === layer.at) : layers.length] = layer;
    const patches = fits ? nearest.patches : copying(other, theirs, layer.at);
    into = into.merged([headerWrite(layer)], endOfLayers(layers), dot).merged(patches, 0, dot);
  }
  return into;
}

function haveOneShape(a: Layer, b: Layer): boolean {
  return a.bits === b.bits && a.n2 === b.n2 && a.hashes === b.hashes && a.capacity === b.capacity;
}

function* slicesOf({ at, bits }: Layer): Iterable<Range> {
  const end = at + bits / 8;
  for (let start = at; start < end; start += SLICE_BYTES) yield [start, Math.min(end, start + SLICE_BYTES)];
}

function* copying(from: ChunkedString, layer: Layer, to: number): Iterable<RangeWrite> {
  for (const [start, end] of slicesOf(layer)) yield [start - layer.at + to, from.slice(start, end)];
}

interface Combined {
  readonly layer: Layer;
  readonly patches: readonly RangeWrite[];
  /** The number of bits that only the other layer had. */
  readonly gained: number;
}

/** Adds the bits of `theirs` to `own`. The layers are equal outside these ranges of `other`. */
function combined(
  into: ChunkedString,
  own: Layer,
  other: ChunkedString,
  theirs: Layer,
  ranges: Iterable<Range>,
): Combined {
  const shift = own.at - theirs.at;
  const patches: RangeWrite[] = [];
  let gained = 0;
  let hasOwnBits = false;
  for (const range of ranges) {
    const [start, end] = [Math.max(range[0], theirs.at), Math.min(range[1], theirs.at + theirs.bits / 8)];
    if (start >= end) continue;
    const bytes = Buffer.from(into.slice(start + shift, end + shift), 'latin1');
    const added = other.slice(start, end);
    const before = gained;
    for (let i = 0; i < bytes.length; i++) {
      const byte = added.charCodeAt(i);
      for (let fresh = byte & ~bytes[i]; fresh !== 0; fresh &= fresh - 1) gained++;
      bytes[i] |= byte;
      hasOwnBits ||= bytes[i] !== byte;
    }
    if (gained > before) patches.push([start + shift, bytes.latin1Slice()]);
  }
  const size = Math.max(
    theirs.size,
    hasOwnBits ? Math.min(sizeWith(own, gained), own.size + theirs.size) : 0,
  );
  return { layer: { ...own, size }, patches, gained };
}

/** Estimates a layer's items after it has gained bits, from the share of zeros that so many items leave. */
function sizeWith({ size, bits, hashes }: Layer, gained: number): number {
  const zeros = Math.max(0, Math.exp((-hashes * size) / bits) - gained / bits);
  return Math.max(size + 1, Math.round((-bits / hashes) * Math.log(zeros)));
}
