import { Overlay } from '../../../../cluster/replication/index.js';
import type { RecordEntry } from '../../../../storage/records/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import type { WorkingSet } from '../working-set.js';

/**
 * The overlay of a trial run, which shows whether RingKV would refuse a command of a transaction. It is never
 * committed. A trial is needed if the transaction's writes cannot all be held back until its end: it runs in
 * pieces, or has keyless commands, which act at once and see earlier writes.
 */
export class Trial extends Overlay<KeyRecord | null> {
  /** The memory used by all pieces of the trial together. */
  workingSet: WorkingSet | undefined;
  private readonly flushed = new Set<number>();

  override read(entry: RecordEntry): KeyRecord | null | undefined {
    const record = super.read(entry);
    return record === undefined && this.flushed.has(entry.db) ? null : record;
  }

  /** Simulates a flush: the rest of the trial sees these stored databases as emptied. */
  flush(dbs: readonly number[]): void {
    for (const db of dbs) this.flushed.add(db);
    this.forEach((_, entry) => {
      if (dbs.includes(entry.db)) this.write(entry, null);
    });
  }
}
