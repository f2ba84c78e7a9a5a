// How Redis on x86-64 turns Lua's numbers into integers. C leaves it open for numbers that do not fit; the
// processor gives the least integer.

const LONG_MIN = -(2n ** 63n);
export const INT_MIN = -(2 ** 31);
export const INT_MAX = 2 ** 31 - 1;

/** `(long) value` */
export function toLong(value: number): bigint {
  return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : LONG_MIN;
}

/** `(unsigned long) value` */
export function toUnsignedLong(value: number): bigint {
  if (value >= 2 ** 63) return value < 2 ** 64 ? BigInt(value) : 0n;
  return BigInt.asUintN(64, toLong(value));
}

/** `(int) value` */
export function toInt(value: number): number {
  return Math.abs(value) < 2 ** 31 ? value | 0 : INT_MIN;
}

/** `(int) (long) value`, which `luaL_checkint` gives: the lower 32 bits. */
export function lowerBits(value: number): number {
  return Math.abs(value) < 2 ** 63 ? value | 0 : 0;
}
