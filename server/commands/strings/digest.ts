import { createRequire } from 'node:module';

type Xxhash = typeof import('@node-rs/xxhash');

/**
 * Loaded by the first digest: most nodes never make one, and the library is native code that takes time and
 * memory.
 */
let xxhash: Xxhash | undefined;

/** XXH3 of 64 bits without a seed, in sixteen hexadecimal digits: what DIGEST, IFDEQ and IFDNE go by. */
export function digestOf(text: string): string {
  xxhash ??= createRequire(import.meta.url)('@node-rs/xxhash') as Xxhash;
  return xxhash.xxh3.xxh64(Buffer.from(text, 'latin1')).toString(16).padStart(16, '0');
}
