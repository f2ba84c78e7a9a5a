import {
  type Blocking,
  type BlockingCommand,
  type Ending,
  OUTCOME_LOST,
  type Visit,
  type VisitDone,
} from '../../../../cluster/blocking/index.js';
import { DEFAULT, slotOf } from '../../../../cluster/ring/index.js';
import { SELF } from '../../../../cluster/rpc/index.js';
import { refuseByRights } from '../../../commands/index.js';
import { Errors, type ReplyBytes } from '../../../protocol/resp/index.js';
import { type Awaited, awaitedBy, type BlockingCalls, type Reading } from '../../../services/call/index.js';
import { type Call, CommandRow, type Levels } from '../../../services/table/index.js';
import { type CommandCall, type ReplyDone, replyingTo } from '../command-call.js';
import type { Executor } from '../executor.js';
import { promoteIfJoint } from '../joint.js';
import { becomesStep, Forwarded, inOneGroup, route } from '../router.js';
import { BlockingAttempt, WAITS } from './blocking-attempt.js';
import { PopOutcome } from './pop-outcome.js';

const DEFAULT_LEVELS: Levels = { readLevel: DEFAULT, writeLevel: DEFAULT };
const NO_ENTRIES: ReadonlySet<ReplyBytes> = new Set(['*-1\r\n', '_\r\n']);

/** Runs blocking commands such as `BLPOP`, which wait until a key has an element to take. */
export class BlockingCommands implements BlockingCalls {
  isStopping = false;

  constructor(
    readonly executor: Executor,
    readonly blocking: Blocking,
  ) {}

  start(call: CommandCall, awaited: Awaited): void {
    const refusal = this.refusal(call, awaited);
    const late = call.later();
    if (refusal !== null) {
      late.reply.error(refusal);
      return late.done();
    }
    const client = this.blocking.clients.add(new BlockedCommand(this, call, awaited));
    call.client.blocked = client;
    client.go();
  }

  /**
   * Runs `XREAD` or `XREADGROUP`. It first reads the streams as an ordinary command. With `BLOCK`, it waits
   * if that finds no entries.
   */
  read(call: CommandCall, reading: Reading): void {
    const { timeoutMs, fix } = reading;
    call.later();
    if (timeoutMs === undefined)
      return this.executor.admit(this.readOf(call, (reply) => call.answered(reply)));
    if (fix === undefined) return this.readOrWait(call, reading);
    const run = (part: Call): void => {
      call.argv = fix(part);
      part.reply.ok();
    };
    const fixed = (reply: ReplyBytes): void =>
      reply === '+OK\r\n' ? this.readOrWait(call, reading) : call.answered(reply);
    // Look up the streams' last IDs at the default level, whatever the client's level is. That read need not
    // be linearizable.
    const row = new CommandRow({ ...call.row.spec, run }, undefined);
    this.executor.admit(this.readOf(call, fixed, row, DEFAULT_LEVELS));
  }

  private readOrWait(call: CommandCall, { neverWaits }: Reading): void {
    const { node } = this.executor;
    if (!node.ready) return call.answered(`-${this.executor.formingText}\r\n`);
    const awaited = awaitedBy(call.row.spec, call.argv)!;
    // XREADGROUP is a write, so it cannot run atomically on streams whose slots do not share a register. With
    // such streams, or with only one, it skips the first read and takes from the first stream that has
    // entries.
    const readsFirst = awaited.keys.length > 1 && (inOneGroup(node.topology, awaited.keys) || neverWaits);
    if (call.row.isWrite && !readsFirst) return this.start(call, awaited);
    const read = this.readOf(call, (reply) => {
      if (outcome.isLost(reply)) {
        call.client.closeAfterReply = true;
        call.finish(null);
      } else if (NO_ENTRIES.has(reply) && call.server.clients.has(call.client.id)) this.start(call, awaited);
      else call.answered(reply);
    });
    const outcome = new PopOutcome(read);
    this.executor.admit(read);
  }

  /** Creates a call that reads the streams without waiting. The caller starts it. */
  private readOf(call: CommandCall, done: ReplyDone, row = call.row, levels: Levels = call): CommandCall {
    const read = this.executor.partOf(call, call.argv, done, row);
    read.reply.resp = call.reply.resp;
    read.takeLevels(levels);
    // Promote the read to a step here, because the executor does not do that for blocking commands.
    if (this.executor.node.ready && becomesStep(this.executor, read, false)) read.promote();
    return read;
  }

  /**
   * Closes the connections of all blocked clients, as Redis does when it stops. Client libraries then repeat
   * the command on another node.
   */
  stop(): void {
    this.isStopping = true;
    for (const { blocked } of this.executor.server.clients.values())
      if (blocked?.isBlocked) blocked.end('stopping');
  }

  private refusal(call: CommandCall, { keys, target }: Awaited): string | null {
    const { node } = this.executor;
    const isFar = node.ready && target !== undefined && !inOneGroup(node.topology, [target, keys[0]]);
    if (isFar) return Errors.crossSlot;
    // Check the ACL again: the user's rights may have changed during the first read of an XREAD.
    return refuseByRights(call.server, call.client, call.row, call.argv) ?? this.executor.objection(call);
  }
}

/** The state of one blocking command, on the node that its client is connected to. */
class BlockedCommand implements BlockingCommand {
  readonly slots: readonly number[];
  readonly timeoutMs: number;
  readonly isRestless: boolean;
  private reply: ReplyBytes = '';

  constructor(
    private readonly commands: BlockingCommands,
    private readonly call: CommandCall,
    private readonly awaited: Awaited,
  ) {
    this.slots = [...new Set(awaited.keys.map(slotOf))];
    this.timeoutMs = awaited.timeoutMs;
    this.isRestless = awaited.isDue !== undefined;
  }

  visit(visit: Visit, done: VisitDone): void {
    const { executor } = this.commands;
    const { forwarder, topology } = executor.node;
    // Restart the timer, so that statistics and the slow log count the work and not the waiting.
    this.call.startedAt = executor.server.preciseNow();
    const owner = replyingTo((reply) => this.visited(reply, outcome, done));
    const visited = new BlockingAttempt(executor, this.call, this.awaited, visit, SELF, owner);
    const outcome = new PopOutcome(visited);
    if (becomesStep(executor, visited, false)) visited.promote();
    if (visit.takes && this.awaited.target !== undefined) promoteIfJoint(executor.node, visited);
    // Joining a wait queue is not a write, but must still be forwarded: the coordinator keeps the queues.
    if (visit.takes || topology.alone || forwarder.runsHere(visit.slot)) route(executor, visited);
    else forwarder.start(new Forwarded(executor, visited));
  }

  blocked(): void {
    const { call } = this;
    // Wake the connection, so that it checks whether the client has closed its side meanwhile.
    call.owner.ran(call);
    if (this.commands.isStopping) call.client.blocked?.end('stopping');
  }

  ended(how: Ending): void {
    const { call } = this;
    call.client.blocked = null;
    if (how === 'served') call.reply.raw(this.reply);
    else if (how === 'stopping' || how === 'lost') call.client.closeAfterReply = true;
    else {
      call.startedAt = call.server.preciseNow();
      if (typeof how !== 'string') call.reply.error(how.error);
      else call.reply.nullArray();
    }
    call.finish(null);
  }

  private visited(reply: ReplyBytes, outcome: PopOutcome, done: VisitDone): void {
    this.reply = reply;
    const { isRerouted } = outcome;
    if (outcome.isLost(reply)) done(0, OUTCOME_LOST);
    else if (typeof reply !== 'string') done(0, null, isRerouted);
    else if (reply.startsWith(WAITS)) done(Number(reply.slice(WAITS.length)), null, isRerouted);
    else done(0, reply.startsWith('-') ? reply.slice(1, -2) : null, isRerouted);
  }
}
