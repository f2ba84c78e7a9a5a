import { Errors } from '../../protocol/resp/index.js';
import type { CommandSpec } from '../../services/table/index.js';

/** The BITOP operations that combine a byte of the first source with the OR of the other sources' bytes. */
const WITH_OTHERS: Readonly<Record<string, (first: number, others: number) => number>> = {
  diff: (first, others) => first & ~others,
  diff1: (first, others) => ~first & others,
  andor: (first, others) => first & others,
};
const OPERATIONS: ReadonlySet<string> = new Set([
  'and',
  'or',
  'xor',
  'not',
  'one',
  ...Object.keys(WITH_OTHERS),
]);

export const bitopCommand: CommandSpec = {
  name: 'bitop',
  arity: -4,
  flags: ['write', 'denyoom'],
  keys: { first: 2, last: -1, step: 1 },
  since: '2.6.0',
  group: 'bitmap',
  summary: 'Combines strings bit by bit and writes the result to a key',
  complexity: 'O(N)',
  syntax: 'BITOP <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]',
  run(call) {
    const { argv, reply } = call;
    const operation = argv[1].toLowerCase();
    if (!OPERATIONS.has(operation)) return reply.error(Errors.syntax);
    if (operation === 'not' && argv.length !== 4)
      return reply.error('ERR BITOP NOT must be called with a single source key.');
    if (operation in WITH_OTHERS && argv.length < 5)
      return reply.error(
        `ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`,
      );
    const sources = argv.slice(3).map((key) => call.read(key)?.payload ?? '');
    const result = combine(operation, sources);
    if (result.length === 0) call.remove(argv[2]);
    else call.write(argv[2], result.latin1Slice(), 0);
    reply.integer(result.length);
  },
};

/**
 * Applies a BITOP operation. The result is as long as the longest source, and shorter sources are padded with
 * zeros.
 */
function combine(operation: string, sources: readonly string[]): Buffer {
  const result = Buffer.alloc(sources.reduce((longest, { length }) => Math.max(longest, length), 0));
  result.latin1Write(sources[0]);
  if (operation === 'not') {
    for (let i = 0; i < result.length; i++) result[i] = ~result[i];
    return result;
  }
  if (operation in WITH_OTHERS) {
    const [others, combined] = [combine('or', sources.slice(1)), WITH_OTHERS[operation]];
    for (let i = 0; i < result.length; i++)
      result[i] = combined(result[i], i < others.length ? others[i] : 0);
    return result;
  }
  if (operation === 'one') return keepSingles(result, sources.slice(1));
  for (const source of sources.slice(1)) {
    const bytes = Buffer.from(source, 'latin1');
    const { length } = bytes;
    if (operation === 'or') for (let i = 0; i < length; i++) result[i] |= bytes[i];
    else if (operation === 'xor') for (let i = 0; i < length; i++) result[i] ^= bytes[i];
    else {
      for (let i = 0; i < length; i++) result[i] &= bytes[i];
      result.fill(0, length);
    }
  }
  return result;
}

/**
 * Implements BITOP ONE in place. `result` starts as the first source, and ends with the bits that are set in
 * exactly one source.
 */
function keepSingles(result: Buffer, others: readonly string[]): Buffer {
  const seen = Buffer.from(result);
  for (const source of others)
    for (let i = 0; i < source.length; i++) {
      const byte = source.charCodeAt(i);
      result[i] = (result[i] & ~byte) | (byte & ~seen[i]);
      seen[i] |= byte;
    }
  return result;
}
