import * as fc from 'fast-check';
import murmurhash from 'murmurhash';
import { expect, it } from 'vitest';
import { murmur32 } from './murmur32.js';

it('gives the hashes of the murmurhash package for any bytes and seed', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 20 }), fc.nat(), (bytes, seed) => {
      expect(murmur32(Buffer.from(bytes).latin1Slice(), seed)).toBe(murmurhash.v2(bytes, seed));
    }),
  );
});
