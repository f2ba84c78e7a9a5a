import {
  type Blocking,
  type BlockingCommand,
  type Ending,
  OUTCOME_LOST,
  type Visit,
  type VisitDone,
} from '../../../../cluster/blocking/index.js';
import { slotOf } from '../../../../cluster/ring/index.js';
import { SELF } from '../../../../cluster/rpc/index.js';
import { refuseByRights } from '../../../commands/index.js';
import { Errors, type ReplyBytes } from '../../../protocol/resp/index.js';
import type { Awaited, BlockingCalls, LateReply, Reading, ServerCall } from '../../../services/call/index.js';
import { type CommandCall, replyingTo } from '../command-call.js';
import type { Executor } from '../executor.js';
import { promoteIfJoint } from '../joint.js';
import { becomesStep, Forwarded, inOneGroup, route } from '../router.js';
import { BlockingAttempt, WAITS } from './blocking-attempt.js';
import { PopOutcome } from './pop-outcome.js';
import { StreamRead } from './stream-read.js';

/** Runs blocking commands such as `BLPOP`, which wait until a key has an element to take. */
export class BlockingCommands implements BlockingCalls {
  isStopping = false;

  constructor(
    readonly executor: Executor,
    readonly blocking: Blocking,
  ) {}

  start(call: ServerCall, awaited: Awaited): void {
    const refusal = this.refusal(call as CommandCall, awaited);
    if (refusal !== null) {
      const late = call.later();
      late.reply.error(refusal);
      return late.done();
    }
    const command = new BlockedCommand(this, call as CommandCall, awaited);
    const client = this.blocking.clients.add(command);
    call.client.blocked = client;
    client.go();
  }

  /** Runs `XREAD` or `XREADGROUP`. With `BLOCK`, it waits if the streams have no new entries. */
  read(call: ServerCall, reading: Reading): void {
    new StreamRead(this, call as CommandCall, reading).start();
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
    const isFar =
      node.ready && target !== undefined && !inOneGroup(node.topology, slotOf(target), slotOf(keys[0]));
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
  private readonly late: LateReply;
  private reply: ReplyBytes = '';

  constructor(
    private readonly commands: BlockingCommands,
    private readonly call: CommandCall,
    private readonly awaited: Awaited,
  ) {
    this.slots = [...new Set(awaited.keys.map(slotOf))];
    this.timeoutMs = awaited.timeoutMs;
    this.isRestless = awaited.isDue !== undefined;
    this.late = call.later();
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
    const { call, late } = this;
    call.client.blocked = null;
    if (how === 'served') late.reply.raw(this.reply);
    else if (how === 'stopping' || how === 'lost') call.client.closeAfterReply = true;
    else {
      call.startedAt = call.server.preciseNow();
      if (typeof how !== 'string') late.reply.error(how.error);
      else late.reply.nullArray();
    }
    late.done();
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
