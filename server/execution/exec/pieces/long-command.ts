import { Failure } from '../../../../cluster/rpc/index.js';
import type { Refusal, ReplyBytes } from '../../../connections/resp/index.js';
import { SMALL_STEP_KEYS, unmeasuredKeys } from '../../../settings/config/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { LoadedValues, valuesRefusal } from '../step-memory.js';
import { isLongSet } from './long-set.js';
import { Pieces } from './pieces.js';

/** A command with more arguments is run in pieces. */
const LONG_ARGUMENTS = 2048;
/** Of one piece. */
const MOST_ARGUMENTS = 512;
const ENOUGH_BYTES = 512 * 1024;
/** Values and replies fill the pages of the heap only to two thirds. */
const HEAP_PER_BYTE = 1.5;

/** How the replies to the parts become one. */
type Join = 'sum' | 'ok' | 'list';

/** The writes that can be cut say so themselves. */
const READS: Readonly<Record<string, Join>> = { exists: 'sum', touch: 'sum', mget: 'list' };

/** Whether it has very many keys, and can be cut between any two of them. Such a command runs alone on its connection. */
export function isLong({ row, argv, serial }: Pick<CommandCall, 'row' | 'argv' | 'serial'>): boolean {
  return argv.length > LONG_ARGUMENTS && !serial && canBeCut({ row, argv });
}

/** Whether its keys are independent of each other. */
export function canBeCut({ row, argv }: Pick<CommandCall, 'row' | 'argv'>): boolean {
  return joinOf(row.spec) !== undefined && (argv.length - 1) % row.spec.keys.step === 0;
}

/** Whether no other command of its connection may be under way. Later commands would overtake a `LargeStep`. */
export function runsAlone(call: CommandCall): boolean {
  const { row, argv, db, server } = call;
  if (row.alone || isLong(call) || isLongSet(call)) return true;
  if (row.oneKey || !row.fetchesKeys) return false;
  const most = unmeasuredKeys(server.settings.values);
  return argv.length > SMALL_STEP_KEYS || (argv.length > most && row.keysOf(argv, db).length > most);
}

function joinOf({ name, fanout }: { readonly name: string; readonly fanout?: Join }): Join | undefined {
  return fanout ?? READS[name];
}

/** A command of independent keys (MGET, MSET, DEL), run as several shorter ones. The reply is their sum, their lists, OK, or the first error. */
export class LongCommand extends Pieces {
  protected override at = 1;
  /** Commands that it has been cut into so far. */
  protected parts = 0;
  private sum = 0;
  private readonly lists: ReplyBytes[] = [];
  private listBytes = 0;
  private readonly held = new LoadedValues();
  private refusal: Refusal | null = null;
  private readonly join: Join;

  constructor(
    executor: ExecHost,
    protected readonly whole: CommandCall,
  ) {
    super(executor, whole.isWrite, whole.argv.length);
    this.join = joinOf(whole.row.spec)!;
  }

  protected begin(ran: () => void, ended: () => void): boolean {
    const { executor, whole, hold, at } = this;
    this.at = this.endOfPiece();
    const index = this.parts++;
    const args = [whole.argv[0], ...whole.argv.slice(at, this.at)];
    // Where others are asked one of them may be late: once.
    const start = (isLastTry: boolean): void => {
      const part = executor.partOf(whole, args, (reply) => {
        if (!isLastTry && Failure.inReply(reply)?.lacksQuorum) return start(true);
        this.take(reply, index);
        if (!whole.isWrite) this.checkMemory();
        ended();
      });
      if (hold !== undefined) {
        part.owner = { ...part.owner, ran };
        part.now = hold.now;
      }
      part.physical = whole.physical;
      part.hold = hold;
      executor.startAdmitted(part);
    };
    start(hold !== undefined);
    // Reads that are no step together need not wait for each other.
    if (hold === undefined) ran();
    return true;
  }

  /** Where the next piece ends: it has a bounded number of arguments and of bytes, and each key with its value. */
  protected endOfPiece(mostArguments = MOST_ARGUMENTS): number {
    const { argv, row, server } = this.whole;
    const ofKeys = (unmeasuredKeys(server.settings.values) >> 1) * row.spec.keys.step;
    const most = Math.min(argv.length, this.at + Math.min(mostArguments, MOST_ARGUMENTS, ofKeys));
    let end = this.at;
    for (let bytes = 0; end < most && bytes < ENOUGH_BYTES; )
      for (let i = 0; i < row.spec.keys.step; i++) bytes += argv[end++].length;
    return end;
  }

  /** `index`: which part has replied. Only lists have an order. */
  protected take(reply: ReplyBytes, index = 0): void {
    const chunks = typeof reply === 'string' ? [reply] : reply;
    const [first] = chunks;
    if (first.startsWith('-')) this.failure ??= chunks.join('').slice(1, -2);
    else if (this.join === 'sum') this.sum += Number(first.slice(1, -2));
    else if (this.join === 'list') {
      // All but how many there are.
      chunks[0] = first.slice(first.indexOf('\n') + 1);
      this.lists[index] = chunks;
      for (const { length } of chunks) this.listBytes += length;
    }
  }

  /** A read ends as soon as its reply, and the records that it keeps locked, do not fit into memory. */
  private checkMemory(): void {
    const { listBytes, hold } = this;
    // A cluster locks no records, but the messages that have brought the values take as much.
    const heldBytes = hold === undefined ? listBytes : this.held.sumOf(hold.entries);
    const needed = Math.ceil((heldBytes + listBytes) * HEAP_PER_BYTE);
    this.refusal ??= valuesRefusal(this.whole.server, Math.max(heldBytes, listBytes), needed);
    this.failure ??= this.refusal?.message ?? null;
  }

  protected answer(): void {
    const { whole, join, failure } = this;
    if (this.refusal !== null) return whole.fail(this.refusal.message);
    // What was not done to one key may have been done to another.
    if (failure !== null && this.parts > 1) return whole.finish(Failure.parse(failure).doubtedInPart());
    if (failure !== null) return whole.fail(failure);
    if (join === 'ok') whole.reply.ok();
    else if (join === 'sum') whole.reply.integer(this.sum);
    else {
      whole.reply.array(whole.argv.length - 1);
      for (const list of this.lists) whole.reply.raw(list);
    }
    whole.finish(null);
  }
}
