import type { Operation } from '../../../../cluster/replication/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import type { WorkingSet } from '../working-set.js';

/**
 * The records of a transaction that is tried before it runs, to see whether RingKV would refuse one of its commands. Transactions that cannot be one
 * draft need that: those that run in pieces, and those with commands without keys, which act at once and see what came before them.
 */
export class Trial {
  /** Of all its pieces together. */
  workingSet: WorkingSet | undefined;
  /** By stored database and key. */
  private readonly records = new Map<number, Map<string, KeyRecord | null>>();
  private readonly flushed = new Set<number>();

  /** Gives the operation, as drafts, what the trial has made of its keys from the place `from` on. */
  show(operation: Operation, from = 0): void {
    for (let i = from; i < operation.count; i++) {
      const { db, key } = operation.places[i];
      const record = this.records.get(db)?.get(key);
      if (record !== undefined || this.flushed.has(db)) operation.draft(i, record ?? null);
    }
  }

  /** Takes the operation's drafts away from it. */
  take(operation: Operation): void {
    operation.takeDrafts().forEach((record, index) => {
      const { db, key } = operation.places[index];
      if (!this.records.has(db)) this.records.set(db, new Map());
      this.records.get(db)!.set(key, record);
    });
  }

  /** These stored databases are empty for the rest of the trial. */
  flush(operation: Operation, dbs: readonly number[]): void {
    this.take(operation);
    for (const db of dbs) {
      this.records.delete(db);
      this.flushed.add(db);
    }
    this.show(operation);
  }
}
