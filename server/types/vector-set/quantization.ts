// Redis computes with floats of four bytes. Each `fround` and the order of each sum here are needed to get
// the same bits.

import { bytesOf, floatsOf } from './floats.js';
import type { Header, Quantization, StoredVector } from './layout.js';

const { fround } = Math;

/** Scales the vector to length 1, and rounds it. A vector of zeros has the norm 1. */
export function quantize(values: Float32Array, quantization: Quantization): StoredVector {
  const norm = normOf(values) || (values.some(Number.isNaN) ? Number.NaN : 1);
  const unit = new Float32Array(values.length);
  for (let i = 0; i < unit.length; i++) unit[i] = values[i] / norm;
  if (quantization === 'int8') return inBytes(unit, norm);
  return { bytes: quantization === 'f32' ? bytesOf(unit) : signsOf(unit), norm, range: 0 };
}

export function normOf(values: Float32Array): number {
  const { length } = values;
  let sum = 0;
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    let four = 0;
    for (let j = i; j < i + 4; j++) four = fround(four + fround(values[j] * values[j]));
    sum = fround(sum + four);
  }
  for (; i < length; i++) sum = fround(sum + fround(values[i] * values[i]));
  return fround(Math.sqrt(sum));
}

function inBytes(unit: Float32Array, norm: number): StoredVector {
  let range = 0;
  for (const value of unit) if (Math.abs(value) > range) range = Math.abs(value);
  const codes = new Int8Array(unit.length);
  const scale = fround(127 / range);
  for (let i = 0; range > 0 && i < unit.length; i++) {
    const scaled = fround(unit[i] * scale);
    // Halves round away from zero.
    codes[i] = scaled < 0 ? -Math.round(-scaled) : Math.round(scaled);
  }
  return { bytes: bytesOf(codes), norm, range };
}

function signsOf(unit: Float32Array): string {
  const bits = new Uint8Array(Math.ceil(unit.length / 64) * 8);
  for (let i = 0; i < unit.length; i++) if (unit[i] > 0) bits[i >>> 3] |= 1 << (i & 7);
  return bytesOf(bits);
}

/** Returns the vector as VEMB shows it. Of a binary one only the signs are left. */
export function restore(
  { bytes, norm, range }: StoredVector,
  { quantization, dimensions }: Header,
): Float32Array {
  if (quantization === 'f32') return floatsOf(bytes).map((value) => value * norm);
  const values = new Float32Array(dimensions);
  for (let i = 0; i < dimensions; i++)
    if (quantization === 'bin') values[i] = (bytes.charCodeAt(i >>> 3) >>> (i & 7)) & 1 ? 1 : -1;
    else values[i] = fround(fround(signedAt(bytes, i) * range) / 127) * norm;
  return values;
}

export function signedAt(bytes: string, at: number): number {
  return (bytes.charCodeAt(at) << 24) >> 24;
}
