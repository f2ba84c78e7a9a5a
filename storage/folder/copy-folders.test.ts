import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openDataFolder } from './data-folder.js';

const OPTIONS = { randomId: () => 'a'.repeat(32) };

it.each([
  ['before the copy is finished', ['db', 'db.copy', 'db.links'], 'db', ['db', 'db.copy']],
  ['before the old database is deleted', ['db', 'db.next'], 'db.next', ['db']],
  ['after that', ['db.next'], 'db.next', ['db']],
])('a start finds one whole database after a crash %s', async (_, found, taken, left) => {
  const dir = mkdtempSync(join(tmpdir(), 'ringkv-copy-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await (await openDataFolder(dir, OPTIONS)).close();
  for (const name of found) mkdirSync(join(dir, name, name), { recursive: true });
  await (await openDataFolder(dir, OPTIONS)).close();
  expect(readdirSync(join(dir, 'db'))).toEqual([taken]);
  expect(readdirSync(dir)).toEqual([...left, 'ringkv.json']);
});
