import { describe, expect, it } from 'vitest';
import { manualBreaches, pages } from './manual.js';
import { sourceFiles } from './sources.js';

const files = sourceFiles().map(({ path }) => path);

describe('the manual', () => {
  it('is short, its links lead somewhere, and the files it names are there', () => {
    expect(manualBreaches(pages(), files)).toEqual([]);
  });

  it.each([
    ['[x](docs/nowhere.md)', 'docs/nowhere.md'],
    ['[x](docs/cluster.md#nowhere)', 'docs/cluster.md#nowhere'],
    ['`storage/nowhere.ts`', 'storage/nowhere.ts'],
    ['npm run nowhere', 'npm run nowhere'],
    ['npm run bench -- nowhere', 'npm run bench -- nowhere'],
    ['x '.repeat(61), 'over 120 characters'],
    ['\n'.repeat(120), 'lines, at most 110'],
  ])('a page may not say %j', (text, expected) => {
    expect(manualBreaches([{ path: 'README.md', text: `${text}\nend` }], files).join()).toContain(expected);
  });
});
