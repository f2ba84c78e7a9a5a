import fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseJson } from './canonical.js';
import { DocumentCache } from './documents.js';
import { Draft } from './draft.js';
import { Budget } from './limits.js';
import { merged } from './members.js';
import { parsePath } from './path.js';
import { printJson } from './print.js';
import { selectMatches } from './select.js';
import { treeBytesOf } from './stored-text.js';
import { documents, paths } from './values.test-support.js';

it('an edit gives the text of the new tree, and leaves the old tree as it was', () => {
  const cache = new DocumentCache(1 << 20);
  const edits = fc.array(fc.tuple(paths, documents, fc.constantFrom('remove', 'merge', 0, 1, 9)), {
    maxLength: 4,
  });
  const property = fc.property(documents, edits, (text, all) => {
    for (const [path, json, how] of all) {
      const [old, budget, value] = [cache.open(text), new Budget(), parseJson(json)];
      const draft = new Draft(old.root, budget);
      const matches = selectMatches(parsePath(path).segments, old.root, budget);
      if (how === 'remove') draft.remove(matches);
      else
        draft.each(matches, (one, match) => {
          if (how === 'merge') draft.set(match, merged(one, value, budget));
          else if (Array.isArray(one)) draft.set(match, [...one.slice(0, +how), value, ...one.slice(+how)]);
        });
      const next = cache.edit(old, draft.root, json.length, budget);
      expect(next.text).toBe(printJson(draft.root));
      expect(next.treeBytes).toBe(treeBytesOf(next.text));
      expect(printJson(old.root)).toBe(text);
      text = next.text;
    }
  });
  fc.assert(property, { numRuns: 2000 });
});

it('keeps a hot document parsed, and drops a cold one', () => {
  const cache = new DocumentCache(2000);
  const [hot, cold] = [cache.open('["hot"]'), cache.open('["cold"]')];
  for (let i = 0; i < 100; i++) {
    cache.open(`[${i}]`);
    expect(cache.open('["hot"]')).toBe(hot);
  }
  expect(cache.open('["cold"]')).not.toBe(cold);
});

it('counts a cached tree like a new one', () => {
  const cache = new DocumentCache(2000);
  const budgets = [new Budget(), new Budget()];
  for (const budget of budgets) cache.open('[{},{}]', budget);
  expect(budgets.map(({ held }) => held)).toEqual([treeBytesOf('[{},{}]'), treeBytesOf('[{},{}]')]);
});

it('many edits of one document do not push the others out', () => {
  const cache = new DocumentCache(10_000);
  const other = cache.open('["other"]');
  for (let i = 0; i < 200; i++) cache.edit(cache.open(`[${i}]`), [i + 1], 100, new Budget());
  expect(cache.open('["other"]')).toBe(other);
});
