// Keeps installed programs and old builds from one test run to the next, also across clones.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

const DAY_MS = 86_400_000;
/** An older entry is made anew, so that "the newest Valkey" stays that. */
const FRESH_MS = 7 * DAY_MS;
/** It is deleted a day later, when no run uses it any more. */
const KEPT_MS = FRESH_MS + DAY_MS;

/** The folder that `make` has created for this key, in this run or an earlier one. */
export function cached(key: string, make: (folder: string) => void): string {
  const root = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'ringkv-tests');
  mkdirSync(root, { recursive: true });
  const hash = createHash('sha256').update(key).digest('hex').slice(0, 12);
  let found: string | undefined;
  for (const name of readdirSync(root)) {
    const [ofKey, madeAt] = name.split('-');
    const age = Date.now() - Number(madeAt);
    if (age > KEPT_MS) rmSync(join(root, name), { recursive: true, force: true });
    else if (ofKey === hash && age < FRESH_MS && existsSync(join(root, name, 'complete'))) found = name;
  }
  if (found !== undefined) return join(root, found, 'files');
  // Conda's programs cannot be moved. So each attempt has its own folder, and marks it at the end.
  const entry = mkdtempSync(join(root, `${hash}-${Date.now()}-`));
  make(join(entry, 'files'));
  writeFileSync(join(entry, 'complete'), '');
  return join(entry, 'files');
}
