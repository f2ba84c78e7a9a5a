import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { temporaryFolder } from '../servers.js';
import { cached } from './cache.js';

/** Commits, by the variable that names their build. */
const RELEASES = {
  /** Version 0.36.0, the last release. */
  LAST_BUILD: '46415de2',
  /** Version 0.32.10, the oldest from which clusters upgrade without a stop. */
  OLDER_BUILD: 'ba671f3e',
  /** Version 0.25.0, which is refused as a peer. */
  BUILD_0_25: '94cb0d6',
};

/** Builds each release from the history and sets its variable, unless that is set already. */
export function buildOlder(): void {
  for (const variable of Object.keys(RELEASES)) buildRelease(variable as keyof typeof RELEASES);
}

/** Returns the release's folder, or undefined if the history lacks it. */
export function buildRelease(variable: keyof typeof RELEASES): string | undefined {
  if (process.env[variable] !== undefined) return process.env[variable];
  const commit = RELEASES[variable];
  const { path, remove } = temporaryFolder();
  process.on('exit', remove);
  const archive = join(path, 'sources.tar');
  if (spawnSync('git', ['archive', '--output', archive, commit]).status !== 0) {
    process.on('exit', () => process.stdout.write(`SKIPPED: upgrades, since the history lacks ${commit}\n`));
    return undefined;
  }
  execFileSync('tar', ['-xf', archive], { cwd: path });
  symlinkSync(resolve('node_modules'), join(path, 'node_modules'));
  // Only `dist` is kept, since a build runs with the libraries of the checkout that tests it.
  const dist = join(path, 'dist');
  // The project's own entry is left out, so that a new version number costs no build.
  const libraries = { ...JSON.parse(readFileSync('package-lock.json', 'utf8')).packages, '': null };
  const kept = cached(commit + JSON.stringify(libraries), (folder) => {
    execFileSync('npm', ['run', '--silent', 'build'], { cwd: path, stdio: 'inherit' });
    cpSync(dist, folder, { recursive: true });
  });
  if (!existsSync(dist)) cpSync(kept, dist, { recursive: true });
  process.env[variable] = path;
  return path;
}
