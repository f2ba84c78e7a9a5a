// `npm run build:rocksdb`: compiles the package rocksdb as a release build. Every build, and so `npm ci`,
// runs this file with `--if-missing`, which compiles only on a system for which there is no binary. `npm pack`
// runs it with `--for-release`, which compiles on Linux, unless that is done already.
//
// It imports nothing of the project, so that an image keeps the result when the sources change. It obeys the
// variables of node-gyp: CXX, CXXFLAGS, JOBS, MAKE, PYTHON, and npm_config_arch for another architecture.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { familySync, versionSync } from 'detect-libc';

const { env, platform } = process;
const arch = env.npm_config_arch || process.arch;
const PACKAGE = 'node_modules/rocksdb';
/** Lies beside a compiled binary, and says for which system and by which version of this file it was made. */
const STAMP = 'build/Release/stamp';

/** Those of RocksDB's own release build. GCC 13 needs `cstdint`, and Node.js would choose C++20. */
const FLAGS = '-O2 -DNDEBUG -std=gnu++17 -include cstdint -w';
/** The sources that the binding does not call. Some of the test helpers need the debug checks. */
const UNUSED =
  /^rocksdb\/(tools\/|test_util\/|db\/c\.cc|utilities\/(?!object_registry|write_batch_with|transactions)|.*range_tree)/;
/** Sources are compiled in groups, because most of the time of a single one goes into the shared headers. */
const SOURCES_PER_GROUP = 16;
const BYTES_PER_JOB = 1.5 * 2 ** 30;
/** The functions of crc32c.cc that RocksDB calls only after the processor has said that it can run them. */
const CRC_FUNCTIONS = /^(static )?(inline )?\w+ (Fast_CRC32|align_to_8|CombineCRC|crc32c_3way)\(/gm;

/** Each tool, and the commands of which one must run. */
const TOOLS = {
  'a C++ compiler': [env.CXX || 'g++'],
  make: [env.MAKE || 'make'],
  'Python 3': [env.npm_config_python, env.PYTHON, 'python3'].filter(Boolean),
};

const textOf = (path) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);

function stamp() {
  const recipe = createHash('sha256').update(readFileSync(new URL(import.meta.url)));
  return `${platform} ${arch} ${familySync()} ${versionSync()} ${recipe.digest('hex')}\n`;
}

function hasBinary() {
  const systems = readdirSync(join(PACKAGE, 'prebuilds')).map((name) => name.split(/[-+]/));
  return systems.some((system) => system[0] === platform && system.includes(arch)) || isCompiled();
}

function isCompiled() {
  // The copy in dist/ outlives `npm ci`.
  return [PACKAGE, 'dist/rocksdb'].some((folder) => textOf(join(folder, STAMP)) === stamp());
}

function fail(message) {
  console.error(message);
  process.exit(1);
}

function checkTools() {
  const runs = (command) => spawnSync(`${command} --version`, { shell: true }).status === 0;
  const missing = Object.entries(TOOLS).filter(([, commands]) => !commands.some(runs));
  if (missing.length === 0) return;
  const names = missing.map(([tool, [command]]) => (tool === command ? tool : `${tool} (${command})`));
  fail(`RocksDB cannot be compiled without ${names.join(' and ')}. Install the tools, and repeat the command.
  Debian, Ubuntu:        apt-get install g++ make python3
  Fedora, Amazon Linux:  dnf install gcc-c++ make python3
  Alpine:                apk add g++ linux-headers make python3
On x64, "npm pack --ignore-scripts" needs none of them, and packs a slower RocksDB.`);
}

/** Leaves an unchanged file alone, so that an interrupted compilation goes on where it stopped. */
function write(part, text) {
  const path = join(PACKAGE, part);
  if (textOf(path) !== text) writeFileSync(path, text);
}

/** Replaces a file of the package with what `change` makes of its published text. */
function edit(part, change) {
  const original = join(PACKAGE, `${part}.orig`);
  if (!existsSync(original)) renameSync(join(PACKAGE, part), original);
  write(part, change(textOf(original)));
}

/** Replaces the last list of sources in `gyp`, which all systems share, with files that include a group each. */
function groupSources(gyp) {
  const start = gyp.lastIndexOf("'sources'");
  const listed = [...gyp.slice(start).matchAll(/^[ ,]*'(.+\.cc)'/gm)].map((match) => match[1]);
  const lines = listed.filter((path) => !UNUSED.test(path)).map((path) => `#include "${path}"\n`);
  const count = Math.ceil(lines.length / SOURCES_PER_GROUP);
  const groups = Array.from({ length: count }, (_, index) => `part-${index + 1}-of-${count}.cc`);
  for (const name of groups) write(`deps/rocksdb/${name}`, lines.splice(0, SOURCES_PER_GROUP).join(''));
  return `${gyp.slice(0, start)}'sources': ${JSON.stringify(groups)}\n}]}\n`;
}

/** Flags such as `-msse4.2` would let the compiler use those instructions anywhere, which ends old processors. */
function useCrcInstructions(source) {
  const marked = source.replace(CRC_FUNCTIONS, '__attribute__((target("sse4.2,pclmul"))) $&');
  return `#define HAVE_SSE42\n#define HAVE_PCLMUL\n${marked}`;
}

/** A container often sees many cores and has little memory. */
function jobs() {
  const memory = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  return env.JOBS || Math.max(1, Math.min(availableParallelism(), Math.floor(memory / BYTES_PER_JOB)));
}

function compile() {
  checkTools();
  console.error('Compiling RocksDB. This takes about 10 minutes on one core, and longer on a small board.');
  // See VERIFY_CHECKSUMS_AT in storage/engine/copy-binaries.ts.
  edit('binding.cc', (text) => text.replace('verify_checksums = false', 'verify_checksums = true'));
  edit('deps/rocksdb/rocksdb/util/crc32c.cc', arch === 'x64' ? useCrcInstructions : (source) => source);
  edit('deps/rocksdb/rocksdb.gyp', groupSources);
  const args = ['configure', 'build', '--release', '--loglevel=warn', `--arch=${arch}`, `--jobs=${jobs()}`];
  // Most installations of Node.js have the headers, which node-gyp would download.
  const prefix = join(process.execPath, '../..');
  if (!env.npm_config_nodedir && existsSync(join(prefix, 'include/node/common.gypi')))
    args.push(`--nodedir=${prefix}`);
  const { status, error } = spawnSync('node-gyp', args, {
    cwd: PACKAGE,
    env: { ...env, CXXFLAGS: `${FLAGS} ${env.CXXFLAGS ?? ''}` },
    // Programs read the standard output of `npm pack`.
    stdio: ['ignore', 2, 2],
  });
  if (error) fail(`RocksDB cannot be compiled without node-gyp, which comes with npm (${error.message}).`);
  if (status !== 0) fail('Compiling RocksDB failed: see above. If the memory ran out, set JOBS=1.');
  write(STAMP, stamp());
}

if (process.argv.includes('--for-release')) {
  if (platform === 'linux' && !isCompiled()) compile();
} else if (!process.argv.includes('--if-missing')) compile();
else if (!hasBinary()) {
  console.error(`The package rocksdb has no binary for ${platform} ${arch}.`);
  compile();
}
