import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CommandWorkPacer } from '../../values/data-types/index.js';
import { compileGrepPredicates } from './predicates.js';

function search(word: string, pattern: string, value: string, ignoresCase = false) {
  const [test] = compileGrepPredicates([{ word, pattern }], ignoresCase);
  const steps = test(value, new CommandWorkPacer());
  for (let pauses = 0; ; pauses++) {
    const step = steps.next();
    if (step.done) return { matches: step.value, pauses };
  }
}

it('MATCH finds what the glob of its text finds, also across the end of a window', () => {
  const text = (maxLength: number) =>
    fc.string({ unit: fc.constantFrom('a', 'A', 'b', '\xc9', '\xe9'), minLength: 1, maxLength });
  const padding = fc.constantFrom(0, 65_530, 65_535);
  const agree = (needle: string, end: string, pad: number, stem: number, ignoresCase: boolean): void => {
    const [pattern, value] = ['c'.repeat(stem) + needle, '.'.repeat(pad) + 'c'.repeat(stem) + end];
    expect(search('match', pattern, value, ignoresCase).matches).toBe(
      search('glob', `*${pattern}*`, value, ignoresCase).matches,
    );
  };
  fc.assert(fc.property(text(3), text(12), padding, fc.constantFrom(0, 300), fc.boolean(), agree));
});

it('MATCH takes steps by the length of the value, and not of its text', () => {
  const value = 'a'.repeat(1 << 20);
  const { pauses } = search('match', 'b', value);
  expect(pauses).toBeGreaterThan(2);
  expect(search('match', `${'a'.repeat(300)}b`, value)).toEqual({ matches: false, pauses });
});

it('MATCH pauses within a long text', () => {
  const text = 'aA'.repeat(1 << 20);
  const { matches, pauses } = search('match', text, text.toLowerCase(), true);
  expect([matches, pauses > 5]).toEqual([true, true]);
});
