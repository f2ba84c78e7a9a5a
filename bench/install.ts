import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { freePorts } from '../compat-tests/harness/ports.js';
import { TestProcess } from '../compat-tests/harness/process.js';

// `npm run bench -- install`: installs the package as users do, from a tarball and from git, and runs a
// node. Takes the last commit for git. `micromamba` brings Node.js 26, or the versions that are named.
const VERSIONS = process.argv.length > 2 ? process.argv.slice(2) : ['26'];

const folder = mkdtempSync(join(tmpdir(), 'ringkv-install-'));
try {
  execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const tarball = join(folder, readdirSync(folder)[0]);
  const repository = `git+file://${resolve('.')}`;
  for (const version of VERSIONS) {
    const node = join(folder, `node-${version}`);
    execFileSync('micromamba', ['create', '-y', '-q', '-p', node, '-c', 'conda-forge', `nodejs=${version}`]);
    await install(node, 'tarball', ['-g', '--prefix', '.', tarball], 'bin/ringkv');
    await install(node, 'git', [repository], 'node_modules/.bin/ringkv');
    await install(node, 'git-global', ['-g', '--prefix', '.', repository], 'bin/ringkv');
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** Throws when the node does not run, or when something was compiled for it. */
async function install(node: string, from: string, what: readonly string[], program: string): Promise<void> {
  const app = join(node, `from-${from}`);
  mkdirSync(app);
  writeFileSync(join(app, 'package.json'), '{}');
  const env = { ...process.env, PATH: [join(node, 'bin'), process.env['PATH']].join(delimiter) };
  const run = (command: string, ...argv: string[]): string =>
    execFileSync(command, argv, { cwd: app, env, encoding: 'utf8' }).trim();

  const beganAt = performance.now();
  run('npm', 'install', '--no-audit', '--no-fund', ...what);
  const seconds = ((performance.now() - beganAt) / 1000).toFixed(0);
  const compiled = (readdirSync(app, { recursive: true }) as string[]).filter((path) => path.endsWith('.o'));
  if (compiled.length > 0) throw new Error(`${compiled.length} files were compiled`);

  const [port] = await freePorts(1);
  const flags = ['server', '--port', String(port), '--dir', join(app, 'data')];
  const server = new TestProcess(join(app, program), flags, { PATH: env.PATH });
  try {
    await server.says(/listening on/);
    const client = await RespConnection.open(port);
    const reply = await client.command('SET', 'key', 'value');
    client.close();
    if (reply !== '+OK\r\n') throw new Error(`SET was answered by ${reply}`);
  } finally {
    await server.stop();
  }
  const version = run(join(app, program), '--version');
  console.log(
    `Node.js ${run('node', '--version')}, from ${from}: ringkv ${version} runs, installed in ${seconds} s`,
  );
}
