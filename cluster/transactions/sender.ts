import type { NodeContext } from '../context/index.js';
import { randomId } from '../membership/index.js';
import { UNSHARDED_CLUSTER_SHARD } from '../ring/index.js';
import {
  FailureEffect,
  MAX_DEADLINE_EXTENSION_MS,
  RequestFailure,
  tooFewReachableError,
} from '../rpc/index.js';
import type { KeyClaim } from './claims.js';
import { transactionPayloadNeedsOwnKey } from './parts.js';
import {
  type RunTransactionPartStepMessage,
  type SendTransactionStep,
  type TransactionStep,
  type TransactionStepCallback,
  TransactionStepStatus,
} from './protocol.js';
import type { TransactionOrderReply, TransactionOrderRequest } from './sequence.js';
import { flushTimeFromPreFlushAnswers, outcomeOfPreFlushAnswer } from './stages.js';

/** How long shards wait for the first attempt of a live sender, in ms. It doubles after each give-up. */
const PATIENCE_MS = 1000;
/** A long transaction is waited for one more ms for so many bytes. */
const PATIENCE_BYTES_PER_MS = 5000;
/** The longest pause before a transaction that has met a guard tries again, in ms. */
const BACKOFF_MS_MAX = 32;
/** A transaction with guards reserves its keys once it has tried for this many ms, and then pauses less. */
const RESERVE_AFTER_MS = 50;
const RESERVED_BACKOFF_MS = 8;
const TICKET_TIME_DIGITS = 9;
/** The pause before a part that has failed to run is sent again, in ms. */
const RUN_AGAIN_MS = 50;
const ID_PREFIX_LENGTH = 12;

const STARVED = RequestFailure.of(
  'TRYAGAIN other transactions have kept the keys of this one busy for ten minutes',
  FailureEffect.NotApplied,
);
const UNWANTED = RequestFailure.of(
  'TRYAGAIN the client no longer waits for this pop',
  FailureEffect.NotApplied,
);
const ANSWER_LOST = RequestFailure.of(
  'ERR the transaction was run, but the reply of one shard was lost: do not repeat it unless that is harmless',
);

export interface OutgoingTransactionPart {
  readonly shard: number;
  readonly claims: readonly KeyClaim[];
  readonly body: string;
}

export interface CrossShardTransaction {
  readonly parts: readonly OutgoingTransactionPart[];
  /** The number of flushes in each part (`stages.ts`). */
  readonly flushes?: number;
  /** True if a part has guards. */
  readonly isConditional?: boolean;
  /** If true, it ends with `BY_SENDER` when it meets a guard, and does not try again. */
  readonly givesWay?: boolean;
  /** Gets what each part has told of its trial, once all are stored. Only its yes has them ordered. */
  readonly approve?: (trials: readonly string[], verdict: (mayOrder: boolean) => void) => void;
  /**
   * Called when the transaction is next in line on all its shards. Until `goOn`, no later one runs there.
   * If that takes too long, the transaction is repeated. So its parts must change nothing.
   */
  readonly atTurn?: (goOn: () => void) => void;
  /** How long that may take, in ms, if it needs longer than a round or two. */
  readonly patienceMs?: number;
  /**
   * Set for a blocking pop. It is not ordered once its client no longer wants it. After that its outcome is
   * awaited even while a majority is down, because an error would lose the element.
   */
  readonly pop?: { isWanted(): boolean } | undefined;
}

/** The condition of this part did not hold, so nothing was applied. */
export class TransactionConditionNotMet {
  /** The outcome if `approve` says no, or the transaction `givesWay`. */
  static readonly BY_SENDER: TransactionConditionNotMet = new TransactionConditionNotMet(-1, '');

  constructor(
    readonly part: number,
    readonly reason: string,
  ) {}
}

/** Gets the answer of each part, stage after stage, if the transaction has run. */
export type CrossShardTxnOutcomeCallback = (
  outcome: RequestFailure | TransactionConditionNotMet | readonly string[],
) => void;

interface Attempt {
  readonly transaction: CrossShardTransaction;
  readonly done: CrossShardTxnOutcomeCallback;
  readonly begunMs: number;
  readonly ticket: string;
  /** True while shards may hold a reservation for it. */
  reserves: boolean;
  id: string;
  era: number;
  window: number;
  time: number;
  patienceMs: number;
  backoffMs: number;
}

interface WaitingOrder {
  readonly request: TransactionOrderRequest;
  readonly done: (numbers: readonly number[] | null | RequestFailure) => void;
}

/** The orders that wait while one step is under way. Pops have their own, since their step may wait long. */
interface OrderBatch {
  readonly awaitsOutcome: boolean;
  orders: WaitingOrder[];
  isOrdering: boolean;
}

type NextStage = Required<Pick<RunTransactionPartStepMessage, 'stage' | 'mark'>>;

type Answers = readonly (string | RequestFailure)[];

const isDone = (answer: string | RequestFailure): answer is string =>
  typeof answer === 'string' && answer[0] === TransactionStepStatus.Done;
const isFailure = (answer: unknown): answer is RequestFailure => answer instanceof RequestFailure;

/**
 * Drives the transactions of this node's clients: stores their parts, has them ordered, and runs them.
 *
 * Promise: a transaction runs exactly once on all its shards, or on none. "Not applied" is said only of one
 * that can never be ordered.
 */
export class CrossShardTransactionDriver {
  readonly counters = { committed: 0, waitUsec: 0, givenUp: 0, yielded: 0 };
  /** The number of transactions that have begun and not ended. The shards must not change meanwhile. */
  underWay = 0;
  private idPrefix: string | undefined;
  private sent = 0;
  private era = 0;
  private window = 0;
  private time = 0;
  private readonly batch: OrderBatch = { awaitsOutcome: false, orders: [], isOrdering: false };
  private readonly popBatch: OrderBatch = { awaitsOutcome: true, orders: [], isOrdering: false };

  constructor(
    private readonly context: Pick<NodeContext, 'topology' | 'clock' | 'random'>,
    private readonly send: SendTransactionStep,
  ) {}

  /** Returns an error if one of these shards, or the first one, is known to lack a majority. */
  obstacle(shards: readonly number[]): RequestFailure | null {
    const topology = this.context.topology();
    for (const shard of [UNSHARDED_CLUSTER_SHARD, ...shards]) {
      const [live, needed] = [topology.liveReplicas(shard), topology.majorityOf(shard)];
      if (live < needed)
        return RequestFailure.of(tooFewReachableError(live, needed), FailureEffect.NotApplied);
    }
    return null;
  }

  start(transaction: CrossShardTransaction, ended: CrossShardTxnOutcomeCallback): void {
    const done: CrossShardTxnOutcomeCallback = (outcome) => {
      this.underWay--;
      this.release(attempt);
      ended(outcome);
    };
    this.underWay++;
    const bytes = transaction.parts.reduce((sum, { body }) => sum + body.length, 0);
    const patienceMs = (transaction.patienceMs ?? PATIENCE_MS) + Math.floor(bytes / PATIENCE_BYTES_PER_MS);
    const begunMs = this.context.clock.elapsed();
    const time = Math.floor(this.context.clock.now()).toString(36).padStart(TICKET_TIME_DIGITS, '0');
    const attempt: Attempt = {
      transaction,
      done,
      begunMs,
      ticket: time + this.newId(),
      reserves: false,
      id: '',
      era: 0,
      window: 0,
      time: 0,
      patienceMs,
      backoffMs: 1,
    };
    this.store(attempt);
  }

  private newId(): string {
    this.idPrefix ??= randomId(this.context.random).slice(0, ID_PREFIX_LENGTH);
    return this.idPrefix + (this.sent++).toString(36);
  }

  private release(attempt: Attempt): void {
    const { transaction, ticket, reserves } = attempt;
    attempt.reserves = false;
    if (!reserves) return;
    for (const { shard } of transaction.parts) this.send(shard, { kind: 'release', ticket }, () => {});
  }

  private store(attempt: Attempt): void {
    const { parts, isConditional: yields = false, flushes = 0, pop } = attempt.transaction;
    if (pop?.isWanted() === false) return attempt.done(UNWANTED);
    const obstacle = this.isLate(attempt) ? STARVED : this.obstacle(parts.map(({ shard }) => shard));
    if (obstacle !== null) return attempt.done(obstacle);
    attempt.id = this.newId();
    attempt.era = this.era;
    const { id, era, patienceMs, ticket } = attempt;
    const { members, self } = this.context.topology();
    const sender = members[self].name;
    const head = {
      id,
      sender,
      era,
      patienceMs,
      flushes,
      yields,
      ticket,
      reserves: attempt.reserves || undefined,
    };
    const store = (
      { shard, claims, body }: OutgoingTransactionPart,
      _: number,
      done: TransactionStepCallback,
    ): void => this.send(shard, { kind: 'store', ...head, claims, body }, done);
    runAllAndCollectResults(parts, store, (answers) => {
      if (answers.every(isDone)) this.approve(attempt, answers);
      else
        this.drop(
          attempt,
          (i) => isDone(answers[i]),
          () => this.unstored(attempt, answers),
        );
    });
  }

  /** A stored part answers with its shard's last number run, a comma and its time. Its trial may follow. */
  private approve(attempt: Attempt, stored: readonly string[]): void {
    const { approve } = attempt.transaction;
    this.release(attempt);
    if (approve === undefined) return this.order(attempt, stored);
    const trials = stored.map((answer) => answer.replace(/^\S* ?/, ''));
    const decline = (): void => attempt.done(TransactionConditionNotMet.BY_SENDER);
    approve(trials, (mayOrder) =>
      mayOrder ? this.order(attempt, stored) : this.drop(attempt, () => true, decline),
    );
  }

  private unstored(attempt: Attempt, answers: Answers): void {
    const part = answers.findIndex(
      (answer) => typeof answer === 'string' && answer[0] === TransactionStepStatus.Declined,
    );
    if (part !== -1)
      return attempt.done(new TransactionConditionNotMet(part, (answers[part] as string).slice(1)));
    const failure = answers.find(isFailure);
    // Even if it is unknown whether a part was stored, the transaction was not applied: it is never ordered,
    // and the shard later drops the part.
    if (failure !== undefined)
      return attempt.done(
        failure.isInDoubt ? RequestFailure.of(failure.reason, FailureEffect.NotApplied) : failure,
      );
    this.counters.yielded++;
    if (attempt.transaction.givesWay) return attempt.done(TransactionConditionNotMet.BY_SENDER);
    const triedMs = this.context.clock.elapsed() - attempt.begunMs;
    attempt.reserves = attempt.transaction.isConditional === true && triedMs >= RESERVE_AFTER_MS;
    attempt.backoffMs = Math.min(
      2 * attempt.backoffMs,
      attempt.reserves ? RESERVED_BACKOFF_MS : BACKOFF_MS_MAX,
    );
    this.context.clock.setTimer(this.context.random.next() * attempt.backoffMs, () => this.store(attempt));
  }

  /** A part that cannot be dropped is left to its shard. */
  private drop({ transaction, id }: Attempt, isStored: (part: number) => boolean, then: () => void): void {
    const drop = ({ shard, body }: OutgoingTransactionPart, _: number, done: TransactionStepCallback): void =>
      this.send(shard, { kind: 'drop', id, hasOwnKey: transactionPayloadNeedsOwnKey(body) }, done);
    const stored = transaction.parts.filter((_, i) => isStored(i));
    runAllAndCollectResults(stored, drop, then);
  }

  private order(attempt: Attempt, stored: readonly string[]): void {
    const { transaction, id, era } = attempt;
    const shards = transaction.parts.map(({ shard }, i) => {
      const [ran, storedAt] = stored[i].slice(1).split(/[, ]/, 2).map(Number);
      return [shard, ran, storedAt] as const;
    });
    const dropAll = (then: () => void): void => this.drop(attempt, () => true, then);
    if (transaction.pop?.isWanted() === false) return dropAll(() => attempt.done(UNWANTED));
    const done: WaitingOrder['done'] = (numbers) => {
      attempt.window = this.window;
      attempt.time = this.time;
      if (numbers === null) dropAll(() => this.again(attempt));
      else if (!isFailure(numbers)) this.awaitTurn(attempt, numbers);
      else if (numbers.isNotApplied) dropAll(() => attempt.done(numbers));
      else attempt.done(inDoubt(numbers));
    };
    const batch = transaction.pop === undefined ? this.batch : this.popBatch;
    if (batch.orders.push({ request: [id, era, shards], done }) === 1 && !batch.isOrdering)
      this.context.clock.defer(() => this.sendOrders(batch));
  }

  private again(attempt: Attempt): void {
    this.counters.givenUp++;
    attempt.patienceMs *= 2;
    this.store(attempt);
  }

  /** One step orders all waiting transactions. The next ones gather meanwhile. */
  private sendOrders(batch: OrderBatch): void {
    const { orders, awaitsOutcome } = batch;
    if (batch.isOrdering || orders.length === 0) return;
    batch.orders = [];
    batch.isOrdering = true;
    const requests = orders.map(({ request }) => request);
    this.send(UNSHARDED_CLUSTER_SHARD, { kind: 'order', requests, awaitsOutcome }, (answer) => {
      const ordered = isFailure(answer) ? answer : (JSON.parse(answer.slice(1)) as TransactionOrderReply);
      if (!isFailure(ordered))
        [this.era, this.window, this.time] = [ordered.era, ordered.window, ordered.time];
      for (const [i, { done }] of orders.entries()) done(isFailure(ordered) ? ordered : ordered.numbers[i]);
      batch.isOrdering = false;
      this.sendOrders(batch);
    });
  }

  private awaitTurn(attempt: Attempt, numbers: readonly number[]): void {
    const { parts, atTurn } = attempt.transaction;
    if (atTurn === undefined) return this.run(attempt, numbers);
    const turn = ({ shard }: OutgoingTransactionPart, i: number, done: TransactionStepCallback): void =>
      this.insist(attempt, shard, { kind: 'turn', number: numbers[i] }, done);
    runAllAndCollectResults(parts, turn, (answers) => {
      const failure = answers.find(isFailure);
      if (failure === undefined) atTurn(() => this.run(attempt, numbers));
      else this.run({ ...attempt, done: () => attempt.done(failure) }, numbers);
    });
  }

  /** `outcomes` are those of the earlier stages. */
  private run(attempt: Attempt, numbers: readonly number[], next?: NextStage, outcomes: string[] = []): void {
    const { transaction, id, window, time } = attempt;
    const stage = next?.stage ?? 0;
    const partners = transaction.parts.map(({ shard }, i) => [shard, numbers[i]] as const);
    const more = { partners, window, time, ...next, ...(transaction.pop && { awaitsOutcome: true }) };
    const run = ({ shard, body }: OutgoingTransactionPart, i: number, done: TransactionStepCallback): void =>
      this.insist(attempt, shard, { kind: 'run', id, number: numbers[i], body, ...more }, (answer) => {
        if (answer !== TransactionStepStatus.Gone || transaction.atTurn !== undefined) done(answer);
        else this.insist(attempt, shard, { kind: 'fetch', id, stage }, done);
      });
    runAllAndCollectResults(transaction.parts, run, (answers) => {
      const failure = answers.find(isFailure);
      if (failure !== undefined) return attempt.done(inDoubt(failure));
      if (!answers.every(isDone)) return transaction.atTurn ? this.again(attempt) : attempt.done(ANSWER_LOST);
      if (stage < (transaction.flushes ?? 0)) {
        outcomes.push(...answers.map(outcomeOfPreFlushAnswer));
        return this.run(
          attempt,
          numbers,
          { stage: stage + 1, mark: flushTimeFromPreFlushAnswers(answers) },
          outcomes,
        );
      }
      this.counters.committed++;
      this.counters.waitUsec += Math.round(1000 * (this.context.clock.elapsed() - attempt.begunMs));
      attempt.done(outcomes.concat(answers.map((answer) => answer.slice(1))));
    });
  }

  /**
   * An ordered part will run whatever happens, so its step is repeated while its shard has a majority. If it
   * is gone by then, the `earlier` step may have run it, and has taken the answer along.
   */
  private insist(
    attempt: Attempt,
    shard: number,
    step: TransactionStep,
    done: TransactionStepCallback,
    earlier?: RequestFailure,
  ): void {
    this.send(shard, step, (answer) => {
      if (answer === TransactionStepStatus.Gone && earlier?.isInDoubt) return done(earlier);
      if (!isFailure(answer) || this.isLate(attempt)) return done(answer);
      if (attempt.transaction.pop === undefined && this.obstacle([shard]) !== null) return done(answer);
      const doubt = earlier?.isInDoubt ? earlier : answer;
      this.context.clock.setTimer(RUN_AGAIN_MS, () => this.insist(attempt, shard, step, done, doubt));
    });
  }

  private isLate({ begunMs }: Attempt): boolean {
    return this.context.clock.elapsed() - begunMs >= MAX_DEADLINE_EXTENSION_MS;
  }
}

function inDoubt(failure: RequestFailure): RequestFailure {
  return failure.isInDoubt ? failure : RequestFailure.of(failure.reason, FailureEffect.InDoubt);
}

/** Starts a step for each item, and calls `done` with all their answers. */
export function runAllAndCollectResults<Item, Result>(
  items: readonly Item[],
  start: (item: Item, index: number, done: (result: Result) => void) => void,
  done: (results: readonly Result[]) => void,
): void {
  const results: Result[] = [];
  let left = items.length + 1;
  const count = (): void => {
    if (--left === 0) done(results);
  };
  for (const [i, item] of items.entries())
    start(item, i, (result) => {
      results[i] = result;
      count();
    });
  count();
}
