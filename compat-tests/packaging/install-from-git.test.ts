// @module-tag long
import { execFile } from 'node:child_process';
import { cpSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { RingNode, temporaryFolder } from '../harness/servers.js';

const INSTALL_MS = 900_000;
const run = promisify(execFile);
const folder = temporaryFolder();
afterAll(folder.remove);

/** Commits the present sources to a new repository, since they need not be in one. */
async function newRepository(): Promise<string> {
  const cwd = join(folder.path, 'repository');
  const files = readdirSync('.', { withFileTypes: true }).filter(
    (one) => one.isFile() && one.name !== '.git',
  );
  for (const name of [...files.map(({ name }) => name), 'build', 'server', 'cluster', 'storage'])
    cpSync(name, join(cwd, name), { recursive: true });
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  for (const args of [['init'], ['add', '.'], [...author, 'commit', '-qm', 'Sources']])
    await run('git', args, { cwd });
  return cwd;
}

it('npm install -g of a git repository gives a command that runs a node', {
  timeout: INSTALL_MS,
}, async () => {
  const prefix = join(folder.path, 'prefix');
  const args = [
    'install',
    '-g',
    '--prefix',
    prefix,
    '--prefer-offline',
    `git+file://${await newRepository()}`,
  ];
  // `npm test` passes this project's .npmrc on, which a user does not have.
  const env = { ...process.env, npm_config_install_links: undefined };
  await run('npm', args, { cwd: folder.path, env });
  expect(lstatSync(join(prefix, 'lib/node_modules/ringkv')).isDirectory()).toBe(true);

  const command = join(prefix, 'bin/ringkv');
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  expect((await run(command, ['--version'])).stdout).toBe(`${version}\n`);
  const [port] = await freePorts(1);
  const node = new RingNode(port, join(folder.path, 'data'), {}, command);
  onTestFinished(async () => void (await node.process.stop()));
  await node.start();
  expect(await node.command('EVAL', "return redis.call('SET', 'key', 'value')", '0')).toBe('+OK\r\n');
});
