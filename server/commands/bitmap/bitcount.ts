import { Errors, type ReplyWriter } from '../../protocol/resp/index.js';
import { type CommandSpec, ONE_KEY, type Text, textIn } from '../../services/table/index.js';
import { type BitRange, bitRange, parseIndex, parseUnit, partsOf } from './bit-range.js';

export const bitcountCommand: CommandSpec = {
  name: 'bitcount',
  arity: -2,
  flags: ['readonly'],
  keys: ONE_KEY,
  hasShortReply: true,
  since: '2.6.0',
  group: 'bitmap',
  summary: 'Counts the bits of a string that are 1',
  complexity: 'O(N)',
  syntax: 'BITCOUNT key [start end [BYTE | BIT]]',
  run(call) {
    const { reply } = call;
    // Redis looks up the key first. If it is missing, the reply is 0 even if the other arguments are invalid.
    const value = call.read(call.argv[1]);
    if (value === undefined) return reply.integer(0);
    const text = textIn(value);
    const range = countRange(call.argv, text.length);
    if (typeof range === 'string') return reply.error(range);
    call.replyFromText((range.last - range.first) / 8, replyWithCount(reply, text, range), true);
  },
};

/** Returns the bit range that BITCOUNT's arguments select in a value of `length` bytes, or an error line. */
function countRange(argv: readonly string[], length: number): BitRange | string {
  if (argv.length === 2) return bitRange(0, -1, length, 'byte');
  if (argv.length !== 4 && argv.length !== 5) return Errors.syntax;
  const start = parseIndex(argv[2]);
  if (typeof start === 'string') return start;
  const end = parseIndex(argv[3]);
  if (typeof end === 'string') return end;
  // Reversed negative indexes give an empty range even if the unit is invalid.
  if (start < 0 && end < 0 && start > end) return { first: 0, last: -1 };
  const unit = parseUnit(argv[4] ?? 'byte');
  if (unit === undefined) return Errors.syntax;
  return bitRange(start, end, length, unit);
}

function* replyWithCount(reply: ReplyWriter, text: Text, range: BitRange): Generator<void> {
  let count = 0;
  for (const [slice, part] of partsOf(text, range)) {
    count += countBits(slice, part);
    yield;
  }
  reply.integer(count);
}

function countBits(payload: string, { first, last }: BitRange): number {
  const from = Math.floor(first / 8);
  const length = Math.floor(last / 8) + 1 - from;
  // A Uint32Array must start at a multiple of 4 bytes, so the buffer gets its own memory instead of part of
  // the pool.
  const bytes = Buffer.allocUnsafeSlow(Math.ceil(length / 4) * 4).fill(0, length);
  bytes.latin1Write(payload.slice(from, from + length));
  bytes[0] &= 0xff >> (first % 8);
  bytes[length - 1] &= 0xff << (7 - (last % 8));
  let count = 0;
  for (const word of new Uint32Array(bytes.buffer, 0, bytes.length / 4)) count += bitsOf(word);
  return count;
}

/**
 * Counts the set bits of a 32-bit word. It sums them in pairs, nibbles and bytes, and then adds the bytes
 * with one multiplication.
 */
function bitsOf(word: number): number {
  word -= (word >>> 1) & 0x55555555;
  word = (word & 0x33333333) + ((word >>> 2) & 0x33333333);
  return Math.imul((word + (word >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
