import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { packStrings, unpackStrings } from './string-list.js';

const byte = fc.oneof(
  fc.constantFrom('\n', ' ', '0', '9'),
  fc.nat(255).map((code) => String.fromCharCode(code)),
);
const strings = fc.array(
  fc.array(byte, { maxLength: 20 }).map((bytes) => bytes.join('')),
  { maxLength: 8 },
);

it('a list of strings is decoded unchanged, whatever bytes they have', async () => {
  await fc.assert(
    fc.property(strings, (list) => {
      expect(unpackStrings(packStrings(list)!)).toEqual(list);
    }),
  );
});

it('an empty list differs from a list of one empty string', () => {
  expect(unpackStrings(packStrings([])!)).toEqual([]);
  expect(unpackStrings(packStrings([''])!)).toEqual(['']);
});

it('a string too long for V8 is not made', () => {
  const long = 'x'.repeat(2 ** 28);
  expect(packStrings([long, long])).toBeUndefined();
});

it('a short part of a long string does not keep the whole in memory', () => {
  setFlagsFromString('--expose_gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  const before = process.memoryUsage().heapUsed;
  const kept = Array.from({ length: 100 }, (_, i) => {
    const [key] = unpackStrings(packStrings([`a key of some length ${i}`, 'x'.repeat(1_000_000)])!)!;
    return key;
  });
  collect();
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(20_000_000);
  expect(kept[7]).toBe('a key of some length 7');
});

describe('is undefined when garbled', () => {
  it('cut off anywhere, or longer than it says', async () => {
    await fc.assert(
      fc.property(strings, byte, (list, extra) => {
        const packed = packStrings(list)!;
        for (let end = 0; end < packed.length; end++)
          expect(unpackStrings(packed.slice(0, end))).toBeUndefined();
        expect(unpackStrings(packed + extra)).toBeUndefined();
      }),
    );
  });

  it.each([
    '',
    '3',
    '3 abc',
    '3 \nab',
    '3 \nabcd',
    '3\n',
    '3\nabc',
    '-3 \nabc',
    'x\n',
    ' \n',
    '1  \na',
    '99999999999999999999 \n',
  ])('%j', (packed) => expect(unpackStrings(packed)).toBeUndefined());
});
