import { Effect, Failure } from '../rpc/index.js';
import type { Operation } from './operation.js';

const NOT_IN_THE_LOG = Failure.of(
  "NOQUORUM this node's disk did not confirm the value in time",
  Effect.NothingRead,
);

/**
 * Reads that saw what is on its way to the log. They are answered when it is there: the reader would have seen a value that a crash can take
 * back.
 */
export class CommitWaiters {
  /** `from` and `seq`: the first and the last group commit that carry what was seen. */
  private waiting: { readonly from: number; readonly seq: number; readonly operation: Operation }[] = [];

  get size(): number {
    return this.waiting.length;
  }

  add(from: number, seq: number, operation: Operation): void {
    this.waiting.push({ from, seq, operation });
  }

  /** A group commit is in the log, or has failed. */
  commitEnds(seq: number, error: Error | null): void {
    const { waiting } = this;
    this.waiting = [];
    for (const waiter of waiting) {
      if (error !== null && waiter.from <= seq)
        waiter.operation.end(Failure.of(`MISCONF Errors writing to disk: ${error.message}`));
      else if (waiter.seq <= seq) waiter.operation.end(null);
      else this.waiting.push(waiter);
    }
  }

  /** How many were late, and have been told so. */
  expire(cutoff: number): number {
    const isLate = ({ operation }: { readonly operation: Operation }): boolean =>
      operation.deadline <= cutoff;
    if (!this.waiting.some(isLate)) return 0;
    const late = this.waiting.filter(isLate);
    this.waiting = this.waiting.filter((waiter) => !isLate(waiter));
    for (const { operation } of late) operation.end(NOT_IN_THE_LOG);
    return late.length;
  }
}
