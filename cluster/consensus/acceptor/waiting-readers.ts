import type { Certainty, RecordEntry, RecordStore, WhenCertain } from '../../../storage/records/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import { merge } from '../../versions/index.js';
import { keyOf, type Pending } from './pending.js';

interface Reader {
  readonly entry: RecordEntry;
  readonly certainty: Certainty;
  readonly sinceMs: number;
  readonly run: WhenCertain;
}

/**
 * The readers that wait for the outcome of pending proposals.
 *
 * A full disk settles nothing, so a quorum read passes two kinds of proposal. It takes the records of a chosen one from
 * memory. It ignores one that this node could not vote for: if that is chosen, every quorum has a replica that voted.
 */
export class WaitingReaders {
  private readers: Reader[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly elapsedMs: () => number,
    /** The proposals of an entry; undefined: they are still being read from the disk. */
    private readonly proposalsOf: (entry: RecordEntry) => readonly Pending[] | undefined,
    /** No proposal of this slot can be settled at present, and readers are content with less. */
    private readonly isHopeless: (slot: number) => boolean,
  ) {}

  get size(): number {
    return this.readers.length;
  }

  /** Calls `run` once enough is known about the entry's proposals, or nobody can settle them; perhaps at once. */
  add(entry: RecordEntry, run: WhenCertain, certainty: Certainty = 'stored'): void {
    if (!entry.unsettled) return run(true);
    const reader = { entry, certainty, sinceMs: this.elapsedMs(), run };
    if (!this.serveUnsettled(reader)) this.readers.push(reader);
  }

  /** Serves the readers that need not wait any longer, and fails those that have waited since `limitMs` or longer. */
  expire(limitMs: number): void {
    if (this.readers.length === 0) return;
    const waiting = this.readers;
    this.readers = [];
    for (const reader of waiting) {
      if (this.serveUnsettled(reader)) continue;
      if (reader.sinceMs <= limitMs) reader.run(false);
      else this.readers.push(reader);
    }
  }

  /** Ends the wait for entries that have no open proposal left. */
  release(isCertain: boolean): void {
    if (this.readers.length === 0) return;
    const due = this.readers.filter(({ entry }) => !entry.unsettled);
    this.readers = this.readers.filter(({ entry }) => entry.unsettled);
    for (const { run } of due) run(isCertain);
  }

  private serveUnsettled({ entry, certainty, run }: Reader): boolean {
    const unwritten = certainty === 'stored' ? undefined : this.unwritten(entry, certainty);
    if (unwritten === undefined && !this.isHopeless(entry.slot)) return false;
    run(true, unwritten);
    return true;
  }

  /** The chosen versions that the disk has refused; undefined: the reader has to wait for some proposal. */
  private unwritten(entry: RecordEntry, certainty: Certainty): KeyRecord | null | undefined {
    const proposals = this.proposalsOf(entry);
    if (proposals === undefined) return undefined;
    let all: KeyRecord | null = null;
    for (const held of proposals) {
      if (!held.open || (held.refused === 'vote' && certainty === 'acknowledged')) continue;
      if (held.refused !== 'data' || !held.chosen) return undefined;
      const record = this.store.admit(entry.db, keyOf(held, entry).record);
      if (record !== null) all = all === null ? record : merge(all, record, this.store.writers);
    }
    return all;
  }
}
