import { LargeVersion } from './collections/collection-version.js';
import { type Run, raiseSparse, runsOf, zeroRuns } from './sketch-runs.js';
import { STRING, type VersionType } from './version-type.js';

/**
 * A HyperLogLog has 16,384 registers of 6 bits, stored in a string in Redis's format (`src/hyperloglog.c`). A
 * 16-byte header selects the encoding: dense lists all registers, and sparse lists runs of equal ones while
 * that is short.
 */
export const REGISTERS = 16384;
const HEADER_BYTES = 16;
const MAGIC = 'HYLL';
const DENSE = 0;
const SPARSE = 1;
const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8;
/** Redis's `hll-sparse-max-bytes`. */
const MOST_SPARSE_BYTES = 3000;
/** The header offset of the cached cardinality estimate. The estimate's highest bit marks it as stale. */
const ESTIMATE_AT = 8;
const ESTIMATE_END = 16;
const STALE = 0x80;

/** Whether the version is a string with the header and the length of a HyperLogLog. */
export function isSketch(version: { readonly type: VersionType; readonly payload: string }): boolean {
  // Skip large versions, because reading their payload would build the whole value.
  if (version.type !== STRING || version instanceof LargeVersion) return false;
  const { payload } = version;
  if (payload.length < HEADER_BYTES || !payload.startsWith(MAGIC)) return false;
  const encoding = payload.charCodeAt(MAGIC.length);
  return encoding === SPARSE || (encoding === DENSE && payload.length === DENSE_BYTES);
}

/** Thrown if the runs of a sparse HyperLogLog do not add up to the number of registers. */
export class DamagedSketch extends Error {}

/** A decoded, mutable HyperLogLog. */
export class Sketch {
  private constructor(
    private header: Buffer,
    /**
     * The registers in dense encoding, or undefined if sparse. One spare byte lets the last register be read
     * like the others.
     */
    private dense: Buffer | undefined,
    /** The bytes of the sparse encoding. Empty if the encoding is dense. */
    private runs: number[],
  ) {}

  static empty(): Sketch {
    const header = Buffer.alloc(HEADER_BYTES);
    header.latin1Write(MAGIC);
    header[MAGIC.length] = SPARSE;
    return new Sketch(header, undefined, zeroRuns(REGISTERS));
  }

  /** Decodes a payload that `isSketch` has accepted. */
  static of(payload: string): Sketch {
    const bytes = Buffer.from(payload, 'latin1');
    const header = bytes.subarray(0, HEADER_BYTES);
    if (header[MAGIC.length] === SPARSE)
      return new Sketch(header, undefined, [...bytes.subarray(HEADER_BYTES)]);
    return new Sketch(header, Buffer.concat([bytes.subarray(HEADER_BYTES), Buffer.alloc(1)]), []);
  }

  get isDense(): boolean {
    return this.dense !== undefined;
  }

  /** The cached cardinality estimate, or undefined if registers have changed since it was computed. */
  get estimate(): bigint | undefined {
    const { header } = this;
    return (header[ESTIMATE_END - 1] & STALE) === 0 ? header.readBigUInt64LE(ESTIMATE_AT) : undefined;
  }

  /** Marks the cached estimate as stale. */
  forgetEstimate(): void {
    this.header[ESTIMATE_END - 1] |= STALE;
  }

  get payload(): string {
    const { header, dense, runs } = this;
    if (dense === undefined) return header.latin1Slice() + Buffer.from(runs).latin1Slice();
    return header.latin1Slice() + dense.latin1Slice(0, dense.length - 1);
  }

  /** Returns the runs of the sparse encoding. A dense HyperLogLog has none. */
  sparseRuns(): Iterable<Run> {
    return runsOf(this.runs);
  }

  registers(): Uint8Array {
    const all = new Uint8Array(REGISTERS);
    const { dense } = this;
    if (dense !== undefined) {
      for (let i = 0; i < REGISTERS; i++) all[i] = this.denseRegister(i);
      return all;
    }
    let at = 0;
    for (const { value, length } of runsOf(this.runs)) {
      if (at + length > REGISTERS) throw new DamagedSketch();
      if (value > 0) all.fill(value, at, at + length);
      at += length;
    }
    if (at !== REGISTERS) throw new DamagedSketch();
    return all;
  }

  /** Raises the register to `value`. Returns false if it was already that high. */
  raise(register: number, value: number): boolean {
    if (this.dense === undefined) {
      const outcome = raiseSparse(this.runs, register, value, MOST_SPARSE_BYTES - HEADER_BYTES);
      if (outcome === 'damaged') throw new DamagedSketch();
      if (outcome !== 'too large') return outcome === 'raised';
      this.makeDense();
    }
    if (this.denseRegister(register) >= value) return false;
    this.setDense(register, value);
    return true;
  }

  makeDense(): void {
    if (this.dense !== undefined) return;
    const registers = this.registers();
    this.dense = Buffer.alloc(DENSE_BYTES - HEADER_BYTES + 1);
    registers.forEach((value, i) => {
      if (value > 0) this.setDense(i, value);
    });
    this.runs = [];
    this.header[MAGIC.length] = DENSE;
  }

  private denseRegister(index: number): number {
    const bit = index * 6;
    const at = bit >> 3;
    const dense = this.dense!;
    return ((dense[at] | (dense[at + 1] << 8)) >> (bit & 7)) & 63;
  }

  private setDense(index: number, value: number): void {
    const bit = index * 6;
    const at = bit >> 3;
    const dense = this.dense!;
    const mask = 63 << (bit & 7);
    const both = ((dense[at] | (dense[at + 1] << 8)) & ~mask) | (value << (bit & 7));
    dense[at] = both;
    dense[at + 1] = both >> 8;
  }
}

/**
 * Merges encoded HyperLogLogs by taking the maximum of each register. Returns undefined if one is damaged.
 */
export function unionOfSketches([first, ...rest]: readonly string[]): string | undefined {
  try {
    const union = Sketch.of(first);
    for (const payload of rest)
      Sketch.of(payload)
        .registers()
        .forEach((value, register) => {
          if (value > 0) union.raise(register, value);
        });
    union.forgetEstimate();
    return union.payload;
  } catch (error) {
    if (error instanceof DamagedSketch) return undefined;
    throw error;
  }
}
