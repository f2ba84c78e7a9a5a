import { describe, expect, it } from 'vitest';
import { breaches } from './rules.js';
import { sourceFiles } from './sources.js';

describe('the code keeps its own rules', () => {
  it('imports point downwards and are allowed, comments fit the width, and no folder is crowded', () => {
    expect(breaches(sourceFiles())).toEqual([]);
  });
});

describe('each rule reports a file that breaks it', () => {
  const breachesOf = (path: string, text: string) =>
    breaches([{ path, text }]).filter((breach) => breach.startsWith(`${path}:`));

  it.each([
    ['cluster/bad.ts', "import { readFileSync } from 'node:fs';", 'must not know node:fs'],
    [
      'storage/bad.ts',
      "import { Node } from '../cluster/node/node.js';",
      'must not know cluster/node/node.ts',
    ],
    [
      'server/protocol/resp/bad.ts',
      "import { Session } from '../../connections/net/session.js';",
      'must not know server/connections/net/session.ts',
    ],
    [
      'server/commands/bad.ts',
      "import type { Executor } from '../execution/exec/executor.js';",
      'imports back up',
    ],
    ['cluster/ring/bad.ts', "import { Sealing } from '../rebalance/sealing.js';", 'imports back up'],
    ['server/bad.ts', "import { rename } from 'node:fs/promises';", 'must rename with'],
    ['server/commands/bad.ts', "import { Filter } from '../types/bloom/filter.js';", 'names a data type'],
    ['server/types/json/bad.ts', "import { bloom } from '../bloom/index.js';", 'names a data type'],
    ['server/types/cuckoo/bad.ts', "out.send('CMS.INCRBY');", 'names a data type'],
    ['server/tools/import/bad.ts', "if (name === 'bf.add') skip();", 'names a data type'],
    ['storage/values/bad.ts', "const NAMES = ['ReJSON-RL'];", 'names a data type'],
    ['storage/engine/backlog.ts', '', 'a word that is reserved'],
    ['cluster/ring/slot-groups.ts', '', 'a word that is reserved'],
    ['server/attic/bad.ts', '', 'has no place in COMPONENTS'],
    ['server/bad.ts', `// ${'wide '.repeat(25)}`, 'a comment is over'],
  ])('%s: %s', (path, text, expected) => {
    expect(breachesOf(path, text).join('\n')).toContain(expected);
  });

  it('a folder holds 30 source files at most, beside its tests and subfolders', () => {
    const crowded = (...more: string[]) => {
      const names = [...Array.from({ length: 30 }, (_, i) => `${i}.ts`), ...more];
      const files = names.map((name) => ({ path: `bench/full/${name}`, text: '' }));
      return breaches(files).filter((breach) => breach.includes('source files'));
    };
    expect(crowded('a.test.ts', 'a.test-support.ts', 'sub/a.ts')).toEqual([]);
    expect(crowded('a.ts')).toEqual(['bench/full/: 31 source files, at most 30']);
  });

  describe("a component's index.ts", () => {
    const face = { path: 'storage/records/index.ts', text: "export { A } from './record-store.js';" };
    const found = (path: string, text: string) => breaches([face, { path, text }]).join('\n');

    it('may be bypassed by tests, but not by other components', () => {
      const text = "import { A } from '../records/record-store.js';";
      expect(found('storage/indexes/bad.ts', text)).toContain('past storage/records/index.ts');
      expect(found('storage/indexes/good.test.ts', text)).not.toContain('past');
    });

    it('exports only what other components use', () => {
      expect(found('storage/indexes/a.ts', '')).toContain('no other component uses A');
      expect(found('storage/indexes/a.ts', "import { A } from '../records/index.js';")).not.toContain(
        'uses A',
      );
    });

    it('does not make a forbidden import allowed', () => {
      expect(
        found('server/commands/bad.ts', "import { A } from '../../storage/records/index.js';"),
      ).toContain('must not know storage/records/record-store.ts');
    });
  });
});
