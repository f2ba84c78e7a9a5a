import { type KeyRecord, UnreadablePage } from '../values/index.js';
import { type BodyHost, type BodyOwner, bodiesOf } from './bodies.js';
import type { DataKey } from './key-layout.js';
import type { LoadWaiter, RecordCache, RecordEntry } from './record-cache.js';

/** Tests make them smaller. */
export const UNSAVED = {
  /** A body whose changed pages have fewer bytes is left alone: they go with its entry, and a load makes them anew from the journal. */
  negligibleBytes: 64 * 1024,
  /** The memory that the unsaved nodes of any body may take. */
  leastBytes: 64 * 1024,
  /** The first and the last commit of a checkpoint look at all its nodes, so this bounds a pause. */
  mostBytes: 64 << 20,
  /** A body that rests gets a checkpoint soon if a load would have to read so many bytes of pages, and otherwise later. */
  restingBytes: 384 * 1024,
};
const RESTING_TICKS = 20;
const LONG_RESTING_TICKS = 200;
/** Checkpoints that one tick begins, by the bytes of their pages. */
const BYTES_PER_TICK = 2 << 20;
/** Unsaved nodes of all bodies together may take this share of the cache. The longer they stay, the more changes each written page holds. */
const SHARE_OF_CACHE = 0.6;
/** One of several bodies may take so many times its part of that. Their checkpoints come at different times, so few are full at once. */
const OVERBOOKING = 1.8;

/** The record store, as the upkeep knows it. */
interface UpkeepHost {
  readonly committedSeq: number;
  readonly writeError: Error | null;
  load(entry: RecordEntry, waiter: LoadWaiter): void;
  admit(db: number, record: KeyRecord): KeyRecord | null;
  doubt(key: DataKey): void;
}

/** Decides when bodies get their checkpoints, and has a record with a damaged page loaded again, which reports it. */
export class BodyUpkeep implements BodyHost {
  /** The entries whose bodies have more than `UNSAVED.negligibleBytes` to write. */
  private readonly unsaved: Set<RecordEntry>;
  /** Their next write begins a checkpoint. */
  private readonly due = new WeakSet<BodyOwner>();
  /** With the number of the damaged body. */
  private readonly suspects = new Map<RecordEntry, number>();

  constructor(
    private readonly cache: RecordCache,
    private readonly store: UpkeepHost,
    private readonly cacheBytes: () => number,
    /** Adds the entry's record to the next group commit. */
    private readonly commit: (entry: RecordEntry) => void,
  ) {
    this.unsaved = cache.unsaved;
  }

  ownerOf({ db, key }: DataKey): BodyOwner | undefined {
    return this.cache.get(db, key);
  }

  mostUnsaved(owner: BodyOwner): number {
    if (this.due.delete(owner)) return 0;
    const share = this.allowed * Math.min(1, OVERBOOKING / Math.max(1, this.unsaved.size));
    return Math.max(UNSAVED.leastBytes, Math.min(UNSAVED.mostBytes, share));
  }

  damaged(owner: BodyOwner): void {
    this.suspects.set(owner as RecordEntry, owner.body!.id);
  }

  /** What a flush has left of a loaded entry's record. undefined: a page could not be read, and the entry is loaded again. */
  admitted(entry: RecordEntry): KeyRecord | null | undefined {
    try {
      return this.store.admit(entry.db, entry.record!);
    } catch (error) {
      // What is not in the log cannot be loaded. The process ends then, and the next load reports the page.
      if (!(error instanceof UnreadablePage) || entry.dirtySeq > this.store.committedSeq) throw error;
      this.store.doubt(entry);
      this.reload(entry);
      return undefined;
    }
  }

  /** The entry's body was read or written. */
  changed(entry: RecordEntry): void {
    this.cache.resize(entry);
    if (changedBytesOf(entry) > UNSAVED.negligibleBytes || isCheckpointing(entry)) this.unsaved.add(entry);
    else this.unsaved.delete(entry);
    // A body of a format before pages had to be read whole.
    if (entry.record != null && entry.body?.record != null && entry.body.paged === undefined)
      this.rewrite(entry);
  }

  tick(): void {
    for (const [entry, body] of this.suspects) {
      if (entry.dirtySeq > this.store.committedSeq) continue;
      this.suspects.delete(entry);
      if (entry.body?.id !== body || entry.record === undefined) continue;
      this.reload(entry);
    }
    this.cache.unsavedBytes = 0;
    if (this.unsaved.size > 0) this.restSome();
  }

  /** Before a clean stop. */
  restAll(): void {
    for (const entry of this.unsaved) {
      for (const { paged } of bodiesOf(entry.body)) if (paged !== undefined) paged.isClosing = true;
      this.rest(entry);
    }
  }

  /** Those that have rested, and the oldest while all together exceed their share. A checkpoint under way gets commits of its own. */
  private restSome(): void {
    for (const entry of this.unsaved) this.cache.unsavedBytes += unsavedBytesOf(entry);
    let excess = this.cache.unsavedBytes - this.allowed;
    let room = BYTES_PER_TICK;
    for (const entry of this.unsaved) {
      const paged = entry.body?.paged;
      if (paged?.fork?.state === 'open') continue;
      const bytes = changedBytesOf(entry);
      const patience = bytes >= UNSAVED.restingBytes ? RESTING_TICKS : LONG_RESTING_TICKS;
      const hasRested = paged === undefined || ++paged.idleTicks >= patience;
      if (room <= 0 || !(hasRested || excess > 0 || isCheckpointing(entry))) continue;
      this.rest(entry);
      excess -= unsavedBytesOf(entry);
      room -= bytes;
    }
  }

  /** Has its body write a checkpoint. */
  rest(entry: RecordEntry): void {
    if (entry.record == null || entry.body === null || this.store.writeError !== null) {
      this.unsaved.delete(entry);
      return;
    }
    this.due.add(entry);
    this.rewrite(entry);
  }

  private get allowed(): number {
    return this.cacheBytes() * SHARE_OF_CACHE;
  }

  private reload(entry: RecordEntry): void {
    this.cache.forget(entry);
    this.store.load(entry, { loaded: () => {} });
  }

  private rewrite(entry: RecordEntry): void {
    if (entry.dirtySeq <= this.store.committedSeq && this.store.writeError === null) this.commit(entry);
  }
}

function unsavedBytesOf({ body }: RecordEntry): number {
  return bodiesOf(body).reduce((sum, { paged }) => sum + (paged?.unsavedBytes ?? 0), 0);
}

function changedBytesOf({ body }: RecordEntry): number {
  return bodiesOf(body).reduce((sum, { paged }) => sum + (paged?.changedBytes ?? 0), 0);
}

function isCheckpointing({ body }: RecordEntry): boolean {
  return bodiesOf(body).some(({ paged }) => paged?.isCheckpointing === true);
}
