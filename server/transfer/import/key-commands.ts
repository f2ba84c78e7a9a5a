import { LIST, pageOrder, STREAM } from '../../../storage/values/index.js';
import {
  type Dumped,
  type DumpedCollection,
  dumpOf,
  encodeDump,
  fieldExpiryCommands,
  streamParts,
  TYPE_COMMANDS,
} from '../rdb/index.js';
import type { Replacement } from './key-writes.js';
import type { Argv } from './target.js';

/**
 * A collection with no more is written by one RESTORE, and a larger one in pieces of this size: each takes a
 * node a few milliseconds.
 */
const PIECE_ELEMENTS = 1000;
const PIECE_BYTES = 256 * 1024;
/** Each entry of a stream takes a command. */
const PIECE_ENTRIES = 200;

/** A key with all of its value, and with the expiries that are to be written. */
export interface WholeKey {
  readonly db: number;
  readonly key: string;
  readonly value: Dumped;
  /** Unix ms; 0: never. */
  readonly expireAt: number;
  /** IDLETIME or FREQ with its number, or nothing. */
  readonly usage: Argv;
  /** Of a very large collection `value` is only a part. Only the last part has the key's expiry. */
  readonly part?: Part | undefined;
}

export interface Part {
  /** The elements in the parts before it. */
  readonly before: number;
  /** One of those expires, so the collection's size tells nothing. */
  readonly mayHaveShrunk: boolean;
}

type Elements = DumpedCollection['elements'];

export function isInPieces({ elements }: DumpedCollection, part?: Part): boolean {
  return part !== undefined || endOfPiece(elements, 0, PIECE_ELEMENTS) < elements.length;
}

/** Of a string, or of a collection that does not go `inPieces`. */
export function replacementOf({ key, value, expireAt, usage }: WholeKey): Replacement {
  if ('payload' in value && usage.length === 0)
    return [
      expireAt === 0 ? ['SET', key, value.payload] : ['SET', key, value.payload, 'PXAT', timeText(expireAt)],
    ];
  const dump = 'payload' in value ? encodeDump(value.payload) : dumpOf(value);
  return [['RESTORE', key, timeText(expireAt), dump, 'REPLACE', 'ABSTTL', ...usage]];
}

/** The latest expiry that Redis takes is rounded up as a double. */
function timeText(ms: number): string {
  return ms >= 2 ** 63 ? String(2n ** 63n - 1n) : String(ms > Number.MAX_SAFE_INTEGER ? BigInt(ms) : ms);
}

/** Commands that may run twice, once all installments before them are done. */
export interface Installment {
  readonly commands: readonly Argv[];
  /** The reply to the last command is this count, unless something was lost. */
  readonly count?: number;
}

/** Writes a large collection in installments. Expiries come last, so that nothing expires while it grows. */
export function* inPieces(
  key: string,
  value: DumpedCollection,
  expireAt: number,
  part?: Part,
): Generator<Installment> {
  const before = part?.before ?? 0;
  const { add, argumentsOf, count } = TYPE_COMMANDS[value.type];
  const stream = value.type === STREAM ? streamParts(value) : undefined;
  const elements = stream?.entries ?? inPageOrder(value);
  if (before === 0)
    yield { commands: [stream ? ['RESTORE', key, '0', dumpOf(stream.rest), 'REPLACE'] : ['DEL', key]] };
  for (const [start, piece] of piecesOf(elements, stream ? PIECE_ENTRIES : PIECE_ELEMENTS)) {
    // XADD refuses an id that it has had, and the transaction leaves no gap.
    if (stream)
      yield { commands: [['MULTI'], ...piece.map((one) => [add, key, ...argumentsOf(one)]), ['EXEC']] };
    else
      yield { commands: [...undoing(key, value, before + start), [add, key, ...piece.flatMap(argumentsOf)]] };
  }
  yield {
    commands: [...(stream ? [['XSETID', key, ...stream.facts]] : []), [count, key]],
    ...(!part?.mayHaveShrunk && { count: before + elements.length }),
  };
  for (const [, piece] of piecesOf(elements.filter(([, , endsAt]) => endsAt)))
    yield { commands: fieldExpiryCommands(key, piece) };
  if (expireAt !== 0) yield { commands: [['PEXPIREAT', key, timeText(expireAt)]] };
}

/** Then each piece changes a few pages of the target. In another order each element would rewrite one. */
function inPageOrder({ type, elements }: DumpedCollection): Elements {
  if (type === LIST) return elements;
  return Array.from(
    pageOrder(elements.length, (i) => elements[i][0]),
    (i) => elements[i],
  );
}

/** Takes back what an earlier try of the piece has pushed. */
function undoing(key: string, { type }: DumpedCollection, start: number): readonly Argv[] {
  if (type !== LIST) return [];
  return [start === 0 ? ['DEL', key] : ['LTRIM', key, '0', String(start - 1)]];
}

function* piecesOf(
  elements: Elements,
  most = PIECE_ELEMENTS,
): Generator<readonly [start: number, piece: Elements]> {
  for (let start = 0; start < elements.length; ) {
    const end = Math.max(start + 1, endOfPiece(elements, start, most));
    yield [start, elements.slice(start, end)];
    start = end;
  }
}

function endOfPiece(elements: Elements, start: number, most: number): number {
  const last = Math.min(elements.length, start + most);
  let bytes = 0;
  for (let end = start; end < last; end++) {
    bytes += elements[end][0].length + elements[end][1].length;
    if (bytes > PIECE_BYTES) return end;
  }
  return last;
}
