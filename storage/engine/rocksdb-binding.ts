import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { familySync, MUSL } from 'detect-libc';

/**
 * The part of npm `rocksdb`'s native binding that RingKV calls. Going below abstract-leveldown saves an object and a dozen
 * argument checks per row; what those checks guarded (no use after close) is guarded in `rocks-database.ts`.
 */
export interface RocksBinding {
  db_init(): unknown;
  db_open(db: unknown, location: string, options: object, done: (error: Error | null) => void): void;
  db_close(db: unknown, done: (error: Error | null) => void): void;
  db_get_many(
    db: unknown,
    keys: readonly Buffer[],
    options: object,
    done: (error: Error | null, values: (Buffer | undefined)[]) => void,
  ): void;
  db_get_property(db: unknown, name: string): string;
  db_compact_range(db: unknown, from: Buffer, to: Buffer, done: (error: Error | null) => void): void;
  batch_init(db: unknown): unknown;
  /** An empty value has to be null: the binding never frees its copy of an empty buffer, which takes 32 bytes. */
  batch_put(batch: unknown, key: Buffer, value: Buffer | null): void;
  batch_del(batch: unknown, key: Buffer): void;
  batch_clear(batch: unknown): void;
  batch_write(batch: unknown, options: object, done: (error: Error | null) => void): void;
  iterator_init(db: unknown, options: object): unknown;
  iterator_next(
    iterator: unknown,
    done: (error: Error | null, reversedPairs: Buffer[], finished: boolean) => void,
  ): void;
  iterator_seek(iterator: unknown, key: Buffer): void;
  iterator_end(iterator: unknown, done: (error: Error | null) => void): void;
}

const require = createRequire(import.meta.url);
const root = dirname(require.resolve('ringkv/package.json'));
/** The npm package `rocksdb`, of which the project is made. */
export const IN_PROJECT = join(root, 'node_modules/rocksdb');
/**
 * Its binaries in the package `ringkv`, which has them from `copy-binaries.ts` instead of depending on `rocksdb`: the install script of that takes them for
 * broken on Node.js 22 and later, and compiles for ten minutes.
 */
export const BESIDE_PROGRAM = join(root, 'dist/rocksdb');
/** In either folder: the binary of `npm run build:rocksdb`. */
export const COMPILED = 'build/Release/leveldown.node';

const COMPILE =
  'with a C++ compiler, make and python3, run "npm run build:rocksdb" in the project (and "npm pack" for a package that has it)';

/**
 * Throws with the way out when there is no binary that serves here. The main thread loads it first, and for good: Node.js unloads what only a
 * worker has loaded when that ends, under the threads that still run its code.
 */
export function loadRocksdb(): { readonly rocks: RocksBinding; readonly binary: string } {
  const compiled = [IN_PROJECT, BESIDE_PROGRAM].map((folder) => join(folder, COMPILED)).find(existsSync);
  const isCompiled = compiled !== undefined;
  const binary = compiled ?? prebuiltIn(join(BESIDE_PROGRAM, 'prebuilds'));
  const flags = isCompiled ? constants.dlopen.RTLD_LAZY : flagsForPrebuilt(process);
  const { dlopen } = process;
  process.dlopen = (module: object, path: string) => dlopen(module, path, flags);
  try {
    return { rocks: require(binary) as RocksBinding, binary };
  } catch (error) {
    throw new Error(`RocksDB cannot be loaded (${(error as Error).message}): ${COMPILE}`);
  } finally {
    process.dlopen = dlopen;
  }
}

/** Throws when there is none for this system. */
function prebuiltIn(folder: string): string {
  const { platform, arch } = process;
  // `darwin-x64+arm64` serves both.
  const system = readdirSync(folder).find((name) => {
    const [itsPlatform, archs] = name.split('-');
    return itsPlatform === platform && archs.split('+').includes(arch);
  });
  if (system === undefined) throw new Error(`there is no RocksDB for ${platform} ${arch}: ${COMPILE}`);
  const libc = familySync() === MUSL ? 'musl' : 'glibc';
  return join(folder, system, platform === 'linux' ? `node.napi.${libc}.node` : 'node.napi.node');
}

/**
 * For dlopen(3). Since version 22 Node.js brings a `std::regex` of a newer ABI, and the linker of Linux would have the package's binary use that one
 * in place of its own: it ends the process with std::bad_alloc (nodejs/node#57639). `RTLD_DEEPBIND` makes it look at itself first; but then at the
 * C library's `free` too, for what another allocator has given out. Throws when that leaves no way.
 */
export function flagsForPrebuilt({ versions, env }: Pick<NodeJS.Process, 'versions' | 'env'>): number {
  const { RTLD_LAZY, RTLD_DEEPBIND } = constants.dlopen;
  // Other systems have no such linker; the binary for musl is of the newer ABI itself.
  if (Number.parseInt(versions.node, 10) < 22 || RTLD_DEEPBIND === undefined) return RTLD_LAZY;
  const preload = env['LD_PRELOAD'] ?? '';
  if (/malloc/.test(preload))
    throw new Error(
      `the binary of the package "rocksdb" does not go with LD_PRELOAD=${preload} on Node.js 22 and later: leave that out, or, ${COMPILE}`,
    );
  return RTLD_LAZY | RTLD_DEEPBIND;
}
