import { SERIAL, slotOf, supportsCrossShardTransactions } from '../../../../cluster/ring/index.js';
import { FailureEffect, RequestFailure } from '../../../../cluster/rpc/index.js';
import type { ExecCallback } from '../../../clients/state/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { argumentMemoryBytes } from '../request-memory.js';
import { scriptCallerOf, withScriptMonitorAndAclLog } from '../scripts/script-caller.js';
import { ExecRun } from '../transactions/exec-run.js';
import { CrossShardRun, KEYS_CONTENDED } from './across-run.js';
import { runReadsOnLeaderRecords } from './borrowed-run.js';
import { BorrowedReads } from './mixed-batch.js';
import { queuedCommandMayWrite } from './split.js';

/** A transaction takes no further commands of a pipeline once it has so many, or so many bytes. */
const BATCH_COMMANDS_MAX = 2048;
const BATCH_BYTES_MAX = 1 << 20;
/** Stands for the shard of a command whose keys are in several. */
const SEVERAL = -1;
/** Roughly how long a client waits for reads, for a shard's round, and for a transaction's three rounds. */
const WAIT = { reads: 1, round: 3, transaction: 9 } as const;
/** While others keep using its keys, a connection borrows for only one batch in so many. */
const BORROWING_PAUSE_MAX = 64;
const CLIENT_LEFT = RequestFailure.of('ERR the client has left', FailureEffect.NotApplied);

/**
 * Keeps one connection's pipelined commands in order across shards. While they all go to one shard, that
 * shard's register keeps the order. Otherwise they are collected until the earlier ones have ended, and then
 * sent as one transaction, or one after the other if that is as quick.
 */
export class CrossShardPipeline {
  private waiting: CommandCall[] = [];
  /** The calls that have started and not finished, and the shard of them all. */
  private readonly running = new Set<CommandCall>();
  private shard = SEVERAL;
  /** So many of the first waiting calls go shard by shard, because their transaction was not applied. */
  private unbatched = 0;
  /** How many batches borrow no reads after the next contention, and how many have yet to go without. */
  private borrowingPause = 0;
  private unborrowed = 0;
  private isStarting = false;
  /** How long the waiting calls may have lain unread while the process was suspended, in ms. */
  private unreadMs = 0;

  constructor(private readonly host: ExecHost) {}

  /** Whether the pipeline starts this step. A cluster client expects no order across slots. */
  takes({ command: { client, server } }: CommandCall): boolean {
    if (this.running.size + this.waiting.length > 0) return true;
    const isClusterClient = client.isOnClusterPort || server.settings.values.clusterRedirects === 'yes';
    return supportsCrossShardTransactions(this.host.node.topology) && !isClusterClient && !client.isImporting;
  }

  /** A call that others may follow at once waits for `flush`. */
  add(call: CommandCall, unreadMs: number): void {
    this.unreadMs = Math.max(unreadMs, this.waiting.length > 0 ? this.unreadMs : 0);
    this.waiting.push(call);
    if (!call.isPipelined) this.flush();
  }

  finished(call: CommandCall): void {
    if (this.running.delete(call) && this.running.size === 0 && this.waiting.length > 0)
      this.host.defer(() => this.flush());
  }

  /** Starts the waiting calls that may start. Returns true if there were any. */
  flush(): boolean {
    if (this.isStarting || this.waiting.length === 0) return false;
    let hasStarted = false;
    this.isStarting = true;
    while (this.waiting.length > 0 && this.startNext()) hasStarted = true;
    this.isStarting = false;
    return hasStarted;
  }

  private startNext(): boolean {
    const { waiting, running } = this;
    if (isAbandoned(waiting[0])) {
      for (const call of waiting.splice(0)) call.finish(CLIENT_LEFT);
      return false;
    }
    const shard = this.shardOf(waiting[0]);
    if (running.size > 0 && (shard !== this.shard || shard === SEVERAL)) return false;
    const alike = this.countAlike(0, shard, waiting.length);
    const joinable =
      running.size > 0 || this.unbatched > 0 || alike === waiting.length ? 0 : this.countTogether();
    const calls = waiting.splice(0, Math.max(alike, joinable));
    this.unbatched = Math.max(0, this.unbatched - calls.length);
    this.shard = joinable > alike ? SEVERAL : shard;
    for (const call of calls) {
      running.add(call);
      call.now = this.host.server.nowMs();
    }
    if (this.shard === SEVERAL || this.unreadMs > 0) this.startLate(calls, joinable > alike);
    else for (const call of calls) this.host.start(call);
    return true;
  }

  /** A method of its own, so that the commands of one shard allocate no closure. */
  private startLate(calls: readonly CommandCall[], isTogether: boolean): void {
    const { host, unreadMs } = this;
    const start = (reads?: BorrowedReads): void =>
      host.node.calls.unread.begin(unreadMs, () => {
        if (isTogether) this.startTogether(calls, reads, start);
        else for (const call of calls) host.start(call);
      });
    if (this.shard !== SEVERAL) start();
    else if (!calls.some(mayWrite)) runReadsOnLeaderRecords(host, calls, start);
    else if (isTogether && --this.unborrowed < 0) BorrowedReads.of(host, calls, start);
    else start();
  }

  private shardOf({ command: { row, argv, db } }: CommandCall): number {
    const { topology } = this.host.node;
    if (row.oneKey) return topology.shardOf(slotOf(argv[1]));
    const shards = new Set(row.keysOf(argv, db).map(({ key }) => topology.shardOf(slotOf(key))));
    return shards.size === 1 ? [...shards][0] : SEVERAL;
  }

  /** Returns how many waiting calls in a row go to this shard alone. The one at `from` always counts. */
  private countAlike(from: number, shard: number, end: number): number {
    let next = from + 1;
    while (shard !== SEVERAL && next < end && this.shardOf(this.waiting[next]) === shard) next++;
    return next - from;
  }

  private countReads(from: number, end: number): number {
    let next = from;
    while (next < end && !mayWrite(this.waiting[next])) next++;
    return next - from;
  }

  /**
   * Returns how many of the first waiting calls go on together. A few writes go one after the other, and the
   * reads between them together. That is about as quick as a transaction, with under half of its rounds.
   */
  private countTogether(): number {
    const count = this.countJoinable();
    let wait = 0;
    for (let next = 0; next < count && wait <= WAIT.transaction;) {
      const shard = this.shardOf(this.waiting[next]);
      const [alike, reads] = [this.countAlike(next, shard, count), this.countReads(next, count)];
      wait += reads >= alike ? WAIT.reads : shard === SEVERAL ? WAIT.transaction : WAIT.round;
      next += Math.max(alike, reads);
    }
    return wait <= WAIT.transaction ? this.countReads(0, count) : count;
  }

  /** Returns how many of the first waiting calls can share a transaction. */
  private countJoinable(): number {
    const [first] = this.waiting;
    let [count, bytes] = [0, 0];
    for (const call of this.waiting) {
      bytes += argumentMemoryBytes(call.command.argv);
      if (count === BATCH_COMMANDS_MAX || bytes > BATCH_BYTES_MAX || !mayJoin(call, first)) break;
      count++;
    }
    return count;
  }

  /** `again` starts the calls anew, all in the transaction. */
  private startTogether(
    calls: readonly CommandCall[],
    reads: BorrowedReads | undefined,
    again: () => void,
  ): void {
    const { host } = this;
    const [first] = calls;
    const { client, server } = first.command;
    if (host.objection(first) !== null) {
      reads?.giveUp();
      return this.startApart(calls);
    }
    const queued = calls.filter((call) => reads?.calls.has(call) !== true).map((call) => call.asQueued);
    const caller = scriptCallerOf(first.command, queued, false);
    const input = {
      client,
      settings: first.settings,
      queued,
      watches: [],
      caller,
      receivedAt: first.receivedAt,
    };
    const end: ExecCallback = (outcome) => {
      if (reads !== undefined) this.noteBorrowing(outcome === KEYS_CONTENDED);
      if (!(outcome instanceof RequestFailure)) return answerAll(calls, outcome!, reads);
      reads?.giveUp();
      if (outcome === KEYS_CONTENDED) return again();
      // The combined transaction failed without effect. Run its commands separately, so that one failing
      // shard does not fail the commands for other shards.
      if (!outcome.isInDoubt) return this.startApart(calls);
      for (const call of calls) withKeys(call).finish(outcome);
    };
    const done = withScriptMonitorAndAclLog(server, input, end);
    const { request } = new ExecRun(host, input, first.now, done);
    new CrossShardRun(host, request, false, ({ outcome, reports }) => done(outcome, reports), reads).start();
  }

  /** An attempt in vain costs rounds, and its guards hold others up. So each makes attempts rarer. */
  private noteBorrowing(wasInVain: boolean): void {
    const pause = this.borrowingPause;
    this.unborrowed = wasInVain ? pause : 0;
    this.borrowingPause = wasInVain ? Math.min(BORROWING_PAUSE_MAX, 2 * pause + 1) : pause >> 1;
  }

  private startApart(calls: readonly CommandCall[]): void {
    this.running.clear();
    this.waiting = calls.concat(this.waiting);
    this.unbatched = calls.length;
    this.flush();
  }
}

const mayWrite = ({ command }: CommandCall): boolean => queuedCommandMayWrite(command);

/** `replies` are those of the calls that were not among the `reads`. */
function answerAll(
  calls: readonly CommandCall[],
  replies: readonly ReplyBytes[],
  reads?: BorrowedReads,
): void {
  let next = 0;
  reads?.end();
  for (const call of calls) {
    if (reads?.calls.has(call)) reads.answer(call);
    else withKeys(call).answered(replies[next++]);
  }
}

function withKeys(call: CommandCall): CommandCall {
  const { command } = call;
  command.takeKeys(command.row.keysOf(command.argv, command.db));
  return call;
}

/** A client that has left after a long wait may have read its keys to learn the outcome. */
function isAbandoned({ command: { client, server, startedAt } }: CommandCall): boolean {
  return client.hasLeft && server.preciseNow() - startedAt >= server.settings.values.requestTimeout;
}

/** A command that stamps its time of arrival, or is tracked, needs a request of its own. */
function mayJoin(call: CommandCall, first: CommandCall): boolean {
  const { row, argv, client } = call.command;
  if (row.spec.stampsTime || row.isConditional(argv) || client.tracking !== null) return false;
  return (
    call.readLevel === first.readLevel && call.writeLevel === first.writeLevel && call.readLevel !== SERIAL
  );
}
