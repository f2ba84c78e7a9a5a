import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { commandsOf, emptied, head, withSection } from './report.js';
import { speedTable } from './speed-table.js';

const MACHINE = '2 cores, 8 GiB.';

describe('saving a section', () => {
  const page = (jobs: string): string =>
    `Measured on ${MACHINE}\n## Queues\n<!-- jobs-kills -->\nA\n<!-- /jobs-kills -->\n<!-- jobs -->\n${jobs}\n<!-- /jobs -->\nEnd\n`;

  it('replaces its figures and nothing else', () => {
    expect(withSection(page('old'), 'jobs', 'new', MACHINE)).toBe(page('new'));
  });

  it('names the machine if the page names another, each time', () => {
    const once = withSection(page('old'), 'jobs', 'new', '4 cores.');
    expect(once).toBe(page('4 cores.\n\nnew'));
    expect(withSection(once, 'jobs', 'new', '4 cores.')).toBe(once);
  });

  it('needs no note in a page that was emptied for this machine, which has no older figures', () => {
    expect(withSection(emptied(page('old'), '4 cores.'), 'jobs', 'new', '4 cores.')).toBe(
      page('new').replace(MACHINE, '4 cores.').replace('A\n', ''),
    );
  });

  it.each(['no marks', '<!-- jobs --> no end'])('refuses a page with %s', (text) => {
    expect(() => withSection(text, 'jobs', 'new', MACHINE)).toThrow('has no section jobs');
  });
});

it('the commands of a page are those of its sections, with quoted arguments whole', () => {
  const page =
    "`npm run bench -- results`\n## A\n`npm run bench -- work --only 'a b'` and `npm run bench -- ring`";
  expect(commandsOf(page)).toEqual([['work', '--only', 'a b'], ['ring']]);
});

describe('the results page', () => {
  const page = readFileSync('bench/RESULTS.md', 'utf8');
  const sections = new Map(
    Array.from(page.matchAll(/<!-- (\S+) -->\n(.*?)<!-- \/\1 -->/gs), ([, name, text]) => [name, text]),
  );
  const sources = readdirSync('bench', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map((name) => readFileSync(`bench/${name}`, 'utf8'))
    .filter((text) => /savePart\(|\.save\(/.test(text))
    .join('\n');

  it('has exactly the sections that benchmarks save', () => {
    const saved = Array.from(sources.matchAll(/(?:savePart|\.save)\('([^']*)'/g), ([, name]) => name);
    // The benchmark `work` is told its section by `--save`.
    const told = commandsOf(page).flatMap((argv) =>
      argv[0] === 'work' ? argv[argv.indexOf('--save') + 1] : [],
    );
    expect([...sections.keys()].sort()).toEqual([...saved, ...told].sort());
    expect(commandsOf(page)).toHaveLength(sections.size);
  });

  it('has the columns of the tables that are written row by row', () => {
    const heads = Array.from(sources.matchAll(/report\.head\(([^)]*)\)/g), ([, list]) =>
      head(Array.from(list.matchAll(/'([^']*)'/g), ([, name]) => name)),
    );
    expect(heads).not.toEqual([]);
    expect(heads.filter((one) => !page.includes(one))).toEqual([]);
  });
});

it('a row of the speed table has the latency of Redis and RingKV, and no figure of a peer that has failed', () => {
  const [first, ...ours] = [1, 2, 3, 4, 5, 6].map((n) => ({
    throughput: 1000 * n,
    p50: 0,
    p99: n,
    cpu: 4 * n,
  }));
  const table = speedTable([], [{ load: { title: 'GET' }, figures: [first, undefined, ...ours] }]);
  expect(table.split('\n')[2]).toBe(
    '| GET | 1,000 (4.0) |  | 2,000 (8.0) | 3,000 (12) | 4,000 (16) | 5,000 (20) | 6,000 (24) | 1.0, 2.0, 3.0, 4.0, 5.0, 6.0 |',
  );
});
