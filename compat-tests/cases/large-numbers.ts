const lines = (text: string): string[] => text.trim().split(/\s*\n\s*/);

/** In Lua: around the ends of integers of 32, 53 and 64 bits, and times in milliseconds. */
export const LARGE_NUMBERS: readonly string[] =
  `0 -0.5 2.5 -1 -3 2^31-1 2^31 -2^31 -2^31-1 2^32-1 2^32 2^32+2 2^32+65 -2^32+1
  2^32-2 1798259507000 -1798259507000.5 2^51+3 2^53 -2^53 2^62+2^11 2^63 -2^63 2^63+2^11 2^64 1e300 -1e300 1/0 -1/0 '4294967298'`.split(
    /\s+/,
  );

/**
 * Lua expressions that turn the number `n` into an integer: every function that does so. `bit.band` stands
 * where the lower 32 bits of `n` would cost Redis gigabytes or minutes.
 */
export const CONVERSIONS: readonly string[] = lines(`
  string.format('%d %i %u %o %x %X', n, n, n, n, n, n)
  string.format('%22d|%-22d|%022d|%+d|% d|%.20d|%025.20d|%.d', n, n, n, n, n, n, n, n)
  string.format('%#x|%#X|%#o|%#024x|%-#24x|%+u|%#.0o|%#.0x|%#.30o', n, n, n, n, n, n, n, n, n)
  string.format('%%d %s %5.1f%% %d %g %q', n, n, n, n, n)
  string.format('%d %d', n)
  string.format('%d %d', n, 'x')
  string.format('%d %y', n, n)
  string.format('%100d', n)
  string.format('%------d', n)
  string.format('%ld', n)
  string.format('<%c>', n)
  ('hello'):sub(n)
  ('hello'):sub(2, n)
  ('hello'):sub(-n, n)
  ('hello'):byte(n)
  ('hello'):byte(1, n)
  ('hello'):find('l', n)
  ('hello'):find('', n, true)
  ('hello'):match('.', n)
  ('hello'):gsub('.', 'x', n)
  ('ab'):rep(bit.band(n, 7) + 2^32)
  ('ab'):rep(-2^31 + bit.band(n, 7))
  string.char(n)
  tonumber('11', n)
  tonumber(string.format('%x', n), 16)
  tonumber(string.format(' -0X%x ', n), 16)
  tonumber(string.format('%o', n), 8)
  tonumber(string.format('%u', n), 36)
  tonumber(string.format('0x%x', n))
  tonumber(n, 11)
  tostring(n)
  select(n, 'a', 'b', 'c')
  unpack({1, 2, 3}, n, n)
  unpack({1, 2, 3}, n)
  unpack({1, 2, 3}, 1, n)
  unpack({1, 2, 3}, 0, n)
  unpack({1, 2, 3}, n, 2^31 - 1)
  ipairs({})({1, 2, 3}, n)
  error('mine', bit.band(n, 1) + 2^32)
  table.concat({1, 2, 3}, ',', n)
  table.concat({1, 2, 3}, ',', 1, n)
  table.remove({1, 2, 3}, n)
  (function(t) table.insert(t, bit.band(n, 7) - 3 + 2^32, 'x') return t[-3], t[-1], t[0], unpack(t, 1, 5) end)({1, 2, 3, [-2] = 4})
  table.maxn({[n] = 1})
  ({[n] = 1, [-2^31] = 2})[n]
  math.floor(n), math.ceil(n), math.modf(n)
  math.ldexp(1, n)
  math.randomseed(n), math.random(1000)
  math.randomseed(1), math.random(n)
  math.randomseed(1), math.random(-5, n)
  math.randomseed(1), math.random(n, n)
  bit.tobit(n), bit.bnot(n), bit.bswap(n), bit.tohex(n)
  bit.band(n, -1), bit.bor(n, 1), bit.bxor(1, n)
  bit.lshift(1, n), bit.rshift(n, 3), bit.arshift(n, n), bit.rol(n, 5), bit.ror(5, n)
  struct.pack('>bBhHiIlLT', n, n, n, n, n, n, n, n, n)
  struct.pack('<i6I7i12', n, n, n)
  struct.unpack('>lLi6', struct.pack('>lLi6', n, n, n))
  struct.unpack('b', 'hello', n)
  struct.unpack('dc0', struct.pack('d', n) .. 'hello')
  cmsgpack.pack(n, {[n] = 1})
  cmsgpack.unpack(cmsgpack.pack(n))
  cmsgpack.unpack_one('abc', n)
  cmsgpack.unpack_limit('abc', n)
  cmsgpack.unpack_limit('abc', 1, n)
  cjson.encode({n})
  cjson.encode({[n] = 1})
  cjson.decode(string.format('%d', n))
  cjson.decode(string.format('[%.2f]', n))[1]
  cjson.encode_number_precision(n), cjson.encode_number_precision(14)
  cjson.decode_max_depth(n), cjson.decode_max_depth(1000)
  redis.setresp(n), redis.setresp(2)
  redis.set_repl(n), redis.set_repl(redis.REPL_ALL)
  redis.log(n, 'text')`);

/** Lua for a text that tells all results of a conversion exactly, or its error. */
export function converted(conversion: string, number: string): string {
  const each = "local v = select(i, ...) all[i] = type(v) == 'number' and ('%.17g'):format(v) or tostring(v)";
  const told = `function(...) local all = {} for i = 1, select('#', ...) do ${each} end return table.concat(all, ' ') end`;
  return `(${told})(pcall(function(n) return ${conversion} end, ${number}))`;
}
