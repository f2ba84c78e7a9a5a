import { hashTagOfSlot, slotOf } from '../../../../cluster/ring/index.js';
import { FailureEffect, RequestFailure } from '../../../../cluster/rpc/index.js';
import { DISK_FULL_ERROR } from '../../../call/index.js';
import type { CommandTableEntry } from '../../../command-table/index.js';
import { freeArgumentChunksUpTo, sliceOfArgument } from '../../../protocol/resp/index.js';
import type { ReplyCallback } from '../command-call.js';
import type { CommandRun } from '../command-run.js';
import { PiecewiseCommand } from './pieces.js';

/**
 * A `SET` of more than `aboveBytes` is written in pieces of `pieceBytes`, which must be a whole number of
 * chunks. Tests lower both.
 */
export const CHUNKED_SET_COMMAND_SIZES = { aboveBytes: 4 << 20, pieceBytes: 1 << 20 };
const DISK_ERROR_CODES = ['OOM', 'MISCONF'];

/** Whether the command's value is written in pieces. Such a command runs alone on its connection. */
export function needsChunkedValueWrite({ row, argv, server, isStaged }: CommandRun): boolean {
  const bytes = row.spec.valueAt === undefined ? 0 : argv[row.spec.valueAt].length;
  return bytes > CHUNKED_SET_COMMAND_SIZES.aboveBytes && !isStaged && server.topology() !== null;
}

/**
 * Runs a `SET` of a long value. Sent whole, the value would be in memory many times on every replica, and
 * would delay all other clients. So it is *staged*: ordinary writes add it piece by piece to a key of the
 * internal database, in the slot of the real key. The command then runs with that key's name instead of the
 * value, and moves the chunks.
 *
 * Only that last command touches the real key, so the `SET` is atomic. An abandoned staged value expires.
 */
export class ChunkedSetCommand extends PiecewiseCommand {
  protected override readonly locks = false;
  protected override readonly isStaged = true;
  private readonly valueAt = this.whole.command.row.spec.valueAt!;
  private readonly bytes = this.whole.command.argv[this.valueAt].length;
  private readonly name =
    `${hashTagOfSlot(slotOf(this.whole.command.argv[1]))}staged ${this.executor.coordinator.uniqueName()} ${this.bytes}`;
  private readonly stageRow = this.executor.server.table.named('kv.stage')!;
  private stagedBytes = 0;
  private lacksRoom = false;

  protected begin(_ran: () => void, ended: () => void): boolean {
    const { name, stagedBytes: from } = this;
    const { command } = this.whole;
    const isLast = from >= this.bytes;
    const { fullDisks } = command.server;
    // The rest of the value must not take the reserve, which is for deletes.
    if (!isLast && !command.client.isLoader && fullDisks.refuses(slotOf(name))) {
      this.lacksRoom = !fullDisks.holdsWrites;
      if (this.lacksRoom) this.failure = RequestFailure.of(DISK_FULL_ERROR);
      else fullDisks.holdPiece(ended);
      return !this.lacksRoom;
    }
    if (isLast) this.at = this.length;
    this.stagedBytes += CHUNKED_SET_COMMAND_SIZES.pieceBytes;
    const argv = isLast
      ? command.argv.with(this.valueAt, name)
      : ['KV.STAGE', name, String(from), sliceOfArgument(command.argv, this.valueAt, from, this.stagedBytes)];
    // The staged pieces take memory again until they are stored.
    freeArgumentChunksUpTo(command.argv, this.valueAt, from);
    this.send(argv, isLast ? command.row : this.stageRow, (reply) => {
      const failure = RequestFailure.inReply(reply);
      this.lacksRoom ||= DISK_ERROR_CODES.includes(failure?.code ?? '');
      if (isLast) command.reply.raw(reply);
      else if (failure !== undefined)
        this.failure = RequestFailure.of(failure.reason, FailureEffect.NotApplied);
      ended();
    });
    return true;
  }

  /** No client can delete the staged pieces, so they would keep a disk full until they expire. */
  protected override answer(): void {
    if (!this.lacksRoom) return super.answer();
    this.send(['KV.STAGE', this.name, '0', ''], this.stageRow, () => super.answer());
  }

  private send(argv: readonly string[], row: CommandTableEntry, done: ReplyCallback): void {
    const { executor } = this;
    const part = executor.partOf(this.whole, argv, done, row);
    part.now = executor.server.nowMs();
    part.command.startedAt = executor.server.preciseNow();
    part.command.makeStaged();
    executor.admit(part);
  }
}
