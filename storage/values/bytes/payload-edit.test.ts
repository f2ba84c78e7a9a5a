import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { applyPayloadEdit, computePayloadEdit, fullReplacementEdit } from './payload-edit.js';

const TEXT = Array.from({ length: 20_000 }, (_, i) => String.fromCharCode(((i * i) >> 3) & 0xff)).join('');

function spliced(text: string, at: number, removed: number, added: string): string {
  return text.slice(0, at) + added + text.slice(at + removed);
}

it('an edit gives the payload that it was made for', async () => {
  const splice = fc.tuple(fc.nat(2100), fc.nat(40), fc.string({ maxLength: 40 }));
  await fc.assert(
    fc.property(fc.nat(2000), fc.array(splice, { maxLength: 4 }), (length, splices) => {
      const before = TEXT.slice(0, length);
      const after = splices.reduce((text, one) => spliced(text, ...one), before);
      expect(applyPayloadEdit(before, computePayloadEdit(before, after) ?? fullReplacementEdit(after))).toBe(
        after,
      );
    }),
  );
});

it.each([
  ['nothing', TEXT],
  ['two bytes far apart', spliced(spliced(TEXT, 15, 1, 'x'), 19_000, 1, 'y')],
  ['an added end', `${TEXT}more`],
  ['a head and an insertion', spliced(spliced(TEXT, 15, 1, 'x'), 9000, 0, 'inserted')],
  ['a removal', spliced(TEXT, 9000, 3000, '')],
])('the edit for %s is short', (_, after) => {
  const edit = computePayloadEdit(TEXT, after)!;
  expect([edit.length < 200, applyPayloadEdit(TEXT, edit)]).toEqual([true, after]);
});

it('another value has no edit', () => {
  expect(computePayloadEdit(TEXT, 'x'.repeat(TEXT.length))).toBeUndefined();
  expect(computePayloadEdit(TEXT, TEXT + TEXT)).toBeUndefined();
});

it.each(['more', ''])('an edit that adds "%s" does not apply to another payload', (end) => {
  const edit = computePayloadEdit(TEXT, TEXT + end)!;
  expect(applyPayloadEdit(spliced(TEXT, 15, 1, 'x'), edit)).toBeUndefined();
  expect(applyPayloadEdit(TEXT.slice(0, 100), edit)).toBeUndefined();
});
