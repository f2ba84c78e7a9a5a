import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { cached } from '../harness/files/cache.js';

/** Programs of conda-forge, by the variable that tells the tests where they are. */
const PROGRAMS: Readonly<Record<string, readonly [from: string, program: string]>> = {
  NEWEST_REDIS: ['redis-server=8.8', 'redis-server'],
  VALKEY: ['valkey-server', 'valkey-server'],
  HELM: ['kubernetes-helm', 'helm'],
  // The tests find the other programs of these packages beside it.
  KUBE_APISERVER: ['kubernetes-server kubernetes-client etcd', 'kube-apiserver'],
  REDISVL_PYTHON: ['redisvl=0.16', 'python'],
};

/** Installs each program into the cache and sets its variable, unless that is set already. */
export function installFromConda(): void {
  for (const [variable, [from, program]] of Object.entries(PROGRAMS)) {
    if (process.env[variable] !== undefined) continue;
    try {
      const folder = cached(from, (path) =>
        execFileSync(
          'micromamba',
          ['create', '-y', '-q', '-p', path, '-c', 'conda-forge', ...from.split(' ')],
          {
            stdio: 'pipe',
          },
        ),
      );
      process.env[variable] = join(folder, 'bin', program);
    } catch (error) {
      const line = `SKIPPED: tests with ${variable}, since micromamba did not install ${from}: ${error}\n`;
      process.on('exit', () => process.stdout.write(line));
    }
  }
}
