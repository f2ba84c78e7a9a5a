import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestProcess } from '../harness/process.js';
import { temporaryFolder } from '../harness/servers.js';
import { deadLinks } from '../tidy/manual.js';

type Package = typeof import('../../server/start-node.js');

/** An application that has installed what `npm pack` makes. */
const app = temporaryFolder();
const modules = join(app.path, 'node_modules');
const installed = join(modules, 'ringkv');
const run = (program: string, ...argv: string[]): string =>
  execFileSync(program, argv, { cwd: app.path, encoding: 'utf8', stdio: 'pipe' });
const use = (name: string): void => {
  mkdirSync(dirname(join(modules, name)), { recursive: true });
  symlinkSync(resolve('node_modules', name), join(modules, name));
};
const packedFiles = (): string[] =>
  readdirSync(installed, { recursive: true, encoding: 'utf8' }).filter((path) =>
    statSync(join(installed, path)).isFile(),
  );

beforeAll(() => {
  execFileSync('npm', ['run', 'prepare'], { stdio: 'pipe' });
  // The other script compiles RocksDB, which takes minutes.
  execFileSync('npm', ['pack', '--ignore-scripts', '--pack-destination', app.path], { stdio: 'pipe' });
  run('tar', '-xzf', readdirSync(app.path)[0]);
  mkdirSync(modules);
  renameSync(join(app.path, 'package'), installed);
});
afterAll(app.remove);

it('holds the program, its docs, its licence and the notices of others, and nothing else', () => {
  const files = packedFiles().filter((path) => !/\.md$|^examples\/|^node_modules\/detect-libc\//.test(path));
  expect(files.filter((path) => !path.startsWith('dist/')).sort()).toEqual([
    'LICENSE',
    'docs/page.webp',
    'package.json',
  ]);
  expect(readdirSync(join(installed, 'dist')).sort()).toEqual([
    'bundle',
    'cluster',
    'lua',
    'rocksdb',
    'server',
    'storage',
    'wasm',
  ]);
  expect(files.filter((path) => /\.(ts|map)$|(^|\/)sim\b|test/.test(path))).toEqual([
    'dist/server/start-node.d.ts',
  ]);
});

it('holds every file that its docs link to', () => {
  const pages = packedFiles().filter((name) => name.endsWith('.md'));
  expect(pages).toContain('README.md');
  for (const name of pages) {
    const path = join(installed, name);
    expect(deadLinks({ path, text: readFileSync(path, 'utf8') }), name).toEqual([]);
  }
});

it('holds every file that its notices name', () => {
  const named = readFileSync(join(installed, 'NOTICES.md'), 'utf8').match(/(?<=`)dist\/[^`]+/g) ?? [];
  expect(named).toContain('dist/rocksdb/LICENSE');
  expect(named.filter((path) => !existsSync(join(installed, path)))).toEqual([]);
});

it('tells its version and the health of a node without loading what only servers need', () => {
  for (const name of ['commander', 'redis-parser']) use(name);
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const main = join(installed, 'dist/server/main.js');
  expect(run(process.execPath, main, '--version')).toBe(`${version}\n`);
  expect(run(process.execPath, main, 'health', '--help')).toContain('Usage: ringkv health');
});

it('starts nodes within a program, which end with it', async () => {
  const { dependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  // A node without an HTTP port does not load these.
  const needed = Object.keys(dependencies).filter((name) => !/hono|prom-client/.test(name));
  for (const name of needed) if (!existsSync(join(modules, name))) use(name);
  const { startNode }: Package = await import(
    pathToFileURL(join(installed, 'dist/server/start-node.js')).href
  );

  const nodes = await Promise.all([startNode(), startNode({ settings: { requirepass: 'pass word' } })]);
  for (const [i, { url }] of nodes.entries()) {
    const client = new Redis(url);
    expect(await client.incrby('key', i + 1)).toBe(i + 1);
    expect(await client.call('DIGEST', 'key')).toMatch(/^[0-9a-f]{16}$/);
    expect(await client.eval('return 6 * 7', 0)).toBe(42);
    client.disconnect();
  }
  await expect(startNode({ settings: { 'cache-sise': 1 } })).rejects.toThrow("unknown setting 'cache-sise'");
  expect(nodes.map(({ dir }) => existsSync(dir))).toEqual([true, true]);
  await Promise.all(nodes.map((node) => node.close()));
  expect(nodes.map(({ dir }) => existsSync(dir))).toEqual([false, false]);

  copyFileSync('dist/examples/in-a-test.js', join(app.path, 'in-a-test.mjs'));
  expect(run(process.execPath, '--test', 'in-a-test.mjs')).toMatch(/pass 1\n/);
});

it('ends a node whose program was killed', async () => {
  const code =
    "import { startNode } from 'ringkv';\nconst { dir } = await startNode();\nconsole.log('in ' + dir);\n";
  writeFileSync(join(app.path, 'killed.mjs'), code);
  const program = new TestProcess(process.execPath, [join(app.path, 'killed.mjs')]);
  const [, dir] = await program.says(/in (.+)\n/);
  await program.stop('SIGKILL');
  await expect.poll(() => existsSync(dir), { timeout: 30_000 }).toBe(false);
});
