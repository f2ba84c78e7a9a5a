import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import { merge, type OwnWriters, stateOf } from '../versions/index.js';
import { applyRecord } from './apply.js';
import type { Operation } from './operation.js';

/** So much is kept at most, bytes as the record cache counts them. */
const MAX_KEPT_BYTES = 4 * 1024 * 1024;

/** By entry: what ends the hold on the pages of its unwritten record. */
const releases = new WeakMap<RecordEntry, () => void>();

/**
 * What this node has made and could not write, while other replicas may have taken it. A version claims to have seen all
 * earlier ones of its writer: so the next of the same key must know these, or an acknowledged one would be covered unseen.
 *
 * A disk that stays full would make this grow: then the node goes by another name, under which it claims nothing of what it forgets.
 */
export class Unwritten {
  /** With their bytes. Some may have been recalled since. */
  private readonly kept = new Map<RecordEntry, number>();
  private bytes = 0;

  constructor(
    private readonly store: RecordStore,
    private readonly own: OwnWriters,
    /** There is no other node. */
    private readonly isAlone: () => boolean,
    /** Versions made from now on are to claim to have seen none of those made before. */
    private readonly lostSome: () => void,
  ) {
    store.attach({ unwritten: (entry) => this.keep(entry) });
  }

  private keep(entry: RecordEntry): void {
    const { store } = this;
    const record = entry.record ?? null;
    if (record === null || !this.own.madeAnyOf(record) || this.isAlone()) return;
    const { unwritten } = stateOf(entry);
    if (unwritten === null) entry.pins++;
    stateOf(entry).unwritten = unwritten === null ? record : merge(unwritten, record, store.writers);
    const release = store.bodies.hold(stateOf(entry).unwritten);
    releases.get(entry)?.();
    releases.set(entry, release);
    this.kept.set(entry, entry.bytes);
    this.bytes += entry.bytes;
    // Versions of others may be all that the disk has not taken.
    store.load(entry, { loaded: () => this.compare(entry) });
    if (this.bytes > MAX_KEPT_BYTES) this.makeRoom();
  }

  private compare(entry: RecordEntry): void {
    const { record, unwritten } = stateOf(entry);
    if (unwritten !== null && record != null && this.own.knowsAsMuch(record, unwritten)) this.release(entry);
  }

  private makeRoom(): void {
    this.bytes = 0;
    for (const [entry, bytes] of this.kept) {
      if (stateOf(entry).unwritten === null) this.kept.delete(entry);
      else this.bytes += bytes;
    }
    // So that it is not looked through again at once.
    if (this.bytes < MAX_KEPT_BYTES / 2) return;
    this.lostSome();
    for (const entry of this.kept.keys()) if (stateOf(entry).unwritten !== null) this.release(entry);
    this.kept.clear();
    this.bytes = 0;
  }

  private release(entry: RecordEntry): void {
    letGo(this.store, entry);
  }
}

/**
 * Only this process knows of it. A node with such entries does not stop cleanly: its next process would claim, under the same name, to
 * have seen what it has forgotten.
 */
export function isUnwritten(entry: RecordEntry): boolean {
  return stateOf(entry).unwritten !== null;
}

/** Before an operation makes new versions: they take the place of those that others alone may have, knowing them. */
export function recallUnwritten(store: RecordStore, operation: Operation): void {
  for (let i = 0; i < operation.count; i++) recall(store, operation.places[i].entry!);
}

/** Puts into the entry what could not be written, if there is anything: it is written with the next group commit. False: there is nothing. */
export function recall(store: RecordStore, entry: RecordEntry): boolean {
  const { unwritten } = stateOf(entry);
  if (unwritten === null) return false;
  applyRecord(store, entry, unwritten);
  letGo(store, entry);
  return true;
}

function letGo(store: RecordStore, entry: RecordEntry): void {
  releases.get(entry)?.();
  releases.delete(entry);
  stateOf(entry).unwritten = null;
  store.unpin(entry);
}
