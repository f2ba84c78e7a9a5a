import { Errors } from '../../protocol/resp/index.js';
import type { CommandSpec } from '../../services/table/index.js';
import { combined, OPERATIONS } from './bit-loops.js';

/** The operations that combine the first source with the others. */
const WITH_OTHERS: ReadonlySet<string> = new Set(['diff', 'diff1', 'andor']);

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
    const operation = OPERATIONS.find((name) => name === argv[1].toLowerCase());
    if (operation === undefined) return reply.error(Errors.syntax);
    if (operation === 'not' && argv.length !== 4)
      return reply.error('ERR BITOP NOT must be called with a single source key.');
    if (WITH_OTHERS.has(operation) && argv.length < 5)
      return reply.error(
        `ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`,
      );
    const sources = argv.slice(3).map((key) => call.read(key)?.payload ?? '');
    const result = combined(operation, sources);
    if (result.length === 0) call.remove(argv[2]);
    else call.write(argv[2], result, 0);
    reply.integer(result.length);
  },
};
