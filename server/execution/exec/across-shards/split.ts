// Cuts the commands of a request into one part for each shard, and joins the parts' replies.

import { slotOf, type Topology } from '../../../../cluster/ring/index.js';
import { Claims, claimOf, Use } from '../../../../cluster/transactions/index.js';
import { Errors, isError, joined, type ReplyBytes } from '../../../protocol/resp/index.js';
import { quoted } from '../../../services/call/index.js';
import type { QueuedCommand, WatchedKey } from '../../../services/client/index.js';
import { followsChance } from '../../../services/sharding/index.js';
import type { CommandTable } from '../../../services/table/index.js';
import type { Queue } from '../call-codec.js';
import { isWalk } from '../transactions/keyless.js';

/** A command, or its share of one shard. */
export interface Piece {
  readonly command: QueuedCommand;
  /** The index of the whole command in its request. */
  readonly whole: number;
  /** The reply that the piece must give, or else nothing of the request may be applied. */
  readonly expects?: string | undefined;
  reply?: ReplyBytes;
}

export interface ShardPart {
  readonly shard: number;
  readonly pieces: Piece[];
  readonly watches: WatchedKey[];
}

const EXISTS = ':1\r\n';
const IS_MISSING = ':0\r\n';

const keysOf = ({ row, argv, db }: QueuedCommand): string[] =>
  row.hasKeys ? row.keysOf(argv, db).map(({ key }) => key) : [];

export const mayWrite = ({ row }: QueuedCommand): boolean => row.isWrite || row.savesResult !== undefined;

/** Returns an error line if the command cannot be among those of a request across slots. */
export function splitRefusal(queued: Queue, place: number): string | null {
  const command = queued[place];
  const { row } = command;
  if (row.oneKey || (row.isSplittable && !followsChance(queued, place))) return null;
  const name = row.spec.name.toUpperCase().replace('|', ' ');
  if (row.isSplittable)
    return `CROSSSLOT ${name} with keys of several slots cannot follow a script or SPOP in a transaction: send it first, or give its keys the same {hash tag}`;
  if (isWalk(command))
    return `CROSSSLOT ${name} cannot precede a write in a transaction with keys of several slots: send it last, or before MULTI`;
  const keys = keysOf(command);
  if (row.isScript && keys.length === 0)
    return `CROSSSLOT ${name} must declare a key in a transaction with keys of several slots`;
  return crossSlotLine(keys);
}

/** Returns the error line for a command whose keys must share a slot, or null if they do. */
export function crossSlotLine(keys: readonly string[]): string | null {
  const slot = keys.length > 0 ? slotOf(keys[0]) : 0;
  const other = keys.find((key) => slotOf(key) !== slot);
  if (other === undefined) return null;
  return `${Errors.crossSlot}: one command cannot use both ${quoted(keys[0])} and ${quoted(other)}, so give them the same {hash tag}`;
}

/** The commands of one request, cut into pieces. */
export class Split {
  /** For each command, its pieces in the order of their replies. */
  private readonly pieces: Piece[][];

  constructor(
    private readonly topology: Topology,
    private readonly table: CommandTable,
    private readonly queued: Queue,
    private readonly watches: readonly WatchedKey[],
  ) {
    this.pieces = queued.map((command, whole) => this.cut(command, whole));
  }

  /** A command without keys joins the part of the command before it. */
  get parts(): ShardPart[] {
    const parts = new Map<number, ShardPart>();
    const partOf = (key: string): ShardPart => {
      const shard = this.shardOf(key);
      if (!parts.has(shard)) parts.set(shard, { shard, pieces: [], watches: [] });
      return parts.get(shard)!;
    };
    for (const watched of this.watches) partOf(watched.key).watches.push(watched);
    const all = this.pieces.flat();
    const keys = all.map(({ command }) => firstKeyOf(command));
    let last = keys.find((key) => key !== undefined) ?? this.watches[0]?.key;
    for (const [i, piece] of all.entries()) {
      last = keys[i] ?? last;
      partOf(last).pieces.push(piece);
    }
    return [...parts.values()];
  }

  /**
   * Takes note that a piece has given another reply than expected. A piece that refuses stands for its whole
   * command, which then changes nothing. Returns true in that case.
   */
  revise(piece: Piece, reply: string): boolean {
    const { command, whole } = piece;
    const uncut = this.queued[whole];
    const refuses = uncut.row.spec.splits !== 'first' && reply !== uncut.row.spec.succeedsWith!(uncut.argv);
    const guess = reply === IS_MISSING ? keysOf(uncut).length - 1 : this.pieces[whole].indexOf(piece);
    this.pieces[whole] = refuses ? [{ command, whole, expects: reply }] : this.cut(uncut, whole, guess);
    return refuses;
  }

  /** Call it once all pieces have their replies. */
  get replies(): ReplyBytes[] {
    return this.pieces.map((pieces, whole) => {
      const { row } = this.queued[whole];
      const replies = pieces.map(({ reply }) => reply!);
      const how = replies.length > 1 ? (row.joinsBy ?? row.spec.splits) : undefined;
      const error = replies.find(isError);
      if (error !== undefined || (how !== 'sum' && how !== 'list')) return error ?? replies.at(-1)!;
      if (how === 'list') return [`*${replies.length}\r\n`, ...replies.flatMap(withoutArrayHead)];
      return `:${replies.reduce((sum, reply) => sum + Number(joined(reply).slice(1, -2)), 0)}\r\n`;
    });
  }

  private shardOf(key: string): number {
    return this.topology.shardOf(slotOf(key));
  }

  /** `guess` is the index of the key from which a pop is expected to take. */
  private cut(command: QueuedCommand, whole: number, guess = 0): Piece[] {
    const { row, argv } = command;
    const keys = row.isSplittable ? keysOf(command) : [];
    if (keys.every((key) => this.shardOf(key) === this.shardOf(keys[0]))) return [{ command, whole }];
    const how = row.joinsBy ?? row.spec.splits;
    // The handler refuses a command that lacks arguments before it uses a key, so any one key will do.
    if (withKeysAt(command, keys.length, [0]) === undefined) {
      const same = argv.map((word, i) => (i > 0 && keys.includes(word) ? keys[0] : word));
      return [{ command: { ...command, argv: same }, whole }];
    }
    if (how === 'first') return this.cutPop(command, whole, keys, guess);
    const groups = new Map<number, number[]>();
    for (const [i, key] of keys.entries()) {
      // The elements of a list must return to the order of their keys, so each key is a piece.
      const name = how === 'list' ? i : this.shardOf(key);
      if (!groups.has(name)) groups.set(name, []);
      groups.get(name)!.push(i);
    }
    const expects = row.spec.succeedsWith?.(argv);
    return Array.from(groups.values(), (some) => ({
      command: withKeysAt(command, keys.length, some)!,
      whole,
      expects,
    }));
  }

  private cutPop(command: QueuedCommand, whole: number, keys: readonly string[], guess: number): Piece[] {
    // The last key need not exist, because the pop then finds nothing, as the whole would.
    const checks = keys.slice(0, Math.min(guess + 1, keys.length - 1)).map((key, i) => ({
      command: { argv: ['exists', key], row: this.table.named('exists')!, db: command.db },
      whole,
      expects: i === guess ? EXISTS : IS_MISSING,
    }));
    return [...checks, { command: withKeysAt(command, keys.length, [guess])!, whole }];
  }
}

/** Returns the command with only these of its `count` keys, or undefined if it lacks arguments. */
function withKeysAt(command: QueuedCommand, count: number, indexes: number[]): QueuedCommand | undefined {
  const { row, argv } = command;
  const { counted, countedStride = 1, keys } = row.spec;
  const [first, width] = counted === undefined ? [keys.first, keys.step] : [counted + 1, countedStride];
  const end = first + count * width;
  if (end > argv.length || argv.length - (count - 1) * width < -row.spec.arity) return undefined;
  const head = argv.slice(0, first);
  if (counted !== undefined) head[counted] = String(indexes.length);
  const groups = indexes.flatMap((i) => argv.slice(first + i * width, first + (i + 1) * width));
  return { ...command, argv: head.concat(groups, argv.slice(end)) };
}

function firstKeyOf(command: QueuedCommand): string | undefined {
  return command.row.oneKey ? command.argv[1] : keysOf(command)[0];
}

function withoutArrayHead(reply: ReplyBytes): string[] {
  const [first, ...rest] = typeof reply === 'string' ? [reply] : reply;
  return [first.slice(first.indexOf('\n') + 1), ...rest];
}

/** The reply that a piece expects may rest on any key of its part, so all of them are guarded. */
export function claimsOf({ pieces, watches }: ShardPart): number[] {
  const claims = new Claims(watches.map(({ key }) => claimOf(slotOf(key), key, Use.Guards)));
  const guards = pieces.some(({ expects }) => expects !== undefined) ? Use.Guards : 0;
  for (const { command } of pieces) {
    const { row, argv } = command;
    const use = guards | (mayWrite(command) ? Use.Writes : Use.Reads);
    const isWide = row.reaches || row.followsLinks(argv);
    for (const key of keysOf(command)) claims.add(claimOf(slotOf(key), isWide ? null : key, use));
  }
  return claims.all;
}
