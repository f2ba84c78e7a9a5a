import zlib from 'node:zlib';
import { PatternSteps } from './pattern-steps.js';
import { type LuaState, LuaType, type Pointer } from './state.js';

/**
 * A pattern search whose worst case is at most this many operations, a few milliseconds, runs in Lua
 * unchecked.
 */
const FEW_STEPS = 1e6;
const [PLAIN, SPECIAL, REPEAT] = [0, 1, 2];
/** Classifies each byte of a Lua pattern as a literal, a special character or a repetition operator. */
const KINDS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const text = String.fromCharCode(byte);
  return '*+-?'.includes(text) ? REPEAT : '^$.([%'.includes(text) ? SPECIAL : PLAIN;
});

/** The functions of Lua's `string` that search for a pattern. */
export const SEARCHES = ['find', 'match', 'gmatch', 'gsub'] as const;
type Search = (typeof SEARCHES)[number];

/**
 * Simulates a potentially slow pattern search, with timeout checks, before Lua runs it. Lua's own search
 * cannot be interrupted.
 */
export class PatternGuard {
  /**
   * The text's address and length, and the pattern's checksum, of the last simulated `gmatch`. A simulation
   * covers the whole text, so it is not repeated for a script that keeps asking for only the first match.
   */
  private seen = '';

  constructor(private readonly state: LuaState) {}

  /**
   * Checks the search whose arguments are on the stack. Throws if the script's time runs out during the
   * check.
   */
  check(L: Pointer, search: Search): void {
    const { api } = this.state;
    // An argument that is not a string is either a number, whose text is short, or an error.
    if (api.lua_type(L, 1) !== LuaType.string || api.lua_type(L, 2) !== LuaType.string) return;
    const { state } = this;
    const textAt = state.locate(L, 1);
    const length = state.lengthFound;
    const patternAt = state.locate(L, 2);
    const patternLength = state.lengthFound;
    const { memory } = state;
    let repeats = 0;
    let isPlain = true;
    for (let i = patternAt; i < patternAt + patternLength; i++) {
      const kind = KINDS[memory[i]];
      if (kind !== PLAIN) isPlain = false;
      if (kind === REPEAT) repeats++;
    }
    // In the worst case each repetition tries every length, and the search tries every start position.
    if ((length + 1) ** (repeats + 1) * (patternLength + 1) <= FEW_STEPS) return;
    const text = memory.subarray(textAt, textAt + length);
    const pattern = memory.subarray(patternAt, patternAt + patternLength);
    this.goThrough(L, search, text, pattern, isPlain);
  }

  private goThrough(
    L: Pointer,
    search: Search,
    text: Uint8Array,
    pattern: Uint8Array,
    isPlain: boolean,
  ): void {
    const isSingle = search === 'find' || search === 'match';
    const start = isSingle ? startOf(this.number(L, 3) ?? 1, text.length) : 0;
    if (search === 'find' && (isPlain || this.state.api.lua_toboolean(L, 4) !== 0))
      return new PatternSteps(text, pattern, this.state.look).runPlain(start);
    const name = search === 'gmatch' ? `${text.byteOffset} ${text.length} ${zlib.crc32(pattern)}` : undefined;
    if (name === this.seen) return;
    // In Lua 5.1 a pattern ends at its first NUL byte.
    const zero = pattern.indexOf(0);
    const steps = new PatternSteps(text, zero < 0 ? pattern : pattern.subarray(0, zero), this.state.look);
    const matches = isSingle
      ? 1
      : ((search === 'gsub' ? this.number(L, 4) : undefined) ?? Number.POSITIVE_INFINITY);
    steps.run(start, matches, search !== 'gmatch');
    // Remember the search only once it has ended in time.
    this.seen = name ?? this.seen;
  }

  private number(L: Pointer, index: number): number | undefined {
    const { api } = this.state;
    return api.lua_isnumber(L, index) === 0 ? undefined : api.luaL_checkinteger(L, index);
  }
}

/**
 * Converts a Lua string position to a 0-based offset. Positions count from 1, or from the end if negative.
 */
function startOf(place: number, length: number): number {
  return Math.max(0, place < 0 ? length + place : place - 1);
}
