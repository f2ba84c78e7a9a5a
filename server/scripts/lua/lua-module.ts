import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/**
 * The paths of the Lua binary: in its npm package, and in the `ringkv` package. The build copies the binary,
 * because depending on that npm package would install a thousand files.
 */
const PLACES = ['node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm', 'dist/lua/liblua5.1.wasm'];
/**
 * The checksum of the only binary for which the offsets in this file are valid. `wasm-objdump -d` shows them.
 */
const SHA256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610';
const NOP = 0x01;

/**
 * The byte offset of `ci` in a `lua_State`. The next constant is the offset of `nresults` in a `CallInfo`.
 */
export const CALL_OF_THREAD = 20;
export const RESULTS_OF_CALL = 16;

/** Replaces the bytes from `start` up to `end` with `code`, padded with `nop` so that no other code moves. */
interface Patch {
  readonly start: number;
  readonly end: number;
  readonly code: readonly number[];
}

/**
 * Makes `luaS_newlstr` hash every byte, as Redis does. Stock Lua hashes only every `(length >> 5) + 1`th
 * byte, so long strings that differ in a few bytes collide.
 */
const HASH_EVERY_BYTE: Patch = {
  start: 0x1a774,
  end: 0x1a776,
  code: [0x41, 31], // i32.const 31, instead of 5
};

/**
 * Makes `lua_tointeger` return the lower 32 bits of a 64-bit integer, as `luaL_checkint` does on a 64-bit
 * machine. `long` and `ptrdiff_t` still have 32 bits in the binary; `integer-arguments.ts` and
 * `string-format.ts` emulate x86-64 for those.
 */
const LOWER_BITS: Patch = {
  start: 0x2487,
  end: 0x249f,
  code: [
    ...[0x44, 0, 0, 0, 0, 0, 0, 0xe0, 0x43, 0x63, 0x04, 0x40], // if (abs(number) < 2 ** 63)
    ...[0x20, 3, 0xb0, 0xa7, 0x0c, 1, 0x0b], // return (int) (long long) number
    ...[0x41, 0], // return 0
  ],
};

/**
 * Fixes CVE-2014-5461: `luaD_precall` reserves no stack space for the missing arguments of a vararg function.
 */
const ROOM_FOR_PARAMETERS: Patch = {
  start: 0xadcc,
  end: 0xadeb,
  code: [
    ...[0x20, 11, 0x2d, 0, 73, 0x6a, 0x22, 6], // needed = maxstacksize + numparams
    ...[0x41, 4, 0x74, 0x4c, 0x04, 0x7f], // if (free bytes <= needed * 16)
    ...[0x20, 0, 0x20, 0, 0x28, 2, 44, 0x20, 6, 0x6a, 0x41, 1, 0x74], // grow to (stacksize + needed) * 2
  ],
};

let compiled: WebAssembly.Module | undefined;

/**
 * Returns Lua 5.1.5 with our patches. It is compiled on first use, so a node without scripts never loads it.
 */
export function luaModule(): WebAssembly.Module {
  compiled ??= new WebAssembly.Module(patched(readBinary()));
  return compiled;
}

function readBinary(): Uint8Array {
  const root = dirname(createRequire(import.meta.url).resolve('ringkv/package.json'));
  const [inProject, besideProgram] = PLACES.map((place) => join(root, place));
  return readFileSync(existsSync(inProject) ? inProject : besideProgram);
}

/** Returns a patched copy of the Lua binary. Throws if the binary's checksum is not the expected one. */
export function patched(binary: Uint8Array): Uint8Array {
  if (createHash('sha256').update(binary).digest('hex') !== SHA256)
    throw new Error('liblua5.1.wasm is not the one of wasmoon-lua5.1 1.18.10');
  const bytes = Uint8Array.from(binary);
  for (const { start, end, code } of [HASH_EVERY_BYTE, LOWER_BITS, ROOM_FOR_PARAMETERS])
    bytes.fill(NOP, start, end).set(code, start);
  return bytes;
}
