import { DEFAULT_CONSISTENCY, QUORUM } from '../../../../cluster/ring/index.js';
import { FailureEffect, REPLY_TOO_LONG_ERROR, RequestFailure } from '../../../../cluster/rpc/index.js';
import {
  type OutgoingTransactionPart,
  runAllAndCollectResults,
  TransactionConditionNotMet,
  type TransactionStepCallback,
} from '../../../../cluster/transactions/index.js';
import { unpackStrings } from '../../../../storage/values/index.js';
import type { ClientState, QueuedCommand, ScriptMonitorAndAclReport } from '../../../clients/state/index.js';
import { splitOffTrackedKeyUses, type TrackedKeyUse } from '../../../clients/tracking/index.js';
import { isErrorReply, joinReplyChunks, stripNothingAppliedSuffix } from '../../../protocol/resp/index.js';
import {
  type ClientLabel,
  decodeExecAnswer,
  type ExecAnswer,
  type ForwardableExecRequest,
  MALFORMED_PEER_ANSWER_FAILURE,
} from '../call-codec.js';
import type { ExecHost } from '../exec-host.js';
import { isValidFlush } from '../flush.js';
import { markStatsRecordedByPeer } from '../run-times/remote-runs.js';
import { clientLabelOf } from '../run-times/sender.js';
import { CROSS_SHARD_SCRIPT_SCAN_ERROR } from '../scripts/script-run.js';
import { RequestMemoryMeter } from '../working-set.js';
import { type CrossShardReadResult, runReadOnRecordCopies } from './copies.js';
import { fingerprintsMatch, unpackCrossShardKeyFingerprints } from './fingerprints.js';
import { splitSubtransactionAtFlushes } from './flush-stages.js';
import { encodeSubtransactionPayload } from './shard-steps.js';
import {
  CommandsSplitByShard,
  mustMatchDryRunOutcome,
  type PerShardCommand,
  queuedCommandMayWrite,
  type ShardSubtransaction,
  subtransactionKeyClaims,
} from './split.js';

export type CrossShardDone = (answer: ExecAnswer, uses?: readonly TrackedKeyUse[]) => void;

const UNCOPIED = 'ERR the command has used other keys than when the transaction was checked';

/** A blocking pop that has found an element for its client. */
export interface CrossSlotPopCandidate {
  /** The index of the key that had it. */
  readonly source: number;
  isWanted(): boolean;
}

/** Reads that are in no part, and take effect at the same moment as the transaction (`mixed-batch.ts`). */
export interface ReadsBesideTransaction {
  /** Called while all parts are stored and guarded. Says whether the reads' records are the latest. */
  confirm(verdict: (areLatest: boolean) => void): void;
}

/** The outcome of a run with reads beside it that has met another request on its keys or theirs. */
export const KEYS_CONTENDED: RequestFailure = RequestFailure.of(
  'TRYAGAIN other requests use the same keys',
  FailureEffect.NotApplied,
);

type Reports = (readonly [whole: number, report: ScriptMonitorAndAclReport])[];

const isFailure = (answer: unknown): answer is RequestFailure => answer instanceof RequestFailure;

/**
 * Runs commands whose keys are in several shards as if all keys were on one node. Writes run as a transaction
 * across shards. Reads first try a cheaper way: they ask each shard twice, and succeed if no key has changed
 * in between.
 */
export class CrossShardRun {
  private readonly split: CommandsSplitByShard;
  private readonly onlyReads: boolean;
  /** Set if the trial of a read on copies has shown that the transaction must not run. */
  private refusal: RequestFailure | undefined;
  private readonly sender: ClientLabel | undefined;

  constructor(
    private readonly host: ExecHost,
    private readonly request: ForwardableExecRequest & {
      readonly client: ClientState;
      readonly offer?: CrossSlotPopCandidate;
    },
    /** False for a pipeline, whose commands may be refused one by one. */
    private readonly isAtomic: boolean,
    private readonly done: CrossShardDone,
    private readonly beside?: ReadsBesideTransaction,
  ) {
    this.split = new CommandsSplitByShard(
      host.node.topology,
      host.server,
      request.queued,
      request.watches,
      request.offer?.source,
    );
    // `ringkv import --follow` resends a transaction whose outcome is unknown. Its bookmark command fails if
    // the batch was applied already, and that error must stop the parts on all shards.
    if (request.settings.isReplayed) this.split.guardAll();
    this.sender = clientLabelOf(host.server, request.client);
    this.onlyReads = !request.queued.some(queuedCommandMayWrite);
  }

  start(): void {
    const { queued, watches } = this.request;
    // Reading twice works only if all keys are known in advance. A script may read undeclared keys, which the
    // second read would not check.
    const isPlain = queued.every(({ row, argv }) => row.hasKeys && !row.reaches && !row.followsLinks(argv));
    if (this.onlyReads && isPlain && watches.length === 0) this.lookTwice();
    else this.transact();
  }

  private fail(failure: RequestFailure): void {
    this.done({ outcome: this.onlyReads ? failure.ofRead() : failure });
  }

  private encode(parts: readonly ShardSubtransaction[]): OutgoingTransactionPart[] | undefined {
    const { request, isAtomic } = this;
    const { readLevel, writeLevel } = request.settings;
    const levelOfReads = readLevel === DEFAULT_CONSISTENCY ? QUORUM : readLevel;
    const settings = { ...request.settings, writeLevel: this.onlyReads ? levelOfReads : writeLevel };
    const encoded = parts.map((part) => {
      const { shard, pieces, watches } = part;
      const queued = pieces.map((piece) => this.commandOf(piece));
      const expects = pieces.flatMap(({ expects }, i) =>
        expects === undefined ? [] : [[i, expects] as const],
      );
      const repeatsTrial = mustMatchDryRunOutcome(part);
      const roles = pieces.flatMap(({ command: { row }, whole, role }, i) => {
        const seed = repeatsTrial && (row.isScript || row.name === 'spop') && this.split.seedOf(whole);
        return seed || role ? [[i, { ...role, ...(seed && { seed }) }] as const] : [];
      });
      const body = encodeSubtransactionPayload({
        request: { ...request, settings, queued, watches, sender: this.sender },
        isAtomic,
        expects,
        roles,
      });
      const claims = subtransactionKeyClaims(part, request.offer !== undefined, this.beside !== undefined);
      return body === undefined ? undefined : { shard, claims, body };
    });
    if (encoded.every((part) => part !== undefined)) return encoded;
    this.fail(
      RequestFailure.of(RequestFailure.inReply(REPLY_TOO_LONG_ERROR)!.reason, FailureEffect.NotApplied),
    );
    return undefined;
  }

  /** A piece counts as the call if it is all of its command, and no earlier look has counted it. */
  private commandOf({ command, whole, role }: PerShardCommand): QueuedCommand {
    const isWhole = this.split.piecesOf(whole).length === 1 && role?.isCopy !== true;
    const isCall = isWhole && command === this.request.queued[whole] && !command.time?.isCountedElsewhere;
    return isCall ? command : { ...command, isPart: true };
  }

  /** Notes the commands that the shards have counted, from their answers to these pieces. */
  private noteRuns(pieces: readonly PerShardCommand[], { outcome }: ExecAnswer): void {
    if (this.sender === undefined || !Array.isArray(outcome) || outcome.length !== pieces.length) return;
    for (const [i, piece] of pieces.entries()) markStatsRecordedByPeer(this.commandOf(piece), outcome[i]);
  }

  /** No key has changed between the last of the first looks and the first of the second. */
  private lookTwice(): void {
    const { host } = this;
    const { parts } = this.split;
    const encoded = this.encode(parts);
    if (encoded === undefined) return;
    const level = this.request.settings.readLevel;
    const meter = new RequestMemoryMeter(host.server);
    let bytes = 0;
    const look = (
      { shard, claims, body }: OutgoingTransactionPart,
      _: number,
      done: TransactionStepCallback,
    ): void =>
      host.sendStep(shard, { kind: 'look', level, claims, body }, (answer) => {
        bytes += isFailure(answer) ? 0 : answer.length;
        const refusal = meter.replyRefusal(bytes);
        done(refusal === null ? answer : RequestFailure.parse(refusal.message));
      });
    const names = parts.map(({ pieces }) => keysOfPieces(host, pieces));
    const watched = names.flat().map(({ key }) => key);
    // Keep the tombstones of these keys until the read ends. Otherwise the second read would miss a key that
    // was set and deleted since the first.
    host.node.watched.add(watched);
    const end = (then: () => void): void => {
      host.node.watched.remove(watched);
      then();
    };
    runAllAndCollectResults(encoded, look, (firsts) => {
      const failure = firsts.find(isFailure);
      if (failure !== undefined) return end(() => this.fail(failure));
      const seen = (firsts as string[]).map(
        (answer) => unpackStrings(answer.slice(1)) ?? ['', REPLY_TOO_LONG_ERROR],
      );
      const again = encoded.map((part, i) => ({
        ...part,
        body: encodeSubtransactionPayload({ keys: names[i] })!,
      }));
      runAllAndCollectResults(again, look, (seconds) => {
        const answers = seen.map(([, answer]) => answer);
        if (this.areUnchanged(seen, seconds)) return end(() => this.join(parts, answers));
        for (const [i, { pieces }] of parts.entries())
          this.noteRuns(pieces, decodeExecAnswer(splitOffTrackedKeyUses(answers[i]).answer));
        end(() => this.transact());
      });
    });
  }

  private areUnchanged(seen: readonly string[][], seconds: readonly (string | RequestFailure)[]): boolean {
    return seconds.every((answer, i) => {
      const earlier = unpackCrossShardKeyFingerprints(seen[i][0]);
      const later = isFailure(answer) ? [] : unpackCrossShardKeyFingerprints(answer.slice(1));
      return (
        later.length === earlier.length && later.every((print, k) => fingerprintsMatch(earlier[k], print))
      );
    });
  }

  private transact(): void {
    const { parts } = this.split;
    const encoded = this.encode(parts);
    if (encoded === undefined) return;
    const { beside } = this;
    const givesWay = beside !== undefined;
    const isConditional =
      givesWay || parts.some((part) => part.watches.length > 0 || mustMatchDryRunOutcome(part));
    const approve = (trials: readonly string[], verdict: (mayOrder: boolean) => void): void =>
      this.tryCopies(parts, trials, (mayOrder) =>
        mayOrder && givesWay ? beside.confirm(verdict) : verdict(mayOrder),
      );
    const flushes = this.request.queued.filter(isValidFlush).length;
    const transaction = {
      parts: encoded,
      flushes,
      isConditional,
      givesWay,
      approve,
      pop: this.request.offer,
    };
    this.host.transactions.start(transaction, (outcome) => {
      if (isFailure(outcome)) this.fail(outcome);
      else if (this.refusal !== undefined) this.fail(this.refusal);
      else if (outcome === TransactionConditionNotMet.BY_SENDER && givesWay) this.fail(KEYS_CONTENDED);
      else if (outcome === TransactionConditionNotMet.BY_SENDER) this.transact();
      else if (outcome instanceof TransactionConditionNotMet)
        this.declined(parts[outcome.part], outcome.reason);
      else this.join(parts, outcome);
    });
  }

  /** Tries the reads that find further keys in their copies. They get more copies, if they lack any. */
  private tryCopies(
    parts: readonly ShardSubtransaction[],
    trials: readonly string[],
    verdict: (mayOrder: boolean) => void,
  ): void {
    const { split, request } = this;
    const reads = [...split.copied.keys()].filter((whole) => request.queued[whole].row.reaches);
    if (reads.length === 0) return verdict(true);
    for (const [i, { pieces }] of parts.entries()) {
      const copies = unpackStrings(trials[i]) ?? [];
      for (const [k, piece] of pieces.filter(({ role }) => role?.isCopy && role.isGuarded).entries())
        piece.reply = copies[k];
    }
    const run = (whole: number, _: number, done: (isComplete: boolean) => void): void =>
      this.runCopied(whole, true, (result) => {
        if ('lacking' in result) split.copy(whole, result.lacking);
        else if (isFailure(result.outcome) && result.outcome.reason === CROSS_SHARD_SCRIPT_SCAN_ERROR)
          this.refusal = result.outcome;
        done(!('lacking' in result) && this.refusal === undefined);
      });
    runAllAndCollectResults(reads, run, (results) => verdict(results.every(Boolean)));
  }

  private runCopied(whole: number, isTrial: boolean, done: (result: CrossShardReadResult) => void): void {
    const { split, request } = this;
    const replies = split.piecesOf(whole).map(({ reply }) => reply!);
    const error = replies.find(isErrorReply);
    if (error !== undefined) return done({ outcome: [error] });
    const copies = split.copied.get(whole)!.map((ref, i) => ({ ...ref, text: joinReplyChunks(replies[i]) }));
    const read = { command: request.queued[whole], copies, seed: split.seedOf(whole) };
    runReadOnRecordCopies(this.host, request, read, isTrial, done);
  }

  /**
   * Without a reason, a watched key has changed. Otherwise it has a piece's index, and its true reply or the
   * database and name of its stray key.
   */
  private declined({ pieces }: ShardSubtransaction, reason: string): void {
    const { queued, watches } = this.request;
    if (reason === '') return this.done({ outcome: null });
    const space = reason.indexOf(' ');
    const reply = reason.slice(space + 1);
    const piece = pieces[Number(reason.slice(0, space))];
    if (piece.role?.tellsStray) {
      const key = reply.slice(reply.indexOf(' ') + 1);
      this.split.strayed(piece, { db: Number.parseInt(reply, 10), key });
      return this.transact();
    }
    const refuses = this.split.revise(piece, reply);
    const isAlone = queued.length === 1 && watches.length === 0 && this.beside === undefined;
    if (refuses && isAlone) this.done({ outcome: [reply] });
    else this.transact();
  }

  private join(parts: readonly ShardSubtransaction[], answers: readonly string[]): void {
    const reports: Reports = [];
    let allUses: TrackedKeyUse[] | undefined;
    const stages = parts.map(({ pieces }) => splitSubtransactionAtFlushes(pieces, ({ command }) => command));
    for (const [i, text] of answers.entries()) {
      const pieces = stages[i % parts.length][Math.floor(i / parts.length)];
      const { answer, uses } = splitOffTrackedKeyUses(text);
      const decoded = decodeExecAnswer(answer);
      const { outcome } = decoded;
      if (isFailure(outcome)) return this.fail(this.onlyReads ? outcome : outcome.doubted());
      if (outcome?.length !== pieces.length) return this.fail(MALFORMED_PEER_ANSWER_FAILURE);
      for (const [k, piece] of pieces.entries()) piece.reply = outcome[k];
      this.noteRuns(pieces, decoded);
      const scripts = pieces.filter(({ command }) => command.row.isScript);
      for (const [k, report] of (decoded.reports ?? []).entries()) reports.push([scripts[k].whole, report]);
      if (uses !== undefined) allUses = (allUses ?? []).concat(uses);
    }
    this.answer(reports, allUses);
  }

  /** Runs the reads of copies. The writes are applied by now, so a read that fails does so alone. */
  private answer(reports: Reports, uses: readonly TrackedKeyUse[] | undefined): void {
    const replies = this.split.replies(this.request.settings.resp);
    const run = (whole: number, _: number, done: (result: undefined) => void): void =>
      this.runCopied(whole, false, (result) => {
        const ran = 'lacking' in result ? { outcome: RequestFailure.of(UNCOPIED) } : result;
        replies[whole] = isFailure(ran.outcome)
          ? `-${stripNothingAppliedSuffix(ran.outcome.line)}\r\n`
          : ran.outcome![0];
        if (this.request.queued[whole].row.isScript)
          reports.push([whole, ran.reports?.[0] ?? { shown: [], denials: [] }]);
        done(undefined);
      });
    runAllAndCollectResults([...this.split.copied.keys()], run, () => {
      const inOrder = reports.sort(([a], [b]) => a - b).map(([, report]) => report);
      this.done({ outcome: replies, reports: inOrder }, uses);
    });
  }
}

/** Returns each key once, in the order in which a run of the pieces adds them. */
function keysOfPieces(
  { server }: ExecHost,
  pieces: ShardSubtransaction['pieces'],
): { db: number; key: string }[] {
  const physical = server.physicalDatabases();
  const keys = new Map<string, { db: number; key: string }>();
  for (const { command } of pieces)
    for (const { db, key } of command.row.keysOf(command.argv, command.db))
      keys.set(`${db} ${key}`, { db: physical[db], key });
  return [...keys.values()];
}
