// Splits the commands of a request into one part for each shard, and merges the parts' replies.

import { firstSlotsOfShards, slotOf, type Topology } from '../../../../cluster/ring/index.js';
import {
  KeyClaimMode,
  KeyClaimSet,
  makeKeyClaim,
  makeWholeShardClaim,
  WALK_GUARD,
} from '../../../../cluster/transactions/index.js';
import { quoteKeyForError, type ServerContext } from '../../../call/index.js';
import type { QueuedCommand, WatchedKey } from '../../../clients/state/index.js';
import type { KeyRef } from '../../../command-table/index.js';
import { needsSingleSlot } from '../../../monitoring/sharding/index.js';
import {
  isErrorReply,
  joinReplyChunks,
  RedisErrorMessages,
  type ReplyBytes,
  type RespVersion,
} from '../../../protocol/resp/index.js';
import { TimeAndRandomRecorder } from '../../../scripts/index.js';
import type { AtomicRunCommands } from '../call-codec.js';
import { isValidFlush } from '../flush.js';
import type { SubtransactionCommandOptions } from './shard-steps.js';
import { mergeShardReplies, readsAllShards, stripRespArrayHeader } from './shares.js';
import { mergeXreadReplies, splitXreadByStream } from './stream-pieces.js';

/** A whole command, or the portion of a command whose keys are in one shard. */
export interface PerShardCommand {
  readonly command: QueuedCommand;
  /** The index of the whole command in its request. */
  readonly whole: number;
  /** The reply that the piece must give, or else nothing of the request may be applied. */
  readonly expects?: string | undefined;
  /** Set if the piece belongs to this shard, whatever its keys are. */
  readonly shard?: number;
  readonly role?: SubtransactionCommandOptions;
  reply?: ReplyBytes;
}

export interface ShardSubtransaction {
  readonly shard: number;
  readonly pieces: PerShardCommand[];
  readonly watches: WatchedKey[];
}

const EXISTS = ':1\r\n';
const IS_MISSING = ':0\r\n';
/** A piece that expects this may give any reply but an error. */
const NO_ERROR = '';

export const isExpectedReply = (reply: ReplyBytes, expects: string): boolean =>
  expects === NO_ERROR ? !isErrorReply(reply) : expects === joinReplyChunks(reply);

const UNREPEATED =
  '-ERR this command may have been applied in part, because an earlier script of the transaction did not do the same when it ran again\r\n';
const NO_SLOT = -1;
/** A script without keys follows its first key to another slot this often. Time may move that key. */
const STRAYS_MAX = 3;

const keysOf = ({ row, argv, db }: QueuedCommand): string[] =>
  row.hasKeys ? row.keysOf(argv, db).map(({ key }) => key) : [];

export const queuedCommandMayWrite = ({ row }: Pick<QueuedCommand, 'row'>): boolean =>
  row.isWrite || row.savesResult !== undefined;

/** Whether only a trial shows which slots the command of a transaction uses. */
export function mayUseUndeclaredSlots(command: QueuedCommand): boolean {
  const { row } = command;
  return (
    row.reaches && !readsAllShards(command) && (!needsSingleSlot(command) || keysOf(command).length === 0)
  );
}

/** Whether the command is a read that needs keys of several slots at once. */
export function isCrossSlotRead(command: QueuedCommand): boolean {
  return !command.row.oneKey && !command.row.isSplittable && crossSlotErrorLine(keysOf(command)) !== null;
}

/** Returns an error line if the command cannot be among those of a request across slots. */
export function unsplittableCommandError(command: QueuedCommand): string | null {
  return command.row.oneKey || !needsSingleSlot(command) ? null : crossSlotErrorLine(keysOf(command));
}

/** Returns the error line for a command whose keys must share a slot, or null if they do. */
export function crossSlotErrorLine(keys: readonly string[]): string | null {
  const slot = keys.length > 0 ? slotOf(keys[0]) : 0;
  const other = keys.find((key) => slotOf(key) !== slot);
  if (other === undefined) return null;
  return `${RedisErrorMessages.crossSlot}: one command cannot use both ${quoteKeyForError(keys[0])} and ${quoteKeyForError(other)}, so give them the same {hash tag}`;
}

/** The commands of one request, cut into pieces. */
export class CommandsSplitByShard {
  /** For each command, its pieces in the order of their replies. */
  private readonly pieces: PerShardCommand[][];
  /** The indexes of the reads that run on copies, with the keys of those. */
  readonly copied = new Map<number, readonly KeyRef[]>();
  private readonly seeds = new Map<number, readonly number[]>();
  private readonly strays = new Map<number, number>();

  constructor(
    private readonly topology: Topology,
    private readonly server: Pick<ServerContext, 'table' | 'random'>,
    private readonly queued: AtomicRunCommands,
    private readonly watches: readonly WatchedKey[],
    /** The index of the key from which a pop is first expected to take. */
    guess = 0,
  ) {
    this.pieces = queued.map((command, whole) => this.cut(command, whole, guess));
  }

  /** A command without keys joins the part of the command before it. */
  get parts(): ShardSubtransaction[] {
    const parts = new Map<number, ShardSubtransaction>();
    const partOf = (shard: number): ShardSubtransaction => {
      if (!parts.has(shard)) parts.set(shard, { shard, pieces: [], watches: [] });
      return parts.get(shard)!;
    };
    for (const watched of this.watches) partOf(this.shardOf(watched.key)).watches.push(watched);
    const all = this.pieces.flat();
    const shards = all.map(({ command, shard }) => {
      const key = shard === undefined ? firstKeyOf(command) : undefined;
      return key === undefined ? shard : this.shardOf(key);
    });
    let last = shards.find((shard) => shard !== undefined) ?? [...parts.keys()][0] ?? 0;
    for (const [i, piece] of all.entries()) {
      last = shards[i] ?? last;
      partOf(last).pieces.push(piece);
    }
    return [...parts.values()];
  }

  /**
   * Takes note that a piece has given another reply than expected. A piece that refuses stands for its whole
   * command, which then changes nothing. Returns true in that case.
   */
  revise(piece: PerShardCommand, reply: string): boolean {
    const { command, whole } = piece;
    const uncut = this.queued[whole];
    const { splits, succeedsWith } = uncut.row.spec;
    const refuses = splits !== 'first' && !isExpectedReply(reply, succeedsWith?.(uncut.argv) ?? NO_ERROR);
    const guess = reply === IS_MISSING ? keysOf(uncut).length - 1 : this.pieces[whole].indexOf(piece);
    this.pieces[whole] = refuses ? [{ command, whole, expects: reply }] : this.cut(uncut, whole, guess);
    return refuses;
  }

  /** Guards all pieces, so that an error in any shard's trial keeps the whole transaction from running. */
  guardAll(): void {
    for (const [whole, pieces] of this.pieces.entries())
      this.pieces[whole] = pieces.map((piece) => ({ ...piece, role: { ...piece.role, isGuarded: true } }));
  }

  /** Takes note that a piece has used a key outside its slots. */
  strayed({ command, whole, role }: PerShardCommand, key: KeyRef): void {
    const declared = command.row.keysOf(command.argv, command.db);
    if (!needsSingleSlot(command) && role!.slot !== NO_SLOT) return this.copy(whole, [...declared, key]);
    const strays = (this.strays.get(whole) ?? 0) + 1;
    this.strays.set(whole, strays);
    const moved = { slot: slotOf(key.key), tellsStray: strays < STRAYS_MAX, isGuarded: true };
    this.pieces[whole] = [{ command, whole, shard: this.shardOf(key.key), role: moved }];
  }

  /** Lets a read run on copies of these keys, and of those that it has already. */
  copy(whole: number, keys: readonly KeyRef[]): void {
    this.pieces[whole] = this.copyPieces(whole, keys);
  }

  piecesOf(whole: number): readonly PerShardCommand[] {
    return this.pieces[whole];
  }

  /** Each command has its own, which stays the same in all attempts. */
  seedOf(whole: number): readonly number[] {
    if (!this.seeds.has(whole)) this.seeds.set(whole, TimeAndRandomRecorder.newSeed(this.server.random));
    return this.seeds.get(whole)!;
  }

  /** Call it once all pieces have their replies. Those of the `copied` reads are left empty. */
  replies(resp: RespVersion): ReplyBytes[] {
    return this.pieces.map((pieces, whole) => {
      const command = this.queued[whole];
      const { row } = command;
      if (this.copied.has(whole)) return '';
      if (readsAllShards(command))
        return mergeShardReplies(
          this.server,
          command,
          command.resp ?? resp,
          pieces as Required<PerShardCommand>[],
        );
      if (pieces.some(hasSurprised)) return UNREPEATED;
      const replies = pieces.map(({ reply }) => reply!);
      const how = replies.length > 1 ? (row.joinsBy ?? row.spec.splits) : undefined;
      const error = replies.find(isErrorReply);
      if (how === 'streams') return mergeXreadReplies(replies);
      if (error !== undefined || (how !== 'sum' && how !== 'list')) return error ?? replies.at(-1)!;
      if (how === 'list') return [`*${replies.length}\r\n`, ...replies.flatMap(stripRespArrayHeader)];
      return `:${replies.reduce((sum, reply) => sum + Number(joinReplyChunks(reply).slice(1, -2)), 0)}\r\n`;
    });
  }

  private shardOf(key: string): number {
    return this.topology.shardOf(slotOf(key));
  }

  /** `guess` is the index of the key from which a pop is expected to take. */
  private cut(command: QueuedCommand, whole: number, guess = 0): PerShardCommand[] {
    const { row, argv } = command;
    if (row.oneKey) return [{ command, whole }];
    if (readsAllShards(command) || isValidFlush(command))
      return firstSlotsOfShards(this.topology).map((shard) => ({ command, whole, shard }));
    if (this.combinesShards(command)) return this.copyPieces(whole, row.keysOf(argv, command.db));
    if (mayUseUndeclaredSlots(command)) {
      const slot = keysOf(command).length === 0 ? { slot: NO_SLOT } : {};
      return [{ command, whole, role: { ...slot, tellsStray: true, isGuarded: true } }];
    }
    const keys = row.isSplittable ? keysOf(command) : [];
    if (keys.every((key) => this.shardOf(key) === this.shardOf(keys[0]))) return [{ command, whole }];
    const how = row.joinsBy ?? row.spec.splits;
    if (how === 'streams')
      return splitXreadByStream(command, keys.length).map((one) => ({
        command: one,
        whole,
        expects: NO_ERROR,
      }));
    // The command lacks arguments, so its handler will refuse it before using any key. Replace all keys by
    // the first, so that one shard produces the error.
    if (commandWithKeySubset(command, keys.length, [0]) === undefined) {
      const same = argv.map((word, i) => (i > 0 && keys.includes(word) ? keys[0] : word));
      return [{ command: { ...command, argv: same }, whole }];
    }
    if (how === 'first') return this.cutPop(command, whole, keys, guess);
    const groups = new Map<number, number[]>();
    for (const [i, key] of keys.entries()) {
      // Group the keys by shard. A command that replies with a list, such as MGET, gets one piece per key
      // instead, so that the replies can be put back in key order.
      const name = how === 'list' ? i : this.shardOf(key);
      if (!groups.has(name)) groups.set(name, []);
      groups.get(name)!.push(i);
    }
    const expects = row.spec.succeedsWith?.(argv);
    return Array.from(groups.values(), (some) => ({
      command: commandWithKeySubset(command, keys.length, some)!,
      whole,
      expects,
    }));
  }

  private combinesShards(command: QueuedCommand): boolean {
    return isCrossSlotRead(command) && new Set(keysOf(command).map((key) => this.shardOf(key))).size > 1;
  }

  /** A read that finds further keys in its copies must get the same copies in its trial and in its run. */
  private copyPieces(whole: number, more: readonly KeyRef[]): PerShardCommand[] {
    const named = [...(this.copied.get(whole) ?? []), ...more].map(
      (ref) => [`${ref.db} ${ref.key}`, ref] as const,
    );
    const keys = [...new Map(named).values()];
    this.copied.set(whole, keys);
    const [row, role] = [
      this.server.table.named('exists')!,
      { isCopy: true, isGuarded: this.queued[whole].row.reaches },
    ];
    return keys.map(({ db, key }) => ({ command: { argv: ['exists', key], row, db }, whole, role }));
  }

  private cutPop(
    command: QueuedCommand,
    whole: number,
    keys: readonly string[],
    guess: number,
  ): PerShardCommand[] {
    // Check that the keys before the guessed one are missing, and that the guessed one exists. The last key
    // needs no check: if it is missing too, the pop finds nothing, as the original command would.
    const checks = keys.slice(0, Math.min(guess + 1, keys.length - 1)).map((key, i) => ({
      command: { argv: ['exists', key], row: this.server.table.named('exists')!, db: command.db },
      whole,
      expects: i === guess ? EXISTS : IS_MISSING,
    }));
    return [...checks, { command: commandWithKeySubset(command, keys.length, [guess])!, whole }];
  }
}

/** Returns the command with only these of its `count` keys, or undefined if it lacks arguments. */
export function commandWithKeySubset(
  command: QueuedCommand,
  count: number,
  indexes: number[],
): QueuedCommand | undefined {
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

function hasSurprised({ expects, reply }: PerShardCommand): boolean {
  return expects !== undefined && !isErrorReply(reply!) && !isExpectedReply(reply!, expects);
}

/** Whether the part's real run must have the same outcome as its trial run. */
export function mustMatchDryRunOutcome({ pieces }: ShardSubtransaction): boolean {
  return pieces.some(({ expects, role }) => expects !== undefined || role?.isGuarded);
}

/**
 * Returns the part's claims on its keys. A command's trial result may depend on any key of its part, so all
 * of them are guarded against changes. A lone pop guards only the keys that it skips, so that many workers
 * can take from one queue at once. With `guardsAll`, nothing else may use the keys before the part has run.
 */
export function subtransactionKeyClaims(
  part: ShardSubtransaction,
  isLonePop: boolean,
  guardsAll: boolean,
): number[] {
  const { pieces, watches } = part;
  const claims = new KeyClaimSet(
    watches.map(({ key }) => makeKeyClaim(slotOf(key), key, KeyClaimMode.Guards)),
  );
  if (guardsAll) claims.add(WALK_GUARD);
  const guards = guardsAll || mustMatchDryRunOutcome(part) ? KeyClaimMode.Guards : 0;
  for (const { command, role, expects } of pieces) {
    const { row, argv } = command;
    const use =
      (isLonePop && (expects ?? NO_ERROR) === NO_ERROR ? 0 : guards) |
      (queuedCommandMayWrite(command) ? KeyClaimMode.Writes : KeyClaimMode.Reads);
    const isWide = row.reaches || row.followsLinks(argv);
    if (readsAllShards(command)) claims.add(makeWholeShardClaim(KeyClaimMode.Reads));
    if (isValidFlush(command)) claims.add(makeWholeShardClaim(KeyClaimMode.Writes));
    if (role?.slot !== undefined && role.slot !== NO_SLOT) claims.add(makeKeyClaim(role.slot, null, use));
    for (const key of keysOf(command)) claims.add(makeKeyClaim(slotOf(key), isWide ? null : key, use));
  }
  return claims.all;
}
