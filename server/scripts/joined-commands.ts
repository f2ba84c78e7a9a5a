import { pageOrder } from '../../storage/values/index.js';

/**
 * Commands that do for several elements what they do for each in turn, and the arguments that an element
 * takes.
 */
const WIDTHS: ReadonlyMap<string, number> = new Map([
  ...['sadd', 'srem', 'rpush', 'lpush', 'hdel', 'zrem'].map((name) => [name, 1] as const),
  ...['hset', 'zadd'].map((name) => [name, 2] as const),
]);
/** A joined command is sorted in one go, which takes some tens of milliseconds at this length. */
const MOST_ARGUMENTS = 1 << 17;
/** The elements of a piece. A longer one would keep other clients waiting. */
const PIECE_ELEMENTS = 256;
/** A collection with more elements has no order of insertion, in Redis or here. */
const UNORDERED_ELEMENTS = 1024;

/**
 * Makes one command of several that add to, or remove from, the same collection. Most of the cost of a change
 * is the collection's new version. The records end up the same; replies and keyspace notifications do not.
 */
export class JoinedCommands {
  /** By database and key: the last command, where no other kind of command has come since. */
  private readonly open = new Map<string, string[]>();

  /** How many commands each joined one stands for. */
  private readonly counts = new Map<string[], number>();

  countOf(argv: string[]): number {
    return this.counts.get(argv) ?? 1;
  }

  /** Never more pieces than it stands for commands. */
  piecesOf(argv: string[]): string[][] {
    return this.counts.has(argv) ? inPieces(argv, this.countOf(argv)) : [argv];
  }

  /**
   * Takes the next command. True: it has become a part of an earlier one. Otherwise later ones may be added
   * to its `argv`.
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
 * Cuts a joined command into short ones. Elements that share a page come together, so each page changes once.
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
  // The options of ZADD come before its first score.
  return name !== 'zadd' || /^[-+.\d]/.test(argv[2]);
}
