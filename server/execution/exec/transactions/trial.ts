import type { Operation } from '../../../../cluster/replication/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import type { WorkingSet } from '../working-set.js';

/**
 * Holds the records of a trial run, which shows whether RingKV would refuse a command of a transaction. A
 * trial is needed if the transaction's writes cannot all be held back until its end: it runs in pieces, or
 * has keyless commands, which act at once and see earlier writes.
 */
export class Trial {
  /** The memory used by all pieces of the trial together. */
  workingSet: WorkingSet | undefined;
  /** The records that the trial has written, by stored database and key. */
  private readonly records = new Map<number, Map<string, KeyRecord | null>>();
  private readonly flushed = new Set<number>();

  /**
   * Copies the trial's records into the operation as drafts, for the operation's keys from index `from` on.
   */
  show(operation: Operation, from = 0): void {
    for (let i = from; i < operation.count; i++) {
      const { db, key } = operation.places[i];
      const record = this.records.get(db)?.get(key);
      if (record !== undefined || this.flushed.has(db)) operation.draft(i, record ?? null);
    }
  }

  /** Moves the operation's drafts into the trial, so that they are never applied. */
  take(operation: Operation): void {
    operation.takeDrafts().forEach((record, index) => {
      const { db, key } = operation.places[index];
      if (!this.records.has(db)) this.records.set(db, new Map());
      this.records.get(db)!.set(key, record);
    });
  }

  /** Simulates a flush: the rest of the trial sees these stored databases as emptied. */
  flush(operation: Operation, dbs: readonly number[]): void {
    this.take(operation);
    for (const db of dbs) {
      this.records.delete(db);
      this.flushed.add(db);
    }
    this.show(operation);
  }
}
