import { slotOf, tagOf } from '../../../../cluster/ring/index.js';
import { Effect, Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type { CommandRow } from '../../../services/table/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { hasChunks } from '../large-values.js';

/**
 * A `SET` of more than `aboveBytes` is written in pieces of `pieceBytes`, which must be a whole number of
 * chunks. Tests lower both.
 */
export const LONG_SET = { aboveBytes: 4 << 20, pieceBytes: 1 << 20 };

/** Whether the command's value is written in pieces. Such a command runs alone on its connection. */
export function isLongSet({ row, argv, server, isStaged }: CommandCall): boolean {
  const { valueAt } = row.spec;
  return (
    valueAt !== undefined && argv[valueAt].length > LONG_SET.aboveBytes && !isStaged && hasChunks(server)
  );
}

/**
 * Runs a `SET` of a long value. Sent whole, the value would be in memory many times on every replica, and
 * would delay all other clients. So it is *staged*: ordinary writes add it piece by piece to a key of the
 * internal database, in the slot of the real key. The command then runs with that key's name instead of the
 * value, and moves the chunks.
 *
 * Only that last command touches the real key, so the `SET` is atomic. An abandoned staged value expires.
 */
export class LongSet {
  private readonly valueAt: number;
  private readonly name: string;

  constructor(
    private readonly executor: ExecHost,
    private readonly whole: CommandCall,
  ) {
    const { argv, row } = whole;
    this.valueAt = row.spec.valueAt!;
    const unique = executor.coordinator.uniqueName();
    this.name = `${tagOf(slotOf(argv[1]))}staged ${unique} ${argv[this.valueAt].length}`;
  }

  start(at = 0): void {
    const { executor, whole, name, valueAt } = this;
    const value = whole.argv[valueAt];
    if (at >= value.length)
      return this.run(whole.row, whole.argv.with(valueAt, name), (reply) => this.end(reply));
    const end = at + LONG_SET.pieceBytes;
    const argv = ['KV.STAGE', name, String(at), value.slice(at, end)];
    this.run(executor.server.table.named('kv.stage')!, argv, (reply) => {
      const failure = Failure.inReply(reply);
      if (failure === undefined) executor.writeWork.soon(() => this.start(end));
      else whole.finish(Failure.of(failure.reason, Effect.NotApplied));
    });
  }

  private run(row: CommandRow, argv: readonly string[], done: (reply: ReplyBytes) => void): void {
    const { executor, whole } = this;
    const part = executor.partOf(whole, argv, done, row);
    part.now = executor.server.nowMs();
    part.startedAt = executor.server.preciseNow();
    part.makeStaged();
    executor.admit(part);
  }

  private end(reply: ReplyBytes): void {
    this.whole.reply.raw(reply);
    this.whole.finish(null);
  }
}
