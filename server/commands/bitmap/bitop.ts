import {
  type RangeWrite,
  STRING,
  STRING_CHUNK_LIMITS,
  withPooledBuffer,
} from '../../../storage/values/index.js';
import {
  type CommandHandlerContext,
  type CommandSpec,
  sliceableTextOfStringValue,
} from '../../command-table/index.js';
import { RedisErrorMessages } from '../../protocol/resp/index.js';
import { BITOP_OPERATIONS, type BitmapString, combineBitmaps } from './bit-loops.js';

/** The operations that combine the first source with the others. */
const WITH_OTHERS: ReadonlySet<string> = new Set(['diff', 'diff1', 'andor']);

/** Longer sources are read whole. That counts against `max-command-memory`, and so bounds the work. */
const UNCOUNTED_BYTES = 4 << 20;
const OLD_CHUNK = Buffer.alloc(STRING_CHUNK_LIMITS.bytes);

function sourcesOf(call: CommandHandlerContext): BitmapString[] {
  const values = call.argv.slice(3).map((key) => call.read(key));
  const bytes = values.reduce((sum, value) => sum + sliceableTextOfStringValue(value).length, 0);
  return values.map((value) =>
    bytes > UNCOUNTED_BYTES ? (value?.payload ?? '') : sliceableTextOfStringValue(value),
  );
}

/** Returns the chunks in which the result differs from a string that is no longer, unless most of them do. */
function patchesOver(old: BitmapString, result: Buffer): RangeWrite[] | undefined {
  const changed: [at: number, end: number][] = [];
  for (let at = 0; at < result.length; at += STRING_CHUNK_LIMITS.bytes) {
    const end = Math.min(result.length, at + STRING_CHUNK_LIMITS.bytes);
    OLD_CHUNK.fill(0, OLD_CHUNK.latin1Write(old.slice(at, end)), end - at);
    if (result.compare(OLD_CHUNK, 0, end - at, at, end) === 0) continue;
    if (changed.push([at, end]) * STRING_CHUNK_LIMITS.bytes > result.length / 2) return undefined;
  }
  return changed.map(([at, end]) => [at, result.latin1Slice(at, end)]);
}

/**
 * Programs compute the same key again and again, from bitmaps in which a few bits have changed. Then only the
 * changed chunks are stored and sent.
 */
function store(call: CommandHandlerContext, key: string, result: Buffer): void {
  const old = result.length > STRING_CHUNK_LIMITS.aboveKept ? call.readAny(key) : undefined;
  const mayKeep =
    old?.type === STRING && old.expireAt === 0 && sliceableTextOfStringValue(old).length <= result.length;
  const patches = mayKeep ? patchesOver(sliceableTextOfStringValue(old), result) : undefined;
  if (patches === undefined) call.write(key, result.latin1Slice(), 0);
  else call.patch(key, patches, result.length);
}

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
    const operation = BITOP_OPERATIONS.find((name) => name === argv[1].toLowerCase());
    if (operation === undefined) return reply.error(RedisErrorMessages.syntax);
    if (operation === 'not' && argv.length !== 4)
      return reply.error('ERR BITOP NOT must be called with a single source key.');
    if (WITH_OTHERS.has(operation) && argv.length < 5)
      return reply.error(
        `ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`,
      );
    const sources = sourcesOf(call);
    const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
    if (length === 0) call.remove(argv[2]);
    else
      withPooledBuffer(length, (result) => {
        combineBitmaps(operation, sources, result);
        store(call, argv[2], result);
      });
    reply.integer(length);
  },
};
