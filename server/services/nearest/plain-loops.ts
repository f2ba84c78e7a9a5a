import { AT, GROUP, HEAD, type Loops, TERMS, type Terms } from './layout.js';

const { fround } = Math;
/** Adding this rounds a float to an integer, with halves going to the even one. */
const SHIFT = 1.5 * 2 ** 23;

/** The twin of `code-loops.wat`, for processors whose vector instructions WebAssembly does not accept. */
export class PlainLoops implements Loops {
  private readonly i8: Int8Array;
  private readonly i16: Int16Array;
  private readonly u16: Uint16Array;
  private readonly f32: Float32Array;
  private readonly f64: Float64Array;

  constructor(memory: ArrayBuffer) {
    this.i8 = new Int8Array(memory);
    this.i16 = new Int16Array(memory);
    this.u16 = new Uint16Array(memory);
    this.f32 = new Float32Array(memory);
    this.f64 = new Float64Array(memory);
  }

  widen16(end: number, from: number): void {
    this.f32.set(this.i16.subarray(from / 2, from / 2 + end / 4));
  }

  widen8(end: number, from: number): void {
    this.f32.set(this.i8.subarray(from, from + end / 4));
  }

  square(end: number): number {
    const { f32 } = this;
    let sum = 0;
    for (let i = 0; i < end >> 2; i++) sum += f32[i] * f32[i];
    return sum;
  }

  centre(end: number, scale: number, centre: number, weights: number): number {
    const { f32 } = this;
    let most = 0;
    for (let i = 0; i < end >> 2; i++) {
      f32[i] = fround(fround(f32[i] * fround(scale)) - f32[(centre >> 2) + i]) / f32[(weights >> 2) + i];
      if (Math.abs(f32[i]) > most) most = Math.abs(f32[i]);
    }
    return most;
  }

  round(end: number, step: number, weights: number, code: number): void {
    const { f32, i8 } = this;
    const inverse = fround(1 / step);
    let kept = 0;
    let lost = 0;
    for (let i = 0; i < end >> 2; i++) {
      const multiple = fround(fround(f32[i] * inverse) + SHIFT) - SHIFT;
      const weight = f32[(weights >> 2) + i];
      i8[code + i] = multiple;
      kept += (multiple * step * weight) ** 2;
      lost += ((f32[i] - multiple * step) * weight) ** 2;
    }
    this.f64[0] = kept;
    this.f64[1] = lost;
  }

  multiply(end: number, factors: number): void {
    const { f32 } = this;
    for (let i = 0; i < end >> 2; i++) f32[i] *= f32[(factors >> 2) + i];
  }

  hadamard(end: number): void {
    const { f32 } = this;
    for (let half = 1; half < end >> 2; half *= 2)
      for (let i = 0; i < end >> 2; i = (i + half + 1) & ~half) {
        const other = f32[i + half];
        f32[i + half] = f32[i] - other;
        f32[i] += other;
      }
  }

  signs(end: number, to: number): number {
    const { f32, i8 } = this;
    let sum = 0;
    i8.fill(0, to, to + (end >> 5));
    for (let i = 0; i < end >> 2; i++) {
      i8[to + (i >> 3)] |= (i8[4 * i + 3] >>> 31) << (i & 7);
      sum += Math.abs(f32[i]);
    }
    return sum;
  }

  tally(signs: number, signBytes: number, count: number, tables: number): void {
    const { i8, u16 } = this;
    for (let i = 0; i < count; i++) {
      const first = signs + (i - (i % GROUP)) * signBytes + (i % GROUP);
      let sum = 0;
      for (let row = 0, table = tables; row < signBytes; row++, table += 32) {
        const byte = i8[first + GROUP * row];
        sum += i8[table + (byte & 15)] + i8[table + 16 + ((byte >> 4) & 15)];
      }
      u16[AT.sums / 2 + i] = sum;
    }
  }

  sift(heads: number, first: number, count: number, cut: number): number {
    const { u16, f32, f64 } = this;
    const { querySquare, perApart, perSquare, base, perSum, sumBase, margin } = this.terms();
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const head = heads + (first + i) * HEAD.bytes;
      const length = f32[(head + HEAD.length) >> 2];
      const product = f32[(head + HEAD.factor) >> 2] * (perSum * u16[AT.sums / 2 + i] - sumBase);
      const apart = querySquare + length * (length - margin) - product;
      const estimate = base + (perApart * apart - perSquare * f64[(head + HEAD.square) >> 3]);
      if (!(estimate > cut)) u16[kept++] = first + i;
    }
    return kept;
  }

  measure(heads: number, codes: number, width: number, count: number, cut: number): number {
    const { u16, f32, f64 } = this;
    const { querySquare, perProduct, rounding, caution, perApart, perSquare, base } = this.terms();
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const slot = u16[i];
      const head = heads + slot * HEAD.bytes;
      const length = f32[(head + HEAD.length) >> 2];
      const error = f32[(head + HEAD.error) >> 2];
      const product = perProduct * f32[(head + HEAD.step) >> 2] * this.product(codes + slot * width, width);
      const apart = Math.sqrt(Math.max(0, querySquare + length * (length - rounding) - product));
      const least = Math.max(0, apart - error) * (apart - caution * error);
      const bound = base + (perApart * least - perSquare * f64[(head + HEAD.square) >> 3]);
      if (bound > cut) continue;
      u16[kept] = slot;
      f64[AT.bounds / 8 + kept++] = bound;
    }
    return kept;
  }

  private product(code: number, width: number): number {
    const { i8, i16 } = this;
    let sum = 0;
    for (let i = code, j = AT.query >> 1; i < code + width; i += 4, j += 4) {
      const two = Math.imul(i8[i], i16[j]) + Math.imul(i8[i + 1], i16[j + 1]);
      sum = (sum + two + Math.imul(i8[i + 2], i16[j + 2]) + Math.imul(i8[i + 3], i16[j + 3])) | 0;
    }
    return sum;
  }

  private terms(): Terms {
    return Object.fromEntries(TERMS.map((name, i) => [name, this.f64[AT.terms / 8 + i]])) as Terms;
  }
}
