import type { Reply } from '../harness/replies.js';

/** A recorded command. It has no reply if Redis answered with an error. */
export interface Answer {
  readonly command: readonly string[];
  readonly reply?: Reply;
}

/** A document of FT.SEARCH or a row of FT.AGGREGATE. */
interface Row {
  /** The key, score and sort key, as far as the reply has them. */
  readonly head: Reply[];
  readonly fields: ReadonlyMap<Reply, Reply>;
}

/** Redis computes distances with floats of 32 bits. */
const TOLERANCE = 1e-6;

/** Returns the kind of difference from the recorded answer, or undefined if the reply agrees. */
export function missOf({ command, reply: recorded }: Answer, reply: Reply): string | undefined {
  const isError = typeof reply === 'string' && reply.startsWith('-');
  if (recorded === undefined) return isError ? undefined : 'a reply instead of an error';
  if (isError) return 'an error instead of a reply';
  if (!Array.isArray(recorded) || !Array.isArray(reply))
    return recorded === reply ? undefined : 'another reply';
  const options = command.slice(3).map((word) => word.toUpperCase());
  const isSearch = command[0].toUpperCase() === 'FT.SEARCH';
  if (isSearch && recorded[0] !== reply[0]) return 'another total';
  const [wanted, got] = [rowsOf(recorded), rowsOf(reply)];
  if (wanted.length !== got.length) return 'another number of rows';
  if (!isSameSet(wanted, got, (a, b) => isSameValue(a.head, b.head))) return 'other documents';
  if (!isSameSet(wanted, got, isSameRow)) return 'other fields or values';
  const isSorted = options.lastIndexOf('SORTBY') > options.lastIndexOf('GROUPBY');
  return isSorted && !wanted.every((row, i) => isSameRow(row, got[i])) ? 'another order' : undefined;
}

function rowsOf(reply: readonly Reply[]): Row[] {
  const rows: Row[] = [];
  const head: Reply[] = [];
  for (const item of reply.slice(1)) {
    if (Array.isArray(item)) {
      const fields = new Map(item.flatMap((name, i) => (i % 2 === 0 ? [[name, item[i + 1]] as const] : [])));
      rows.push({ head: head.splice(0), fields });
    } else head.push(item);
  }
  return rows.concat(head.map((key) => ({ head: [key], fields: new Map() })));
}

function isSameRow(a: Row, b: Row): boolean {
  if (!isSameValue(a.head, b.head) || a.fields.size !== b.fields.size) return false;
  return [...a.fields].every(([name, value]) => isSameValue(value, b.fields.get(name)));
}

function isSameValue(a: Reply, b: Reply | undefined): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) return isSameSet(a, b, isSameValue);
  if (typeof a !== 'string' || typeof b !== 'string' || a === '' || b === '' || !/[.e]/.test(a + b))
    return false;
  return Math.abs(Number(a) - Number(b)) <= TOLERANCE * Math.max(1, Math.abs(Number(a)));
}

function isSameSet<T>(a: readonly T[], b: readonly T[], isSame: (a: T, b: T) => boolean): boolean {
  const left = [...b];
  for (const item of a) {
    const at = left.findIndex((other) => isSame(item, other));
    if (at < 0) return false;
    left.splice(at, 1);
  }
  return left.length === 0;
}
