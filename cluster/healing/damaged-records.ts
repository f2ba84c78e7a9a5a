import type { Quarantine } from '../../storage/indexes/index.js';
import type { DataKey, RecordEntry } from '../../storage/records/index.js';
import { fnv1a, type KeyRecord } from '../../storage/values/index.js';
import type { Log } from '../environment.js';
import type { NodeContext } from '../node-part.js';

/** Known at once: beyond it a damaged record is found again when it is read again. */
const MAX_LISTED = 4096;
/** Looked at in one tick. */
const MAX_REPAIRS = 64;
/** After a repair that came to nothing, ms: longer each time. */
const RETRY_MS = 500;
const MAX_RETRY_MS = 5000;
/** A huge collection takes minutes to mend. After so long, ms, requests are answered as they are when a record cannot be mended. */
const PATIENCE_MS = 5000;
/** How often damage is spoken of in the log. */
const SAY_EVERY_MS = 10_000;
/** Of a key, in the log. */
const KEY_CHARS_SHOWN = 64;

interface Damaged {
  readonly row: DataKey;
  busy: boolean;
  /** Nobody had it when all were asked. */
  isLost: boolean;
  /** By `Clock.elapsed`. */
  retryAtMs: number;
  pauseMs: number;
}

/** What becomes of the names under which this node makes versions. */
export interface OwnVersions {
  /** What it had made under the name of a fallback is gone. */
  forgot(): void;
  /** The disk has lost versions it may have made under any name. Told once. */
  lostSome(): void;
}

/** The copies of all other replicas are damaged as well. */
export const LOST = Symbol('lost');

/** Finds out what all other replicas of a key together know of it; undefined: not all of them have told. See `consensus/recovery/damaged-key-recovery.ts`. */
export type AskOthers = (
  entry: RecordEntry,
  done: (found: KeyRecord | null | typeof LOST | undefined) => void,
) => void;

/**
 * Records whose bytes on this node's disk are damaged. A copy of the bytes goes into quarantine, the record is fetched from the
 * other replicas: when it is met, and before anything is written over it or it is to be vouched for (`RecordStore.loadWhole`).
 *
 * Promise: a damaged copy is replaced only by what all other replicas together know. Less could lack a write that
 * was acknowledged because this replica had it, and this replica would vouch for it again. Until then it is no answer, no vote and no
 * confirmation. Nor does a later version claim to have seen what this node had made and lost.
 *
 * Where no replica has a sound copy, there is no more to be known: the key is *lost*, and may be overwritten or deleted, as on a node alone.
 */
export class DamagedRecords {
  readonly counters = { found: 0, repaired: 0 };
  private readonly listed = new Map<string, Damaged>();
  /** Who waits for what comes of the repairs under way. */
  private readonly mending = new Map<
    RecordEntry,
    { readonly sinceMs: number; readonly waiting: (() => void)[] }
  >();
  private readonly damage: Complaint;
  private readonly loss: Complaint;

  constructor(
    private readonly context: NodeContext,
    private readonly quarantine: Quarantine,
    private readonly askOthers: AskOthers,
    private readonly own: OwnVersions,
  ) {
    const { store, log } = context;
    this.damage = new Complaint(
      log,
      'damaged records on this disk: what the other home replicas have takes their place',
    );
    this.loss = new Complaint(
      log,
      'damaged records that no home replica has any more: they can only be overwritten or deleted',
    );
    store.attach({
      corrupt: (row, bytes) => this.found(row, bytes),
      healed: ({ db, key }) => this.over(`${db} ${key}`),
    });
  }

  /** Records known to be damaged and not replaced yet. */
  get open(): number {
    return this.listed.size;
  }

  /** From now on there are others to ask. */
  formed(): void {
    this.context.store.attach({ mend: (entry, done) => this.mend(entry, done) });
  }

  tick(_nowMs: number, elapsedMs: number): void {
    this.damage.say(elapsedMs);
    this.loss.say(elapsedMs);
    for (const { sinceMs, waiting } of this.mending.values())
      if (elapsedMs - sinceMs > PATIENCE_MS) for (const done of waiting.splice(0)) done();
    let looked = Math.min(this.listed.size, MAX_REPAIRS);
    for (const [name, damaged] of this.listed) {
      if (looked-- === 0) return;
      // To the end: those that have to wait hold up nobody.
      this.listed.delete(name);
      this.listed.set(name, damaged);
      if (!damaged.busy && elapsedMs >= damaged.retryAtMs) this.repair(name, damaged);
    }
  }

  private found({ slot, db, hash, key }: DataKey, bytes: Buffer | null): void {
    const name = `${db} ${key}`;
    if (this.listed.has(name)) return;
    const row = { slot, db, hash, key };
    const isNew = bytes === null || this.quarantine.keep(row, bytes, this.context.clock.now());
    // The key is damaged itself: whose row this was, nobody knows.
    const nameless = fnv1a(key) !== hash;
    if (nameless && !isNew) return;
    this.own.lostSome();
    this.counters.found++;
    this.damage.note(row);
    if (nameless || this.listed.size >= MAX_LISTED) return;
    this.listed.set(name, { row, busy: false, isLost: false, retryAtMs: 0, pauseMs: RETRY_MS });
  }

  private over(name: string): void {
    const damaged = this.listed.get(name);
    if (damaged === undefined) return;
    this.counters.repaired++;
    this.listed.delete(name);
    // Whoever summed the records meanwhile has left it out, and writing again what the cache held adds nothing.
    this.context.store.doubt(damaged.row);
  }

  private repair(name: string, damaged: Damaged): void {
    const { db, slot, key } = damaged.row;
    const entry = this.context.store.pin(db, slot, key);
    const ended = (): void => {
      damaged.busy = false;
      if (this.listed.get(name) === damaged) {
        if (entry.record !== undefined) {
          // An iterator met it, and the cache is sound; or it was only misread.
          this.context.store.put(entry, entry.record);
          this.over(name);
        } else {
          damaged.isLost ||= entry.lost;
          damaged.retryAtMs = this.context.clock.elapsed() + damaged.pauseMs;
          damaged.pauseMs = Math.min(2 * damaged.pauseMs, MAX_RETRY_MS);
        }
      }
      this.context.store.unpin(entry);
    };
    // To read what is lost again and again would have its place summed as often.
    if (entry.record !== undefined || (damaged.isLost && this.isOnlyReplica(slot))) return ended();
    // As soon as they are all there it goes on.
    if (!this.canAsk(slot)) return this.context.store.unpin(entry);
    damaged.busy = true;
    this.context.store.loadWhole(entry, { loaded: ended });
  }

  /** Nobody else would have to be asked, or all who would are up. */
  private canAsk(slot: number): boolean {
    const topology = this.context.topology();
    return topology.isReplica[slot] === 0 || topology.liveReplicas(slot) === topology.sizeOf(slot);
  }

  private isOnlyReplica(slot: number): boolean {
    const topology = this.context.topology();
    return topology.isReplica[slot] === 1 && topology.sizeOf(slot) === 1;
  }

  private mend(entry: RecordEntry, done: () => void): void {
    const waiting = this.mending.get(entry)?.waiting;
    if (waiting !== undefined) return void waiting.push(done);
    if (!this.canAsk(entry.slot)) return done();
    this.mending.set(entry, { sinceMs: this.context.clock.elapsed(), waiting: [done] });
    entry.pins++;
    // It may only have been misread, and be all there is of an acknowledged write.
    this.context.store.load(entry, { loaded: () => this.replace(entry) });
  }

  private replace(entry: RecordEntry): void {
    const topology = this.context.topology();
    if (entry.record !== undefined || entry.loadError !== null) return this.mended(entry);
    if (topology.isReplica[entry.slot] === 0) {
      // What was kept for others is lost; there is nobody to ask.
      this.own.forgot();
      this.context.store.adoptAbsence(entry);
      return this.mended(entry);
    }
    if (topology.sizeOf(entry.slot) === 1) return this.learnt(entry, LOST);
    this.askOthers(entry, (found) => this.learnt(entry, found));
  }

  private learnt(entry: RecordEntry, found: KeyRecord | null | typeof LOST | undefined): void {
    // Something may have come meanwhile that takes its place whatever it was.
    if (entry.record !== undefined || found === undefined) return this.mended(entry);
    // What comes of a round that is under way is all that will be known: without a record here it would wait for ever.
    if (found === LOST && !entry.unsettled) {
      if (!entry.lost) this.loss.note(entry);
      entry.lost = true;
    } else {
      const record = found === LOST || found === null ? null : this.context.store.admit(entry.db, found);
      if (record === null) this.context.store.adoptAbsence(entry);
      else this.context.store.put(entry, record);
    }
    this.mended(entry);
  }

  private mended(entry: RecordEntry): void {
    const { waiting } = this.mending.get(entry)!;
    this.mending.delete(entry);
    for (const done of waiting) done();
    this.context.store.unpin(entry);
  }
}

/** Something that is wrong with many records, said now and then. */
class Complaint {
  private count = 0;
  private one: DataKey | undefined;
  private sayAtMs = 0;

  constructor(
    private readonly log: Log,
    private readonly text: string,
  ) {}

  note(row: DataKey): void {
    this.count++;
    this.one ??= row;
  }

  say(elapsedMs: number): void {
    if (this.one === undefined || elapsedMs < this.sayAtMs) return;
    const { slot, db, key } = this.one;
    this.log.error({ records: this.count, one: { slot, db, key: key.slice(0, KEY_CHARS_SHOWN) } }, this.text);
    this.sayAtMs = elapsedMs + SAY_EVERY_MS;
    this.count = 0;
    this.one = undefined;
  }
}
