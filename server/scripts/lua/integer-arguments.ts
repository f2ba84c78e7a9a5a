import { lowerBits } from './c-integers.js';
import { type LuaState, LuaType, type Pointer } from './state.js';
import { formatLongs } from './string-format.js';

/** Runs in the place of a function of Lua's own, which it may call. */
export type Wrapper = (L: Pointer, original: (L: Pointer) => number) => number;

/** Lua's `LUAI_MAXCSTACK`: no function returns more values. */
const MAX_RESULTS = 8000;
/** Beyond either end of every string, and far from where sums of 32 bits overflow. */
const FAR = 2 ** 30;
const ULONG_MAX = 2n ** 64n - 1n;

/**
 * Lua's functions that need help with large integers, by their library. In WebAssembly `long` and `ptrdiff_t`
 * have 32 bits, and in Redis 64. Functions that take an `int` are right by a patch (`lua-module.ts`).
 */
export function integerWrappers(state: LuaState): Record<string, Record<string, Wrapper>> {
  const withPositions: Wrapper = (L, original) => {
    clampPosition(state, L, 2);
    clampPosition(state, L, 3);
    return original(L);
  };
  return {
    _G: {
      tonumber: (L, original) => toNumber(state, L, original),
      unpack: (L, original) => {
        refuseTooManyResults(state, L);
        return original(L);
      },
    },
    string: {
      sub: withPositions,
      byte: withPositions,
      rep: (L) => repeat(state, L),
      format: (L, original) => {
        formatLongs(state, L);
        return original(L);
      },
    },
    table: {
      insert: (L, original) => (insertFarBelow(state, L) ? 0 : original(L)),
    },
  };
}

/** Replaces a position in a string by one that fits 32 bits and means the same. */
export function clampPosition({ api }: LuaState, L: Pointer, index: number): void {
  const position = api.lua_tonumber(L, index);
  if (Math.abs(position) <= FAR) return;
  api.lua_pushnumber(L, position > 0 && position < 2 ** 63 ? FAR : -FAR);
  api.lua_replace(L, index);
}

/** With a base Lua reads the digits by `strtoul`. It has found them right when it returns a number. */
function toNumber(state: LuaState, L: Pointer, original: (L: Pointer) => number): number {
  const { api } = state;
  const base = api.lua_gettop(L) < 2 ? 0 : lowerBits(api.lua_tonumber(L, 2));
  const results = original(L);
  if (base === 0 || base === 10 || api.lua_type(L, -1) !== LuaType.number) return results;
  const form = base === 16 ? /([-+]?)(?:0x)?(0*)(\w*)/iy : /([-+]?)(0*)(\w*)/y;
  const [, sign, zeros, digits] = form.exec(state.text(L, 1)!.trimStart())!;
  // musl takes `0x` alone for a number, and glibc does not.
  if (zeros === '' && digits === '') {
    api.lua_pushnil(L);
    return 1;
  }
  let value = 0n;
  for (let i = 0; i < digits.length && value <= ULONG_MAX; i++)
    value = value * BigInt(base) + BigInt(Number.parseInt(digits[i], base));
  if (value > ULONG_MAX) value = ULONG_MAX;
  else if (sign === '-') value = BigInt.asUintN(64, -value);
  api.lua_pushnumber(L, Number(value));
  return 1;
}

/** CVE-2025-46817: `unpack` counts its results in an `int`, which overflows. */
function refuseTooManyResults(state: LuaState, L: Pointer): void {
  const { api } = state;
  if (api.lua_gettop(L) < 2) return;
  api.luaL_checktype(L, 1, LuaType.table);
  const first = api.luaL_optinteger(L, 2, 1);
  const last = api.luaL_optinteger(L, 3, api.lua_objlen(L, 1));
  if (last - first >= MAX_RESULTS) state.raise(L, 'too many results to unpack');
}

/** Lua's own goes round its loop two billion times for an empty string, and cannot be interrupted. */
function repeat(state: LuaState, L: Pointer): number {
  const text = state.argument(L, 1);
  const count = Math.max(0, state.api.luaL_checkinteger(L, 2));
  state.pushRepeated(L, text, count);
  return 1;
}

/**
 * `table.insert` moves every place from its position on, also billions of empty ones below 0. Here the clock
 * is looked at meanwhile.
 */
function insertFarBelow(state: LuaState, L: Pointer): boolean {
  const { api } = state;
  if (api.lua_gettop(L) !== 3 || api.lua_type(L, 1) !== LuaType.table) return false;
  const position = lowerBits(api.lua_tonumber(L, 2));
  if (position >= 0) return false;
  for (let place = api.lua_objlen(L, 1); place >= position; place--) {
    state.step();
    api.lua_rawgeti(L, 1, place);
    api.lua_rawseti(L, 1, place + 1);
  }
  api.lua_rawseti(L, 1, position);
  return true;
}
