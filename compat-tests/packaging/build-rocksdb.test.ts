// Compiling takes minutes, so a script stands in for node-gyp and for the tools.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../harness/servers.js';

const NODE_GYP = 'echo "node-gyp $* $CXXFLAGS"; /bin/mkdir -p build/Release';

/** A project whose package rocksdb has a binary only for x64. */
function project() {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  const rocksdb = join(path, 'node_modules/rocksdb');
  const filter = (file: string): boolean =>
    /(rocksdb|deps|util|binding\.cc|crc32c\.cc|rocksdb\.gyp)(\.orig)?$/.test(file);
  cpSync('node_modules/rocksdb', rocksdb, { recursive: true, filter });
  mkdirSync(join(rocksdb, `prebuilds/${process.platform}-x64`), { recursive: true });
  const tool = (name: string, text = ''): void =>
    writeFileSync(join(path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  for (const name of ['g++', 'make', 'python3']) tool(name);
  tool('node-gyp', NODE_GYP);
  const build = (arch: string, args = ['--if-missing']) =>
    spawnSync(process.execPath, [resolve('build/rocksdb.js'), ...args], {
      cwd: path,
      env: { PATH: path, npm_config_arch: arch },
      encoding: 'utf8',
    });
  return { path, rocksdb, tool, build };
}

it('compiles only on request where the package has a binary', () => {
  const { build } = project();
  expect(build('x64')).toMatchObject({ status: 0, stderr: '' });
  expect(build('x64', []).stderr).toContain('node-gyp');
});

it('npm pack compiles once, with CRC instructions only in the functions that need them', () => {
  const { rocksdb, build } = project();
  const [, , ...args] = JSON.parse(readFileSync('package.json', 'utf8')).scripts.prepack.split(' ');
  const { stderr } = build('x64', args);
  expect(stderr).toMatch(/node-gyp .*-DNDEBUG/);
  expect(stderr).not.toMatch(/ -m\w/);
  const source = readFileSync(join(rocksdb, 'deps/rocksdb/rocksdb/util/crc32c.cc'), 'utf8');
  expect(source).toMatch(/^#define HAVE_SSE42\n#define HAVE_PCLMUL\n/);
  expect(source.match(/target\("sse4.2,pclmul"\)/g)).toHaveLength(4);
  expect(build('x64', args)).toMatchObject({ status: 0, stderr: '' });
});

it('elsewhere announces and compiles a release build that verifies checksums', () => {
  const { rocksdb, build } = project();
  const { status, stdout, stderr } = build('arm64');
  expect([status, stdout]).toEqual([0, '']);
  expect(stderr).toMatch(/no binary for \w+ arm64.* minutes.*node-gyp .*--arch=arm64 .*-DNDEBUG/s);
  expect(readFileSync(join(rocksdb, 'binding.cc'), 'utf8')).toContain('verify_checksums = true');
  const folder = join(rocksdb, 'deps/rocksdb');
  const parts = readdirSync(folder).filter((name) => name.startsWith('part-'));
  const sources = parts.map((name) => readFileSync(join(folder, name), 'utf8')).join('');
  for (const name of ['cache/cache.cc', 'db_impl.cc', 'snapshot_checker.cc', 'build_version.cc'])
    expect(sources).toContain(name);
  for (const name of parts) expect(readFileSync(join(folder, 'rocksdb.gyp'), 'utf8')).toContain(name);
});

it('compiles once for a system, also if npm ci runs again', () => {
  const { path, rocksdb, build } = project();
  build('arm64');
  expect(build('arm64').stderr).toBe('');
  cpSync(join(rocksdb, 'build'), join(path, 'dist/rocksdb/build'), { recursive: true });
  rmSync(join(rocksdb, 'build'), { recursive: true });
  expect(build('arm64').stderr).toBe('');
  expect(build('riscv64').stderr).toContain('node-gyp');
});

it.each([
  ['g++', 'without a C++ compiler (g++).'],
  ['make', 'without make.'],
  ['python3', 'without Python 3 (python3).'],
  ['node-gyp', 'without node-gyp'],
])('names the missing tool %s', (name, message) => {
  const { path, build } = project();
  rmSync(join(path, name));
  expect(build('arm64')).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
});

it('fails if the compiler does, and tries again the next time', () => {
  const { tool, build } = project();
  tool('node-gyp', `${NODE_GYP}; exit 1`);
  for (let i = 0; i < 2; i++)
    expect(build('arm64')).toMatchObject({ status: 1, stderr: expect.stringContaining('RocksDB failed') });
});
