// A sketch is a vector rounded to 16-bit multiples of one step. It takes half the room of 32-bit floats, and
// gives a lower bound on a distance that is so close that few documents need to be read.
//
//     step:f64 squaredLength:f64 multiples:i16[dimensions], padded to 8 bytes

import type { Vector, VectorTarget } from '../query/index.js';

const HEAD_UNITS = 8;
const MOST_STEPS = 32_767;
/** Covers the rounding of distances to 32 bits, relative to the squared lengths of both vectors. */
const ROUNDING = 1e-6;

const head = new Float64Array(2);
const headUnits = new Int16Array(head.buffer);

function paddedOf(dimensions: number): number {
  return 4 * Math.ceil(dimensions / 4);
}

export function sketchOf(vector: Vector): string {
  const units = new Int16Array(HEAD_UNITS + paddedOf(vector.length));
  let largest = 0;
  let square = 0;
  for (let i = 0; i < vector.length; i++) {
    largest = Math.max(largest, Math.abs(vector[i]));
    square += vector[i] * vector[i];
  }
  const step = largest / MOST_STEPS;
  head.set([step, square]);
  units.set(headUnits);
  for (let i = 0; i < vector.length; i++) units[HEAD_UNITS + i] = Math.floor(vector[i] / step + 0.5);
  return Buffer.from(units.buffer).latin1Slice();
}

/** Decodes the sketches in a row's value. They use the memory of `spare` if that has the right length. */
export function parseSketches(value: string, spare?: Int16Array): Int16Array {
  const units = spare?.byteLength === value.length ? spare : new Int16Array(value.length >> 1);
  Buffer.from(units.buffer).latin1Write(value, 0);
  return units;
}

/** Measures sketches against the vector of a query. */
export class Ruler {
  private readonly query: Float64Array;
  private readonly square: number;
  /** The most by which a product with a sketch is off, in steps. */
  private readonly error: number;
  private readonly isEuclidean: boolean;

  constructor({ field, vector }: VectorTarget) {
    this.query = new Float64Array(paddedOf(vector.length));
    this.query.set(vector);
    this.square = this.query.reduce((sum, x) => sum + x * x, 0);
    this.error = this.query.reduce((sum, x) => sum + Math.abs(x), 0) / 2;
    this.isEuclidean = field.metric === 'L2';
  }

  /** Returns a distance that none of the sketched vectors is nearer than. */
  leastDistance(sketches: Int16Array): number {
    let least = Number.POSITIVE_INFINITY;
    for (let at = 0; at < sketches.length; at += HEAD_UNITS + this.query.length) {
      for (let i = 0; i < HEAD_UNITS; i++) headUnits[i] = sketches[at + i];
      const product = head[0] * (productOf(this.query, sketches, at + HEAD_UNITS) + this.error);
      const squares = this.square + head[1];
      const distance = this.isEuclidean ? squares - 2 * product : 1 - ROUNDING - product;
      least = Math.min(least, distance - ROUNDING * squares);
    }
    return Number.isFinite(least) ? least : -Number.MAX_VALUE;
  }
}

/** Four sums let the processor work on four elements at a time. */
function productOf(query: Float64Array, units: Int16Array, start: number): number {
  let a = 0;
  let b = 0;
  let c = 0;
  let d = 0;
  for (let i = 0, at = start, { length } = query; i < length; i += 4, at += 4) {
    a += query[i] * units[at];
    b += query[i + 1] * units[at + 1];
    c += query[i + 2] * units[at + 2];
    d += query[i + 3] * units[at + 3];
  }
  return a + b + c + d;
}
