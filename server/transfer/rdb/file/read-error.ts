/**
 * - `cut`: the bytes end too early.
 * - `cut tail`: so does an AOF, in its last command or transaction. All before `offset` was read and is
 *   whole, as after a crash of Redis.
 * - `damaged`: the bytes are not what the format says.
 * - `foreign`: it is no such file at all, or holds something unknown that cannot be passed over.
 */
export type Fault = 'cut' | 'cut tail' | 'damaged' | 'foreign';

/** Why an RDB file or AOF cannot be read to its end. The message is for the user. */
export class ReadError extends Error {
  constructor(
    readonly fault: Fault,
    /** In the unpacked bytes, if the file is gzipped; undefined: the fault is of the whole. */
    readonly offset: number | undefined,
    readonly reason: string,
    file = 'the input',
  ) {
    const verb = {
      cut: 'is cut off',
      'cut tail': 'is cut off',
      damaged: 'is damaged',
      foreign: 'cannot be read',
    };
    super(`${file} ${verb[fault]}${offset === undefined ? '' : ` at offset ${offset}`}: ${reason}`);
  }

  /** The same, with the file's name in the message. */
  in(file: string): ReadError {
    return new ReadError(this.fault, this.offset, this.reason, file);
  }
}
