import {
  type BlockingOutcome,
  type BlockingService,
  POP_MUST_BE_RESENT,
  POP_OUTCOME_LOST,
} from '../../../../cluster/blocking/index.js';
import { DEFAULT_CONSISTENCY, slotOf, slotPrefixesSettingText } from '../../../../cluster/ring/index.js';
import { RequestFailure, SELF_PEER_ID } from '../../../../cluster/rpc/index.js';
import {
  type BlockingCommandRunner,
  type BlockingCondition,
  blockingConditionOf,
  type MultiStreamRead,
} from '../../../call/index.js';
import type { CommandTableEntry, ReadWriteConsistencyLevels } from '../../../command-table/index.js';
import { checkAclPermission } from '../../../commands/index.js';
import {
  isErrorReply,
  joinReplyChunks,
  RedisErrorMessages,
  type ReplyBytes,
} from '../../../protocol/resp/index.js';
import { NIL_REPLIES } from '../across-shards/stream-pieces.js';
import type { CommandCall, ReplyCallback } from '../command-call.js';
import type { CommandRun } from '../command-run.js';
import { commandCallOf, commandListenerForReplyCallback } from '../exec-host.js';
import type { Executor } from '../executor.js';
import { isRequestPromotedToConsensus, useConsensusIfMultiKey } from '../promotion.js';
import { keysAllowAtomicWrite, RequestForwardedToCoordinator, routeRequest } from '../router.js';
import { beginClientTracking } from '../tracked-calls.js';
import {
  BlockingAttempt,
  blockingAttemptSeesAllSlots,
  KEEP_BLOCKING_ANSWER_PREFIX,
  POP_CANDIDATE_ANSWER_PREFIX,
  POP_SLOTS_CHANGED_ANSWER,
} from './blocking-attempt.js';
import { popAcrossSlots } from './pop-across.js';

const DEFAULT_LEVELS: ReadWriteConsistencyLevels = {
  readLevel: DEFAULT_CONSISTENCY,
  writeLevel: DEFAULT_CONSISTENCY,
};
/**
 * Error codes that come from the cluster. Unlike a command's own error, they do not show whether an earlier
 * attempt took an element.
 */
const CLUSTER_CODES = ['NOQUORUM', 'OVERLOADED', 'CLUSTERDOWN', 'MISCONF'];
const NO_SUCH_KEY = '-ERR no such key\r\n';
const LAST_ID = /last-generated-id\r\n\$\d+\r\n([\d-]+)/;
const REPLY_LOST = '-ERR the command was run';

/** Runs blocking commands such as `BLPOP`, which wait until a key has an element to take. */
export class BlockingCommands implements BlockingCommandRunner {
  isStopping = false;

  constructor(
    private readonly executor: Executor,
    readonly blocking: BlockingService,
  ) {}

  start(command: CommandRun, awaited: BlockingCondition): void {
    const call = commandCallOf(command);
    const { server, client, row, argv } = command;
    const { keys, target, timeoutMs, isDue } = awaited;
    const { node } = this.executor;
    command.later();
    if (node.ready && target !== undefined && !keysAllowAtomicWrite(node.topology, [target, keys[0]]))
      return end(call, { error: RedisErrorMessages.crossSlot });
    // Check the ACL again: the user's rights may have changed during the first read of an XREAD.
    const error = checkAclPermission(server, client, row, argv) ?? this.executor.objection(call);
    if (error !== null) return end(call, { error });
    let lastReply: ReplyBytes = '';
    const slots = slotsNow(keys);
    const blocked = this.blocking.clients.add({
      get slots(): readonly number[] {
        return slots();
      },
      timeoutMs,
      isRestless: isDue !== undefined,
      isGone: () => client.closeIfGone(),
      seesAllSlots: () => blockingAttemptSeesAllSlots(node, call, awaited),
      visit: (asked, done, isWanted) => {
        // A client that has not begun to wait is a newcomer in every slot.
        const visit = asked.takes && !blocked.isBlocked ? { ...asked, ticket: 0 } : asked;
        const popped = (reply: ReplyBytes, failure: string | null): void => {
          lastReply = reply;
          // No coordinator has taken the client out of its queues.
          done(0, failure, true);
        };
        const owner = commandListenerForReplyCallback((reply) => {
          lastReply = reply;
          const text = typeof reply === 'string' ? reply : '';
          const ticket = text.startsWith(KEEP_BLOCKING_ANSWER_PREFIX)
            ? Number(text.slice(KEEP_BLOCKING_ANSWER_PREFIX.length))
            : 0;
          // The attempt may have run on a node other than the slot's coordinator.
          const isRerouted = attempt.forwardedPop?.doubtful || attempt.forwardedPop?.passedBy !== undefined;
          if (isLost(attempt, reply)) done(0, POP_OUTCOME_LOST);
          else if (text.startsWith(POP_CANDIDATE_ANSWER_PREFIX))
            popAcrossSlots(
              this.executor,
              call,
              keys,
              { source: Number(text.slice(POP_CANDIDATE_ANSWER_PREFIX.length)), isWanted },
              popped,
            );
          else if (text === POP_SLOTS_CHANGED_ANSWER || metSharding(attempt, text))
            done(0, POP_MUST_BE_RESENT);
          else done(ticket, isErrorReply(text) ? text.slice(1, -2) : null, isRerouted);
        });
        // Restart the timer, so that the command's latency leaves out the time for which it was blocked.
        command.startedAt = server.preciseNow();
        const { settings } = call;
        const attempt = new BlockingAttempt(
          this.executor,
          command,
          settings,
          awaited,
          visit,
          SELF_PEER_ID,
          owner,
        );
        attempt.command.startedAt = command.startedAt;
        attempt.command.time = command.time;
        attempt.isPart = call.isPart;
        attempt.popsFor = client;
        this.send(attempt);
      },
      blocked: () => {
        // Wake the connection, so that it checks whether the client has closed its side meanwhile.
        call.owner.ran?.(call);
        if (this.isStopping) client.blocked?.end('stopping');
      },
      ended: (how) => {
        client.blocked = null;
        end(call, how, lastReply);
      },
    });
    client.blocked = blocked;
    blocked.go();
  }

  private send(attempt: BlockingAttempt): void {
    const { node } = this.executor;
    const { takes, slot } = attempt.visit;
    if (takes) beginClientTracking(attempt);
    if (isRequestPromotedToConsensus(node, attempt)) attempt.promote();
    if (takes && attempt.awaited.target !== undefined) useConsensusIfMultiKey(node, attempt);
    // Joining a wait queue is not a write, but must still be forwarded: the coordinator keeps the queues.
    if (takes || node.topology.alone || node.forwarder.runsHere(slot)) routeRequest(this.executor, attempt);
    else node.forwarder.start(new RequestForwardedToCoordinator(this.executor, attempt));
  }

  /**
   * Runs `XREAD` or `XREADGROUP`. It first reads the streams as an ordinary command. With `BLOCK`, it waits
   * if that finds no entries.
   */
  read(command: CommandRun, reading: MultiStreamRead): void {
    const call = commandCallOf(command);
    const { timeoutMs, fromLastId } = reading;
    command.later();
    if (timeoutMs === undefined)
      return this.executor.admit(this.readOf(call, (reply) => call.answered(reply)));
    if (fromLastId.length === 0) this.readOrWait(call, reading);
    else this.fixLastIds(call, reading);
  }

  /**
   * Replaces each `$` by its stream's last ID. XINFO finds that on any node, at the default level whatever
   * the client's level is, because this read need not be linearizable.
   */
  private fixLastIds(call: CommandCall, reading: MultiStreamRead): void {
    const { command } = call;
    const argv = [...command.argv];
    let left = reading.fromLastId.length;
    let error: string | undefined;
    for (const { key, at } of reading.fromLastId) {
      const take: ReplyCallback = (reply) => {
        const text = joinReplyChunks(reply);
        if (isErrorReply(text) && text !== NO_SUCH_KEY) error ??= text;
        argv[at] = LAST_ID.exec(text)?.[1] ?? '0-0';
        if (--left > 0) return;
        if (error !== undefined) return call.answered(error);
        command.argv = argv;
        this.readOrWait(call, reading);
      };
      const asked = ['xinfo', 'stream', key];
      const info = this.executor.partOf(
        call,
        asked,
        take,
        call.server.table.resolve(asked) as CommandTableEntry,
      );
      info.takeLevels(DEFAULT_LEVELS);
      this.executor.admit(info);
    }
  }

  private readOrWait(call: CommandCall, { neverWaits }: MultiStreamRead): void {
    const { command } = call;
    const { node } = this.executor;
    if (!node.ready) return call.answered(`-${this.executor.formingText}\r\n`);
    const awaited = blockingConditionOf(command.row.spec, command.argv)!;
    // An XREADGROUP of streams in several registers skips the first read, which would be a transaction even
    // while they are all empty. So does one of a single stream.
    const readsFirst =
      awaited.keys.length > 1 && (keysAllowAtomicWrite(node.topology, awaited.keys) || neverWaits);
    if (command.row.isWrite && !readsFirst) return this.start(command, awaited);
    const read = this.readOf(call, (reply) => {
      if (isLost(read, reply)) end(call, 'lost');
      else if (NIL_REPLIES.has(reply) && call.server.clients.has(command.client.id))
        this.start(command, awaited);
      else call.answered(reply);
    });
    read.popsFor = command.client;
    this.executor.admit(read);
  }

  /** Creates a call that reads the streams without waiting. The caller starts it. */
  private readOf(call: CommandCall, done: ReplyCallback): CommandCall {
    const read = this.executor.partOf(call, call.command.argv, done);
    read.isPart = call.isPart;
    read.command.reply.resp = call.command.reply.resp;
    // Promote the read to a step here, because the executor does not do that for blocking commands.
    if (this.executor.node.ready && isRequestPromotedToConsensus(this.executor.node, read)) read.promote();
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
}

/** Finishes a blocking command. `reply` is that of its last attempt. */
function end(call: CommandCall, how: BlockingOutcome, reply: ReplyBytes = ''): void {
  const { command } = call;
  if (how === 'served') command.reply.raw(reply);
  else if (how === 'stopping' || how === 'lost') command.client.closeAfterReply = true;
  else {
    command.startedAt = call.server.preciseNow();
    if (typeof how !== 'string') command.reply.error(how.error);
    else command.reply.nullArray();
  }
  call.finish(null);
}

/** Returns a function that gives the slots of the keys, as the same array until the slot prefixes change. */
function slotsNow(keys: readonly string[]): () => readonly number[] {
  let known: { prefixes: string; slots: number[] } | undefined;
  return () => {
    const prefixes = slotPrefixesSettingText();
    if (known?.prefixes !== prefixes) known = { prefixes, slots: [...new Set(keys.map(slotOf))] };
    return known.slots;
  };
}

/** Whether the cluster was sharded under an attempt that has the keys of all slots. */
function metSharding({ keys, awaited, doubtful }: BlockingAttempt, reply: string): boolean {
  return reply.startsWith('-CROSSSLOT') && !keys.inOneSlot && awaited.target === undefined && !doubtful;
}

/** Whether a linearizable pop may have taken an element that this reply does not contain. */
function isLost({ forwardedPop }: CommandCall, reply: ReplyBytes): boolean {
  if (!forwardedPop?.awaitsOutcome || typeof reply !== 'string') return false;
  const failure = RequestFailure.inReply(reply);
  if (failure === undefined || !CLUSTER_CODES.includes(failure.code)) return reply.startsWith(REPLY_LOST);
  return forwardedPop.doubtful || failure.isInDoubt;
}
