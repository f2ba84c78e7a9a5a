import type { LiveCounts } from '../../storage/indexes/index.js';
import {
  type DataKey,
  expiryRange,
  parseExpiryKey,
  type RecordEntry,
  type RecordStore,
  visitRecords,
} from '../../storage/records/index.js';
import { type KeyRecord, presence, SLOTS, standing, TOMBSTONE } from '../../storage/values/index.js';

/**
 * The most rows of the expiry index that one count reads. If more are due, the further keys count as live
 * until they are swept, as in a Redis whose expiry cycle is behind.
 */
const MAX_ROWS = 10_000;

/** Counts the keys that have expired, but that `LiveCounts` includes until the sweeper has removed them. */
export class ExpiredKeys {
  constructor(
    private readonly store: RecordStore,
    private readonly counts: LiveCounts,
    private readonly unsweptFrom: () => number,
  ) {}

  /** Counts such keys in these slots as of this call, whatever is written or swept before it ends. */
  count(db: number, slots: readonly number[], now: number, done: (keys: number) => void): void {
    const { store, counts } = this;
    const from = this.unsweptFrom();
    if (from > now || counts.withExpiry(db) === 0) return done(0);
    const wanted = slots.length === SLOTS ? null : new Set(slots);
    const isWanted = (row: DataKey): boolean => row.db === db && (wanted?.has(row.slot) ?? true);
    const judged = new Set<string>();
    let expired = 0;
    const judge = (row: DataKey, record: KeyRecord | null): void => {
      if (!isWanted(row) || judged.has(row.key)) return;
      judged.add(row.key);
      const isCounted = (standing(record, store.writers)?.type ?? TOMBSTONE) !== TOMBSTONE;
      if (isCounted && presence(record, now, store.writers) === undefined) expired++;
    };
    const visit = (entry: RecordEntry): boolean => {
      judge(entry, entry.record ?? null);
      return true;
    };
    const end = (): void => {
      counts.watchers.delete(judge);
      done(expired);
    };
    counts.watchers.add(judge);
    this.readDue(from, now, (due) => visitRecords(store, due.filter(isWanted), visit, end));
  }

  /** Lists the keys with an expiry in this span of time. A read error cuts the list short. */
  private readDue(from: number, until: number, done: (due: readonly DataKey[]) => void): void {
    const iterator = this.store.iterate({ ...expiryRange(until, from), keysOnly: true });
    const due: DataKey[] = [];
    const readMore = (): void =>
      iterator.next(MAX_ROWS - due.length, (error, rows, finished) => {
        for (const { key } of rows) due.push(parseExpiryKey(key).data);
        if (error === null && !finished && due.length < MAX_ROWS) readMore();
        else iterator.close(() => done(due));
      });
    readMore();
  }
}
