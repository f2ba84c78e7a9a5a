import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const PROGRAMS = ['redis-server', 'redis-cli', 'redis-benchmark'];
const ADVICE =
  'Install redis-server and redis-tools (Debian, Ubuntu: sudo apt-get install redis-server redis-tools; macOS: brew install redis).';

/** The programs of Redis that cannot be run here. Tests with the tag `redis` need all of them. */
export function missingRedis(): string[] {
  return PROGRAMS.filter((program) => spawnSync(program, ['--version']).status !== 0);
}

/** Installs them if they are missing and that needs no password: as root on Debian. */
export function installRedis(): void {
  if (missingRedis().length === 0 || process.getuid?.() !== 0 || !existsSync('/etc/debian_version')) return;
  process.stdout.write('Installing redis-server and redis-tools\n');
  // At run level 1 the package starts no service.
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' };
  spawnSync('apt-get', ['update', '-qq'], { stdio: 'inherit', env });
  spawnSync('apt-get', ['install', '-y', '-qq', 'redis-server', 'redis-tools'], { stdio: 'inherit', env });
}

/**
 * Vitest's global setup. A missing Redis fails the run under `CI=true`. Elsewhere the run's last lines say
 * what was skipped.
 */
export default function setup(): (() => void) | undefined {
  const missing = missingRedis();
  if (missing.length === 0) return undefined;
  const cause = `${missing.join(', ')} cannot be run`;
  if (process.env['CI'] === 'true') throw new Error(`CI must compare with Redis, but ${cause}. ${ADVICE}`);
  return () => {
    process.stdout.write(`Tests that compare with Redis were SKIPPED: ${cause}.\n${ADVICE}\n`);
  };
}
