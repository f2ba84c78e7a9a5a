// The first step of `prepare`. It makes `npm install -g git+URL` work, and does nothing in a local install.
//
// npm prepares a package from git by running `npm install` in a temporary clone. That inner install inherits
// `--global`. So it installs no dependencies in the clone, and replaces the folder that the outer install is
// filling with a link to the clone.
//
// That would also delete the dependencies which the outer install has unpacked there. package.json therefore
// bundles one small dependency: npm unpacks a package with a bundle first, and the others only afterwards.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

const { env } = process;

function installDependencies() {
  const local = ['--global=false', '--location=project', '--prefix=.'];
  const args = [env.npm_execpath, 'ci', ...local, '--include=dev', '--ignore-scripts', '--no-audit'];
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/** Otherwise the package would be unpacked into the clone, which npm then deletes. */
function replaceLinkWithFolder() {
  const installed = join(env.npm_config_global_prefix, 'lib/node_modules', env.npm_package_name);
  if (!lstatSync(installed, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  unlinkSync(installed);
  mkdirSync(installed);
}

if (env.npm_config_global === 'true' || env.npm_config_location === 'global') {
  if (!existsSync('node_modules')) installDependencies();
  // Only the inner install has this variable. The link of `npm install -g .` must stay.
  if (env._PACOTE_NO_PREPARE_ !== undefined) replaceLinkWithFolder();
}
