import { DEFAULT, slotOf } from '../../../../cluster/ring/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import { awaitedBy, type BlockingCalls, type LateReply, type Reading } from '../../../services/call/index.js';
import { type Call, CommandRow, type Levels } from '../../../services/table/index.js';
import type { CommandCall } from '../command-call.js';
import type { Executor } from '../executor.js';
import { becomesStep, inOneGroup } from '../router.js';
import { PopOutcome } from './pop-outcome.js';

const HERE: Levels = { readLevel: DEFAULT, writeLevel: DEFAULT };
const OK = '+OK\r\n';
const NOTHING: ReadonlySet<ReplyBytes> = new Set(['*-1\r\n', '_\r\n']);

/**
 * Runs XREAD or XREADGROUP on the client's node. It first reads the streams as an ordinary command, and
 * blocks only if that finds no entries.
 */
export class StreamRead {
  private readonly late: LateReply;

  constructor(
    private readonly commands: Pick<BlockingCalls, 'start'> & { readonly executor: Executor },
    private readonly call: CommandCall,
    private readonly reading: Reading,
  ) {
    this.late = call.later();
  }

  start(): void {
    const { call, reading } = this;
    if (reading.timeoutMs === undefined) return this.runAtOnce(call.row, call, (reply) => this.end(reply));
    const { fix } = reading;
    if (fix === undefined) return this.readOrWait();
    const { spec } = call.row;
    const run = (part: Call): void => {
      call.argv = fix(part);
      part.reply.ok();
    };
    // Look up the streams' last IDs at the default level, whatever the client's level is. That read need not
    // be linearizable.
    this.runAtOnce(new CommandRow({ ...spec, run }, undefined), HERE, (reply) => {
      if (reply === OK) this.readOrWait();
      else this.end(reply);
    });
  }

  private readOrWait(): void {
    const { call, commands } = this;
    const { node, formingText } = commands.executor;
    if (!node.ready) return this.end(`-${formingText}\r\n`);
    const { topology } = node;
    const awaited = awaitedBy(call.row.spec, call.argv)!;
    const isFar = awaited.keys.some((key) => !inOneGroup(topology, slotOf(key), slotOf(awaited.keys[0])));
    // XREADGROUP is a write, so it cannot run atomically on streams whose slots do not share a register. With
    // such streams, or with only one, it skips the first read and takes from the first stream that has
    // entries.
    const readsFirst = awaited.keys.length > 1 && (!isFar || this.reading.neverWaits);
    if (call.row.isWrite && !readsFirst) return commands.start(call, awaited);
    const read = this.partOf(call.row, call, (reply) => {
      if (outcome.isLost(reply)) {
        call.client.closeAfterReply = true;
        this.late.done();
      } else if (NOTHING.has(reply) && call.server.clients.has(call.client.id)) commands.start(call, awaited);
      else this.end(reply);
    });
    const outcome = new PopOutcome(read);
    commands.executor.admit(read);
  }

  private runAtOnce(row: CommandRow, levels: Levels, done: (reply: ReplyBytes) => void): void {
    this.commands.executor.admit(this.partOf(row, levels, done));
  }

  private partOf(row: CommandRow, levels: Levels, done: (reply: ReplyBytes) => void): CommandCall {
    const { executor } = this.commands;
    const part = executor.partOf(this.call, this.call.argv, done, row);
    part.reply.resp = this.call.reply.resp;
    part.takeLevels(levels);
    // Promote the read to a step here, because the executor does not do that for blocking commands.
    if (executor.node.ready && becomesStep(executor, part, false)) part.promote();
    return part;
  }

  private end(reply: ReplyBytes): void {
    this.late.reply.raw(reply);
    this.late.done();
  }
}
