import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { temporaryFolder } from '../harness/servers.js';

/** Version 0.14.0, from which clusters upgrade without a stop. */
const RELEASE = '328e7e3';

/** Builds the release from the history and sets `OLDER_BUILD`, unless that is set already. */
export function buildOlder(): void {
  if (process.env['OLDER_BUILD'] !== undefined) return;
  const { path, remove } = temporaryFolder();
  process.on('exit', remove);
  const archive = join(path, 'sources.tar');
  if (spawnSync('git', ['archive', '--output', archive, RELEASE]).status !== 0) {
    process.on('exit', () => process.stdout.write(`SKIPPED: upgrades, since the history lacks ${RELEASE}\n`));
    return;
  }
  execFileSync('tar', ['-xf', archive], { cwd: path });
  symlinkSync(resolve('node_modules'), join(path, 'node_modules'));
  execFileSync(process.execPath, ['build.js'], { cwd: path, stdio: 'inherit' });
  process.env['OLDER_BUILD'] = path;
}
