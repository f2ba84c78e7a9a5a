import { Effect, Failure } from '../rpc/index.js';
import type { Operation } from './operation.js';

const NOT_IN_THE_LOG = Failure.of(
  'NOQUORUM the command timed out while a slow disk was still saving an earlier write of the key: try again, and check the disks if this repeats',
  Effect.NothingRead,
);

/**
 * Holds back the replies of reads that saw a write which is not in the local log yet. Otherwise a client
 * could see a value that a crash then undoes. A write that changed nothing waits here like a read.
 */
export class CommitWaiters {
  /** `from` and `seq` are the numbers of the first and the last group commit that the read waits for. */
  private waiting: { readonly from: number; readonly seq: number; readonly operation: Operation }[] = [];

  get size(): number {
    return this.waiting.length;
  }

  add(from: number, seq: number, operation: Operation): void {
    this.waiting.push({ from, seq, operation });
  }

  /** Called when group commit `seq` has been logged or has failed. Ends the reads that waited for it. */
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

  /** Fails the reads whose deadline is at or before `cutoff`, and returns their number. */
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
