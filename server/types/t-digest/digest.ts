// Encodes, decodes and updates the stored form of a t-digest. README.md describes the layout, which is on
// disk and must never change.

import type { RangeWrite } from '../../../storage/values/index.js';
import type { SliceableText } from '../../command-table/index.js';
import { CommandError, Refusal } from '../../protocol/resp/index.js';
import { CommandWorkPacer, type PausableSteps, runStepsToEnd } from '../../values/data-types/index.js';
import {
  type Centroids,
  centroidsOfValues,
  compressCentroids,
  EMPTY_T_DIGEST_CENTROIDS,
  sliceCentroids,
  totalCentroidWeight,
} from './centroids.js';

export const T_DIGEST_TYPE_ID = 14;

/** A higher compression is refused, because each estimate sorts up to six times as many values. */
export const MAX_T_DIGEST_COMPRESSION = 100_000;
/** Redis counts the values in 64 bits. Only merging a digest with itself again and again gets there. */
export const MAX_T_DIGEST_WEIGHT = 2 ** 63;

const OVERFLOW = 'ERR T-Digest: overflow detected';

const NUMBER_BYTES = 8;
const HEADER_NUMBERS = 6;
const HEADER_BYTES = HEADER_NUMBERS * NUMBER_BYTES;

export interface TDigestHeader {
  readonly compression: number;
  readonly min: number;
  readonly max: number;
  readonly compressions: number;
  /** The number of centroids, and their weight. */
  readonly merged: number;
  readonly mergedWeight: number;
}

/** A digest with all its values in centroids. */
export interface MergedTDigest extends Omit<TDigestHeader, 'merged' | 'mergedWeight'> {
  readonly centroids: Centroids;
}

export function tDigestCapacity(compression: number): number {
  return 6 * Math.floor(compression) + 10;
}

export function emptyTDigest(compression: number): MergedTDigest {
  if (compression > MAX_T_DIGEST_COMPRESSION)
    throw new Refusal(`ERR the compression of a t-digest can be at most ${MAX_T_DIGEST_COMPRESSION}`);
  const max = -Number.MAX_VALUE;
  return { compression, min: Number.MAX_VALUE, max, compressions: 0, centroids: EMPTY_T_DIGEST_CENTROIDS };
}

export function encodeTDigest(
  digest: MergedTDigest,
  buffer: Float64Array = EMPTY_T_DIGEST_CENTROIDS.means,
): string {
  const { means, weights } = digest.centroids;
  const header = headerText({
    ...digest,
    merged: means.length,
    mergedWeight: totalCentroidWeight(digest.centroids),
  });
  return header + textOf(means) + textOf(weights) + textOf(buffer);
}

/** A stored t-digest. Opening one reads only its header. */
export class TDigest {
  readonly header: TDigestHeader;
  /** The number of values that wait behind the centroids. */
  readonly buffered: number;
  private readonly bufferAt: number;

  constructor(readonly payload: SliceableText) {
    const [compression, min, max, compressions, merged, mergedWeight] = this.numbers(0, HEADER_NUMBERS);
    this.header = { compression, min, max, compressions, merged, mergedWeight };
    this.bufferAt = HEADER_BYTES + 2 * merged * NUMBER_BYTES;
    this.buffered = (payload.length - this.bufferAt) / NUMBER_BYTES;
  }

  get observations(): number {
    return this.header.mergedWeight + this.buffered;
  }

  /** Whether every value is still a point of its own. */
  get isExact(): boolean {
    return this.header.merged === this.header.mergedWeight;
  }

  merged(): MergedTDigest {
    return runStepsToEnd(this.merging());
  }

  /** An exact digest unites no values here, so that its estimates are exact. */
  *merging(): PausableSteps<MergedTDigest> {
    const { header, buffered } = this;
    const centroids = this.centroids();
    if (buffered === 0) return { ...header, centroids };
    const pace = new CommandWorkPacer();
    const values = this.buffer();
    if (pace.isDueAfter(header.merged + buffered)) yield;
    const sorted = centroidsOfValues(values);
    if (pace.isDueAfter(buffered)) yield;
    const compression = this.isExact ? Number.POSITIVE_INFINITY : header.compression;
    return { ...header, centroids: compressCentroids(centroids, sorted, compression) };
  }

  /** Returns patches if the values fit into the buffer, and otherwise a new payload. */
  *adding(values: readonly number[]): PausableSteps<RangeWrite[] | string> {
    const { header, payload, buffered } = this;
    let { min, max } = header;
    for (const value of values) {
      if (value < min) min = value;
      if (value > max) max = value;
    }
    if (buffered + values.length <= roomBeside(header.merged, header.compression)) {
      const appended: RangeWrite = [payload.length, textOf(Float64Array.from(values))];
      if (min === header.min && max === header.max) return [appended];
      return [[0, headerText({ ...header, min, max })], appended];
    }
    let waiting = new Float64Array(buffered + values.length);
    waiting.set(this.buffer());
    waiting.set(values, buffered);
    let digest: MergedTDigest = { ...header, min, max, centroids: this.centroids() };
    const pace = new CommandWorkPacer();
    for (let room = roomIn(digest); waiting.length > room; room = roomIn(digest)) {
      digest = withCentroids(digest, centroidsOfValues(waiting.subarray(0, room)));
      waiting = waiting.subarray(room);
      if (pace.isDueAfter(tDigestCapacity(header.compression))) yield;
    }
    return encodeTDigest(digest, waiting);
  }

  private centroids(): Centroids {
    const { merged } = this.header;
    const numbers = this.numbers(HEADER_BYTES, 2 * merged);
    return { means: numbers.subarray(0, merged), weights: numbers.subarray(merged) };
  }

  private buffer(): Float64Array {
    return this.numbers(this.bufferAt, this.buffered);
  }

  private numbers(at: number, count: number): Float64Array {
    const bytes = Buffer.from(this.payload.slice(at, at + count * NUMBER_BYTES), 'latin1');
    const numbers = new Float64Array(count);
    for (let i = 0; i < count; i++) numbers[i] = bytes.readDoubleLE(i * NUMBER_BYTES);
    return numbers;
  }
}

/**
 * Adds another digest's centroids, as many at a time as Redis's buffer would take. With `staysExact`, none of
 * them are united.
 */
export function* mergeIntoTDigest(
  into: MergedTDigest,
  added: Centroids,
  staysExact = false,
): PausableSteps<MergedTDigest> {
  if (totalCentroidWeight(into.centroids) + totalCentroidWeight(added) >= MAX_T_DIGEST_WEIGHT)
    throw new CommandError(OVERFLOW);
  const { means } = added;
  if (means.length === 0) return into;
  let digest = { ...into, min: Math.min(into.min, means[0]), max: Math.max(into.max, means.at(-1)!) };
  if (staysExact)
    return { ...digest, centroids: compressCentroids(into.centroids, added, Number.POSITIVE_INFINITY) };
  const pace = new CommandWorkPacer();
  for (let at = 0, end = 0; at < means.length; at = end) {
    end = at + roomIn(digest);
    digest = withCentroids(digest, sliceCentroids(added, at, end));
    if (pace.isDueAfter(tDigestCapacity(digest.compression))) yield;
  }
  return digest;
}

/** At a tiny compression, huge weights can fill all places with centroids that do not unite. */
function withCentroids(digest: MergedTDigest, added: Centroids): MergedTDigest {
  const centroids = compressCentroids(digest.centroids, added, digest.compression);
  if (roomBeside(centroids.means.length, digest.compression) === 0) throw new CommandError(OVERFLOW);
  return { ...digest, centroids, compressions: digest.compressions + 1 };
}

function roomIn({ centroids, compression }: MergedTDigest): number {
  return roomBeside(centroids.means.length, compression);
}

/** Redis merges when one place is left. A dump may have filled all places with centroids. */
function roomBeside(centroids: number, compression: number): number {
  return Math.max(0, tDigestCapacity(compression) - 1 - centroids);
}

function headerText({ compression, min, max, compressions, merged, mergedWeight }: TDigestHeader): string {
  return textOf(Float64Array.of(compression, min, max, compressions, merged, mergedWeight));
}

function textOf(numbers: Float64Array): string {
  const bytes = Buffer.allocUnsafe(numbers.length * NUMBER_BYTES);
  for (let i = 0; i < numbers.length; i++) bytes.writeDoubleLE(numbers[i], i * NUMBER_BYTES);
  return bytes.latin1Slice();
}
