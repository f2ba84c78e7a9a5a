// Keeps the small reads of a pipeline out of its transaction, in which each shard costs two rounds.
//
// Promise: the whole batch takes effect at one moment, when the transaction is stored and not yet ordered.
// The leaders confirm the reads' records for that moment, and guards keep everyone from the writes' keys
// until these have run.

import type { RecordLoan, RecordsAtOneMoment } from '../../../../cluster/consensus/index.js';
import { ClusterLevel, slotOf } from '../../../../cluster/ring/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import type { ReadsBesideTransaction } from './across-run.js';
import { answerFromBorrowedRecords, mayUseBorrowedRecords, takeKeysToBorrow } from './borrowed-run.js';
import { queuedCommandMayWrite } from './split.js';

/** Borrowing must spare at least this share of a batch's shards, to be worth the risk of a second attempt. */
const SPARED_SHARE_MIN = 0.2;

/** The reads of a batch that run on borrowed records. */
export class BorrowedReads implements ReadsBesideTransaction {
  private moment: RecordsAtOneMoment | undefined;
  private answeredKeys = 0;

  private constructor(
    private readonly host: ExecHost,
    readonly calls: ReadonlySet<CommandCall>,
    private readonly loan: RecordLoan,
    /** The places of their keys in the loan. */
    private readonly indexes: readonly number[],
  ) {}

  /** `done` gets undefined if all the calls should be in the transaction. */
  static of(host: ExecHost, batch: readonly CommandCall[], done: (reads?: BorrowedReads) => void): void {
    const wanted = readsOfUnwrittenSlots(host, batch);
    const keys = takeKeysToBorrow(host, wanted);
    const finish = (loan: RecordLoan | undefined): void => {
      const reads = loan && BorrowedReads.ofLoan(host, wanted, loan);
      for (const call of wanted) if (reads?.calls.has(call) !== true) call.keys.clear();
      if (reads?.calls.size !== 0) return done(reads);
      reads.end();
      done();
    };
    if (keys === undefined || keys.length === 0) finish(undefined);
    else host.reads.borrowed.borrow(keys, finish);
  }

  private static ofLoan(host: ExecHost, wanted: readonly CommandCall[], loan: RecordLoan): BorrowedReads {
    const calls = new Set<CommandCall>();
    const indexes: number[] = [];
    let next = 0;
    for (const call of wanted) {
      const own = Array.from({ length: call.keys.count }, () => next++);
      if (!own.every(loan.has)) continue;
      calls.add(call);
      indexes.push(...own);
    }
    return new BorrowedReads(host, calls, loan, indexes);
  }

  confirm(verdict: (areLatest: boolean) => void): void {
    this.loan.confirm(this.indexes, (moment) => {
      this.moment = moment;
      verdict(moment !== undefined);
    });
  }

  /** Call it for the reads in their order, once the transaction has run. */
  answer(call: CommandCall): void {
    this.answeredKeys = answerFromBorrowedRecords(this.host, call, this.moment!, this.answeredKeys);
  }

  /** Lets the reads take another way. */
  giveUp(): void {
    for (const call of this.calls) call.keys.clear();
    this.end();
  }

  end(): void {
    this.loan.end();
  }
}

/** Returns none if the batch only reads, or has a part on nearly all its shards anyway. */
function readsOfUnwrittenSlots(host: ExecHost, batch: readonly CommandCall[]): CommandCall[] {
  const { topology } = host.node;
  const writes = batch.filter(({ command }) => queuedCommandMayWrite(command));
  if (writes.length === 0 || writes.length === batch.length) return [];
  if (topology.clusterLevel < ClusterLevel.WalkGuards) return [];
  const written = new Set(writes.flatMap(slotsOf));
  const shards = new Set<number>();
  const shardsWithPart = new Set<number>();
  const reads = batch.filter((call) => {
    const slots = slotsOf(call);
    const isBorrowed = mayUseBorrowedRecords(host, call) && !slots.some((slot) => written.has(slot));
    for (const slot of slots) {
      shards.add(topology.shardOf(slot));
      if (!isBorrowed) shardsWithPart.add(topology.shardOf(slot));
    }
    return isBorrowed;
  });
  return shardsWithPart.size <= (1 - SPARED_SHARE_MIN) * shards.size ? reads : [];
}

function slotsOf({ command: { row, argv, db } }: CommandCall): number[] {
  return row.oneKey ? [slotOf(argv[1])] : row.keysOf(argv, db).map(({ key }) => slotOf(key));
}
