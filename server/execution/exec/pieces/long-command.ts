import { Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import { COPIES, SMALL_STEP_KEYS, unmeasuredKeys } from '../../../settings/config/index.js';
import type { CommandCall } from '../command-call.js';
import { valuesRefusal, WorkingSet } from '../working-set.js';
import { isLongSet } from './long-set.js';
import { CommandPieces } from './pieces.js';

/** A command with more arguments than this is long, if it also meets the other conditions of `isLong`. */
const LONG_ARGUMENTS = 2048;
/** The most arguments in one piece. */
const MOST_ARGUMENTS = 512;
const ENOUGH_BYTES = 512 * 1024;

/**
 * Whether the command has very many keys, is not linearizable, and can be split between any two keys. Such a
 * command runs alone on its connection.
 */
export function isLong({ row, argv, serial }: Pick<CommandCall, 'row' | 'argv' | 'serial'>): boolean {
  return argv.length > LONG_ARGUMENTS && !serial && canBeCut({ row, argv });
}

/** Whether the command can be split, because it treats each key independently. */
export function canBeCut({ row, argv }: Pick<CommandCall, 'row' | 'argv'>): boolean {
  return row.joinsBy !== undefined && (argv.length - 1) % row.spec.keys.step === 0;
}

/**
 * Whether the command must be the only one in progress on its connection. That includes a command with so
 * many keys that it is measured first (`large-steps.ts`): later commands would overtake it meanwhile.
 */
export function runsAlone(call: CommandCall): boolean {
  const { row, argv, db, server } = call;
  if (row.alone || isLong(call) || isLongSet(call)) return true;
  if (row.oneKey || !row.fetchesKeys) return false;
  const most = unmeasuredKeys(server.settings.values);
  return argv.length > SMALL_STEP_KEYS || (argv.length > most && row.keysOf(argv, db).length > most);
}

/**
 * Runs a command with independent keys (MGET, MSET, DEL) as several shorter commands. The reply is the sum of
 * their replies, their joined lists, OK, or the first error.
 */
export class LongCommand extends CommandPieces {
  protected override at = 1;
  /** The number of shorter commands started so far. */
  protected parts = 0;
  private sum = 0;
  private readonly lists: ReplyBytes[] = [];
  private listBytes = 0;
  private readonly held = new WorkingSet(this.executor.server);
  private isRefused = false;

  protected begin(ran: () => void, ended: () => void): boolean {
    const { executor, whole, hold, at } = this;
    this.at = this.endOfPiece();
    const index = this.parts++;
    const args = [whole.argv[0], ...whole.argv.slice(at, this.at)];
    // In a cluster, a piece that misses its quorum is retried once, since a replica may just be slow.
    const start = (isLastTry: boolean): void => {
      const part = this.partOf(args, (reply) => {
        if (!isLastTry && Failure.inReply(reply)?.lacksQuorum) return start(true);
        this.take(reply, index);
        if (!whole.isWrite && !this.isRefused) this.checkMemory();
        ended();
      });
      if (hold !== undefined) part.owner = { ...part.owner, ran };
      executor.startAdmitted(part);
    };
    start(hold !== undefined);
    // Without locks the pieces are not atomic together, so the next one can start at once.
    if (hold === undefined) ran();
    return true;
  }

  /**
   * Returns the index of the argument after the next piece. A piece is bounded in arguments and bytes, and
   * never separates a key from its value.
   */
  protected endOfPiece(mostArguments = MOST_ARGUMENTS): number {
    const { argv, row, server } = this.whole;
    const ofKeys = (unmeasuredKeys(server.settings.values) >> 1) * row.spec.keys.step;
    const most = Math.min(argv.length, this.at + Math.min(mostArguments, MOST_ARGUMENTS, ofKeys));
    let end = this.at;
    for (let bytes = 0; end < most && bytes < ENOUGH_BYTES; )
      for (let i = 0; i < row.spec.keys.step; i++) bytes += argv[end++].length;
    return end;
  }

  /**
   * Adds a part's reply to the combined reply. `index` is the part's position, which matters only for lists.
   */
  protected take(reply: ReplyBytes, index = 0): void {
    const chunks = typeof reply === 'string' ? [reply] : reply;
    const [first] = chunks;
    if (first.startsWith('-')) this.failure ??= Failure.inReply(chunks.join(''))!;
    else if (this.whole.row.joinsBy === 'sum') this.sum += Number(first.slice(1, -2));
    else if (this.whole.row.joinsBy === 'list') {
      // Strip the array header, and keep the elements.
      chunks[0] = first.slice(first.indexOf('\n') + 1);
      this.lists[index] = chunks;
      for (const { length } of chunks) this.listBytes += length;
    }
  }

  /** Fails a read as soon as its reply and the records that it has locked no longer fit into memory. */
  private checkMemory(): void {
    const { listBytes, hold, whole } = this;
    // A cluster locks no records, but the messages that carried the values take as much memory as the reply.
    const heldBytes = hold === undefined ? listBytes : this.held.valuesOf(hold.entries);
    // A value that is both held and returned costs as much as in a command that runs whole.
    const needed = Math.ceil(((heldBytes + listBytes) * COPIES.value) / 2);
    const refusal = valuesRefusal(whole.server, Math.max(heldBytes, listBytes), needed);
    if (refusal === null) return;
    this.isRefused = true;
    this.failure = Failure.parse(refusal.message);
  }

  protected override answer(): void {
    const { whole, failure } = this;
    const join = whole.row.joinsBy;
    // With several parts, a failure of one part does not mean that the others were not applied.
    if (failure !== null)
      return whole.finish(this.parts > 1 && !this.isRefused ? failure.doubtedInPart() : failure);
    if (join === 'ok') whole.reply.ok();
    else if (join === 'sum') whole.reply.integer(this.sum);
    else {
      whole.reply.array(whole.argv.length - 1);
      for (const list of this.lists) whole.reply.raw(list);
    }
    whole.finish(null);
  }
}
