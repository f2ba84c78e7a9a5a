import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { VERSION } from './version.js';

it('the operators are told what to know before they upgrade to this version', () => {
  expect(readFileSync('docs/upgrading.md', 'utf8')).toContain(`To upgrade to ${VERSION},`);
});
