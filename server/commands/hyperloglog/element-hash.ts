import { REGISTERS } from '../../../storage/values/index.js';

/**
 * The constants of MurmurHash64A (Austin Appleby), with Redis's seed. Each 64-bit number is held as two
 * 32-bit halves, because BigInt is ten times slower.
 */
const M_HIGH = 0xc6a4a793;
const M_LOW = 0x5bd1e995;
const SEED = 0xadc83b19;
const REGISTER_BITS = 14;
const COUNTED_BITS = 64 - REGISTER_BITS;

/** The high and low halves of the 64-bit working value. `multiply` stores its result here. */
let high = 0;
let low = 0;

function multiply(aHigh: number, aLow: number): void {
  const [a0, a1] = [aLow & 0xffff, aLow >>> 16];
  const [b0, b1] = [M_LOW & 0xffff, M_LOW >>> 16];
  const lowest = a0 * b0;
  const middle = a1 * b0 + (lowest >>> 16);
  const other = a0 * b1 + (middle % 0x10000);
  const carry = a1 * b1 + Math.floor(middle / 0x10000) + Math.floor(other / 0x10000);
  low = ((other & 0xffff) << 16) | (lowest & 0xffff);
  high = (carry + Math.imul(aHigh, M_LOW) + Math.imul(aLow, M_HIGH)) | 0;
}

/** Applies `h ^= h >> 47` to the 64-bit value in `high` and `low`. */
function fold(): void {
  low ^= high >>> 15;
}

function word(text: string, at: number, end: number): number {
  let bytes = 0;
  for (let i = Math.min(end, at + 4) - 1; i >= at; i--) bytes = (bytes << 8) | text.charCodeAt(i);
  return bytes;
}

/**
 * Hashes an element. Returns the HyperLogLog register that the lowest 14 bits select, and the value for that
 * register: one more than the number of trailing zeros in the remaining bits.
 */
export function placeOf(element: string): { readonly register: number; readonly value: number } {
  const { length } = element;
  multiply(0, length);
  let hashHigh = high;
  let hashLow = low ^ SEED;
  const whole = length - (length % 8);
  for (let at = 0; at < whole; at += 8) {
    multiply(word(element, at + 4, length), word(element, at, length));
    fold();
    multiply(high, low);
    multiply(hashHigh ^ high, hashLow ^ low);
    hashHigh = high;
    hashLow = low;
  }
  if (whole < length) {
    multiply(hashHigh ^ word(element, whole + 4, length), hashLow ^ word(element, whole, length));
    hashHigh = high;
    hashLow = low;
  }
  high = hashHigh;
  low = hashLow;
  fold();
  multiply(high, low);
  fold();
  return { register: low & (REGISTERS - 1), value: 1 + zerosBehind() };
}

/**
 * Counts the trailing zeros of the hash in `high` and `low`, ignoring the lowest 14 bits, which select the
 * register.
 */
function zerosBehind(): number {
  const rest = (low >>> REGISTER_BITS) | (high << (32 - REGISTER_BITS));
  if (rest !== 0) return trailingZeros(rest);
  const last = high >>> REGISTER_BITS;
  return last === 0 ? COUNTED_BITS : 32 + trailingZeros(last);
}

function trailingZeros(bits: number): number {
  return 31 - Math.clz32(bits & -bits);
}
