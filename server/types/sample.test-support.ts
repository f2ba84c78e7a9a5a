/**
 * Values of one type, for the test that takes every type through the general paths. Each line is a command,
 * split at spaces, and `K` stands for the key.
 */
export interface TypeSample {
  readonly small: readonly string[];
  /** A few commands that make a value of more than 1 MB. */
  readonly large: readonly string[];
  /** A small write, which changes both the small and the large value. It may run several times. */
  readonly change: readonly string[];
  /** Reads whose replies show the state, and differ after `change`. */
  readonly reads: readonly string[];
}
