const HALF = 2 ** 24;
const MULTIPLIER_HIGH = 0x5de;
const MULTIPLIER_LOW = 0xece66d;
const INCREMENT = 0xb;
const MOST = 2 ** 31 - 1;

/**
 * The numbers of `math.random`: those of C's `lrand48`, as in Redis, so that scripts see the same for the
 * same seed everywhere.
 */
export class NumberSequence {
  /** 48 bits in halves: products have to be exact. */
  private high = 0x1234ab;
  private low = 0xcd330e;

  seed(value: number): void {
    const bits = value >>> 0;
    this.high = bits >>> 8;
    this.low = (bits & 0xff) * 2 ** 16 + 0x330e;
  }

  /** At least 0 and less than 1. */
  next(): number {
    const low = this.low * MULTIPLIER_LOW + INCREMENT;
    const carry = Math.floor(low / HALF);
    const high = this.high * MULTIPLIER_LOW + this.low * MULTIPLIER_HIGH + carry;
    this.low = low % HALF;
    this.high = high % HALF;
    // The upper 31 of the 48 bits.
    const integer = Math.floor((this.high * HALF + this.low) / 2 ** 17);
    return (integer % MOST) / MOST;
  }
}
