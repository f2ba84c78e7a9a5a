import { createRequire } from 'node:module';
import zlib from 'node:zlib';
import { Slices } from './slices.js';

type Crc32 = (bytes: Buffer, seed: number) => number;

/** From this length on, the library uses the processor's carry-less multiplication instead of tables. */
const WIDE_BYTES = 128;

const checked = new Slices();
/** It is loaded on first use, so that tools which check no data start without it. */
let wide: Crc32 | undefined;

/** Returns the same CRC-32 as zlib, and several times faster for long inputs. */
export function crc32(bytes: Buffer, seed = 0): number {
  if (bytes.length < WIDE_BYTES) return zlib.crc32(bytes, seed);
  wide ??= loadWide();
  return wide(bytes, seed);
}

/** The CRC-32 of a part of a buffer. */
export function checksum(bytes: Buffer, start: number, end: number, seed = 0): number {
  return crc32(checked.of(bytes, start, end), seed);
}

function loadWide(): Crc32 {
  try {
    return (createRequire(import.meta.url)('@node-rs/crc32') as typeof import('@node-rs/crc32')).crc32;
  } catch {
    // The library has no binary for some platforms, and `npm install --omit=optional` leaves it out.
    return zlib.crc32;
  }
}
