import { pageOrder } from '../../storage/values/index.js';

/**
 * The commands that can be joined, each with its number of arguments per element. One such command with
 * several elements has the same effect as one command per element.
 */
const WIDTHS: ReadonlyMap<string, number> = new Map([
  ...['sadd', 'srem', 'rpush', 'lpush', 'hdel', 'zrem'].map((name) => [name, 1] as const),
  ...['hset', 'zadd'].map((name) => [name, 2] as const),
]);
/**
 * The most arguments of a joined command. Its elements are sorted without a pause, which takes tens of
 * milliseconds at this length.
 */
const MOST_ARGUMENTS = 1 << 17;
/**
 * The usual number of elements in each piece of a split command. Longer pieces would keep other clients
 * waiting.
 */
const PIECE_ELEMENTS = 256;
/**
 * A hash or set with more elements than this does not keep insertion order, in Redis or here. So its elements
 * may be added in any order.
 */
const UNORDERED_ELEMENTS = 1024;

/**
 * Joins several commands that add to, or remove from, the same collection into one. That saves creating a new
 * version of the collection each time, which is most of the cost. The resulting records are the same, but
 * replies and keyspace notifications differ.
 */
export class JoinedCommands {
  /**
   * For each database and key, the last command, to which further elements may be appended. Any command that
   * cannot be joined clears this map.
   */
  private readonly open = new Map<string, string[]>();

  /** The number of original commands in each joined command. */
  private readonly counts = new Map<string[], number>();

  countOf(argv: string[]): number {
    return this.counts.get(argv) ?? 1;
  }

  /** Splits a joined command into short ones, at most as many as were joined. Other commands stay whole. */
  piecesOf(argv: string[]): string[][] {
    return this.counts.has(argv) ? inPieces(argv, this.countOf(argv)) : [argv];
  }

  /**
   * Takes the next command. Returns true if it was appended to an earlier command. Otherwise the caller must
   * run it, and later calls may append elements to its `argv`.
   */
  join(argv: string[], db = 0): boolean {
    if (!isJoinable(argv)) {
      if (this.open.size > 0) this.open.clear();
      return false;
    }
    const place = `${db} ${argv[1]}`;
    const last = this.open.get(place);
    const fits = last?.[0] === argv[0] && last.length + argv.length <= MOST_ARGUMENTS;
    if (fits) for (let i = 2; i < argv.length; i++) last.push(argv[i]);
    else this.open.set(place, argv);
    if (fits) this.counts.set(last, this.countOf(last) + 1);
    return fits;
  }
}

/**
 * Splits a joined command into at most `mostPieces` commands. If the order of the elements does not matter,
 * they are sorted by storage page, so that each page is changed only once.
 */
export function inPieces(argv: string[], mostPieces: number): string[][] {
  if (argv.length <= PIECE_ELEMENTS) return [argv];
  const name = argv[0].toLowerCase();
  const width = WIDTHS.get(name)!;
  const count = (argv.length - 2) / width;
  const nameAt = (i: number): string => argv[2 + i * width + (name === 'zadd' ? 1 : 0)];
  const names = new Set<string>();
  for (let i = 0; i < count && names.size <= UNORDERED_ELEMENTS; i++) names.add(nameAt(i));
  const order =
    names.size > UNORDERED_ELEMENTS && !name.endsWith('push') ? pageOrder(count, nameAt) : undefined;
  const size = Math.max(PIECE_ELEMENTS, Math.ceil(count / mostPieces));
  const pieces: string[][] = [];
  for (let i = 0; i < count; i++) {
    if (i % size === 0) pieces.push(argv.slice(0, 2));
    const at = 2 + (order?.[i] ?? i) * width;
    pieces[pieces.length - 1].push(...argv.slice(at, at + width));
  }
  return pieces;
}

function isJoinable(argv: readonly string[]): boolean {
  const name = argv[0].toLowerCase();
  const width = WIDTHS.get(name);
  if (width === undefined || argv.length < 3 || argv.length % width !== 0) return false;
  // A ZADD with options cannot be joined. Without options, a score follows the key.
  return name !== 'zadd' || /^[-+.\d]/.test(argv[2]);
}
