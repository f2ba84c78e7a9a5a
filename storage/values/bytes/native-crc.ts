import { createRequire } from 'node:module';

type NativeCrc = typeof import('@node-rs/crc32');

/** It is loaded on first use, so that tools which check no data start without it. */
let library: NativeCrc | null | undefined;

/** Returns the checksums that use the processor's own instructions, or null if they are not installed. */
export function nativeCrc(): NativeCrc | null {
  if (library === undefined) library = load();
  return library;
}

function load(): NativeCrc | null {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32') as NativeCrc;
  } catch {
    // The library has no binary for some platforms, and `npm install --omit=optional` leaves it out.
    return null;
  }
}
