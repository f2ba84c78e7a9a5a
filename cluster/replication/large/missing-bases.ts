import { largeOf, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { CORRUPT, decodeRecord, fnv1a, type KeyRecord, SLOTS } from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import { type FrameReader, Message, type Transport } from '../../rpc/index.js';
import { digestA, digestB } from '../../versions/index.js';
import { type CollectionChange, decodeChange, withChange } from './collection-change.js';
import { AT_ONCE, Copies, type Copy, type Pace } from './copies.js';
import { hasCopies } from './huge.js';
import { elementsIn, finerOutline, outlineOf, type Part, readParts, writeOutline } from './outline.js';
import { ifReadable } from './readable.js';
import { ReceivedPieces } from './record-pieces.js';
import { sidesOf } from './sides.js';

/** Called once the peer's record is merged into ours, with the bytes exchanged. `isThere` is false if it never came. */
export type Resume = (isThere: boolean, bytes: number) => void;

/** Who waits for a fetch. */
export interface Waiter {
  readonly resume: Resume;
  /** That of a repair. A repair waits however long it takes; all others are sent away from a fetch that has outlasted their requests. */
  readonly pace?: Pace | undefined;
  /** It has a change, which builds on the peer's record also if that was chosen before. Others need a record from after they came. */
  readonly follows?: boolean;
}

interface Missing {
  readonly peer: number;
  /** Pinned. */
  readonly entry: RecordEntry;
  /** Both by `Clock.elapsed`. */
  readonly sinceMs: number;
  askedMs: number;
  waiting: Waiter[];
  /** They came after `copy` had begun, and get a fetch of their own. */
  later: Waiter[];
  /** The repairs among both that did not begin it. A copy may have lost a message long before they came, so its failure is not theirs. */
  readonly joined: Waiter[];
  /** From cluster level 6 on. It needs none of the fields about pieces and outlines. */
  copy: Copy | undefined;
  pace: Pace;
  /** The pieces received so far. */
  pieces: ReceivedPieces | undefined;
  /** This node's record, or the newest of its sides; null if there is nothing to build on. */
  base: KeyRecord | null;
  /** Ends the hold on the pages of `base`. */
  release: () => void;
  /** The outline of `base` that the peer was sent; empty if it was asked for everything. */
  outline: readonly Part[];
  /** How often the peer was asked. */
  asked: number;
  /** Bytes sent and received. */
  bytes: number;
}

/**
 * If this node's copy changes meanwhile, the answer may not fit. The node then asks again, and finally for
 * everything.
 */
const MOST_ASKED = 3;
/** More changes than this do not wait for a copy that has taken `CHANGES_WAIT_MS`. Hints bring them. */
const MANY_CHANGES = 64;
const CHANGES_WAIT_MS = 4000;

/**
 * Fetches large collections when a change arrives that builds on a record which this node lacks. The sender is asked
 * once for all changes that arrive before its answer. Messages between two nodes keep their order, so the answer
 * includes them all.
 *
 * From cluster level 6 on the record is copied (`copies.ts`). Below it the request carries an outline of this node's copy, and the peer sends the
 * parts that differ (as rsync does: Tridgell and Mackerras 1996), or all of it in pieces.
 */
export class MissingBases {
  private readonly missing = new Map<string, Missing>();
  readonly copies: Copies;
  private readonly store: RecordStore;
  private readonly transport: Transport;

  constructor(
    private readonly context: NodeContext,
    /** Puts what the peer has sent into the entry. */
    private readonly merge: (entry: RecordEntry, record: KeyRecord) => void,
  ) {
    this.store = context.store;
    this.transport = context.transport;
    this.copies = new Copies(context);
  }

  /** `resume` is called once the peer's record was merged into ours, which has been read. */
  ask(peer: number, entry: RecordEntry, resume: Resume, pace?: Pace): void {
    this.wait(peer, entry, { resume, pace });
  }

  wait(peer: number, { db, slot, key }: RecordEntry, waiter: Waiter): void {
    const name = nameOf(peer, db, key);
    const known = this.missing.get(name);
    if (known !== undefined) {
      // While a replica is away, quorums need this one, and so clients wait for its copy.
      const isNeeded = waiter.pace === undefined && this.context.topology().missesReplica(slot);
      if (isNeeded || waiter.pace === AT_ONCE) known.pace = AT_ONCE;
      if (waiter.pace !== undefined) known.joined.push(waiter);
      return void (known.copy?.isBegun && !waiter.follows ? known.later : known.waiting).push(waiter);
    }
    const entry = this.store.pin(db, slot, key);
    const now = this.context.clock.elapsed();
    const missing = {
      peer,
      entry,
      sinceMs: now,
      askedMs: now,
      waiting: [waiter],
      later: [],
      joined: [],
      copy: undefined,
      pace: waiter.pace ?? AT_ONCE,
      pieces: undefined,
      base: null,
      release: () => {},
      outline: [],
      asked: 0,
      bytes: 0,
    };
    this.missing.set(name, missing);
    if (hasCopies(this.context.topology())) this.copy(name, missing);
    else this.send(missing);
  }

  private copy(name: string, missing: Missing): void {
    const { peer, entry } = missing;
    const done = (record: KeyRecord | null | undefined, bytes: number): void => {
      if (this.missing.get(name) !== missing) return;
      missing.bytes += bytes;
      if (record === undefined) this.giveUp((one) => one === missing, missing.joined);
      else this.answered(name, record);
    };
    const loaded = (): void => {
      if (this.missing.get(name) === missing) this.copy(name, missing);
    };
    // Without its record all would be copied.
    const again = (): void =>
      entry.record === undefined && this.missing.get(name) === missing
        ? this.store.load(entry, { loaded })
        : loaded();
    const present = (): KeyRecord | null | undefined => entry.record;
    missing.copy = this.copies.start({
      peer,
      key: entry,
      base: present() ?? null,
      pace: (bytes, next) => missing.pace(bytes, next),
      done,
      again,
      present,
    });
  }

  private send(missing: Missing): void {
    const record = missing.entry.record ?? null;
    missing.base = sidesOf(record).at(0) ?? record;
    missing.release();
    missing.release = this.store.bodies.hold(missing.base);
    const own = largeOf(missing.base);
    const isShort = missing.asked++ < MOST_ASKED;
    const isKnown = own !== undefined && isShort;
    const outline = isKnown ? ifReadable(() => outlineOf(own.collection.elements, this.store.writers)) : [];
    this.sendOutline(missing, outline ?? []);
  }

  private sendOutline(missing: Missing, outline: readonly Part[], isFinest = false): void {
    const { peer, entry } = missing;
    const { db, slot, key } = entry;
    const { writers } = this.store;
    missing.outline = outline;
    const out = this.transport.writer(peer, true);
    if (out === undefined) return;
    const before = out.length;
    out.begin();
    out.u8(Message.WholeAsk);
    out.u8(db);
    out.u16(slot);
    out.latin1(key);
    if (missing.outline.length > 0) {
      out.u32(digestA(missing.base, writers));
      out.u32(digestB(missing.base, writers));
      writeOutline(out, missing.outline);
      if (isFinest) out.u8(1);
    }
    out.end();
    missing.bytes += out.length - before;
  }

  /** Returns false for a garbled message, and ignores an answer that nobody waits for. */
  onMessage(type: number, peer: number, body: FrameReader): boolean {
    if (type === Message.CopyTold) return this.copies.onTold(peer, body);
    if (type === Message.Whole) return this.onWhole(peer, body);
    if (type === Message.Piece) return this.onPiece(peer, body);
    if (type === Message.PartsDiffer) return this.onPartsDiffer(peer, body);
    return this.onParts(peer, body, type === Message.WholeParts);
  }

  /** The peer's whole record. */
  private onWhole(peer: number, body: FrameReader): boolean {
    const { left } = body;
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const bytes = body.bytes(body.left);
    if (!body.ok || slot >= SLOTS) return false;
    const record =
      bytes.length === 0 ? null : decodeRecord(fnv1a(key), this.store.writers, bytes, 0, bytes.length);
    if (record === CORRUPT) return false;
    const name = nameOf(peer, db, key);
    this.count(name, left);
    this.answered(name, record);
    return true;
  }

  /** One piece. The next is requested once this one is written. */
  private onPiece(peer: number, body: FrameReader): boolean {
    const { left } = body;
    const db = body.u8();
    const key = body.latin1();
    const [number, from, all] = [body.u32(), body.u32(), body.u32()];
    const piece = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), this.store.writers) : undefined;
    if (piece === undefined) return false;
    const name = nameOf(peer, db, key);
    const found = this.count(name, left);
    if (found === undefined) return true;
    if (from === 0) {
      found.pieces?.abandon();
      found.pieces = new ReceivedPieces(this.store, found.entry, number);
    }
    const { pieces } = found;
    if (pieces?.number !== number || pieces.count !== from) return true;
    const isLast = from + piece.differences.length >= all;
    pieces.add(piece, () => {
      if (found.pieces !== pieces || this.missing.get(name) !== found) return;
      if (isLast) this.allReceived(name, found, pieces);
      else found.pace(left, () => this.askPiece(name, found, pieces));
    });
    return true;
  }

  private askPiece(name: string, found: Missing, { number, count }: ReceivedPieces): void {
    if (this.missing.get(name) !== found) return;
    found.askedMs = this.context.clock.elapsed();
    const out = this.transport.writer(found.peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.PieceAsk);
    out.u32(number);
    out.u32(count);
    out.end();
  }

  private allReceived(name: string, found: Missing, pieces: ReceivedPieces): void {
    found.pieces = undefined;
    pieces.end((record) => this.answered(name, record));
  }

  /** The peer wants a finer outline of these parts before it sends anything. */
  private onPartsDiffer(peer: number, body: FrameReader): boolean {
    const { left } = body;
    const db = body.u8();
    const key = body.latin1();
    const parts = readParts(body);
    if (!body.finished) return false;
    const found = this.count(nameOf(peer, db, key), left);
    if (found === undefined) return true;
    const own = largeOf(found.base);
    if (own === undefined) this.send(found);
    else {
      const { elements } = own.collection;
      const finer = ifReadable(() => finerOutline(elements, found.outline, parts, this.store.writers));
      if (finer === undefined) this.send(found);
      else if (finer.length > found.outline.length) this.sendOutline(found, finer);
      // The parts cannot be split: many elements were added to a few of them, as at the end of a queue.
      else this.sendOutline(found, finer, true);
    }
    return true;
  }

  /** The parts in which one side of the peer's record differs from ours. */
  private onParts(peer: number, body: FrameReader, isLast: boolean): boolean {
    const { left } = body;
    const db = body.u8();
    const key = body.latin1();
    const parts = readParts(body);
    const { writers } = this.store;
    const change = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), writers) : undefined;
    if (change === undefined) return false;
    const name = nameOf(peer, db, key);
    const found = this.count(name, left);
    if (found === undefined) return true;
    const record = ifReadable(() => this.rebuilt(found, parts, change));
    if (!isLast) this.take(found, record ?? null);
    else if (record === undefined) this.send(found);
    else this.answered(name, record);
    return true;
  }

  /** The peer's record, rebuilt from ours; undefined if the parts do not fit. */
  private rebuilt(
    { base, outline }: Missing,
    parts: readonly number[],
    change: CollectionChange,
  ): KeyRecord | undefined {
    const own = largeOf(base);
    if (own === undefined || parts.some((part) => part >= outline.length)) return undefined;
    const there = new Set(change.differences.map(({ name }) => name));
    const gone = elementsIn(own.collection.elements, outline, parts)
      .filter(({ name }) => !there.has(name))
      .map(({ name }) => ({ name, element: undefined }));
    const differences = [...gone, ...change.differences];
    return withChange(base, { ...change, differences }, this.store.writers);
  }

  private count(name: string, bytes: number): Missing | undefined {
    const found = this.missing.get(name);
    if (found !== undefined) found.bytes += bytes;
    return found;
  }

  private answered(name: string, record: KeyRecord | null): void {
    const found = this.missing.get(name);
    if (found === undefined) return;
    this.missing.delete(name);
    this.take(found, record);
    this.end(found, true, found.later);
  }

  private take({ entry }: Missing, record: KeyRecord | null): void {
    if (record !== null && entry.record !== undefined) this.merge(entry, record);
  }

  peerDown(peer: number): void {
    this.giveUp((one) => one.peer === peer);
    this.copies.peerDown(peer);
  }

  /** Gives up on what was asked for at `limitMs` or before. */
  expire(limitMs: number): void {
    this.giveUp(({ askedMs, copy }) => copy === undefined && askedMs <= limitMs);
    this.copies.expire(limitMs);
    for (const one of [...this.missing.values()]) {
      if (one.sinceMs <= limitMs) this.sendAway(one, ({ pace }) => pace !== undefined);
      else if (this.isCrowded(one)) this.sendAway(one, ({ follows }) => follows !== true);
    }
  }

  /** Writes that other replicas confirm do not slow their clients down, so their changes would pile up during a long copy. */
  private isCrowded({ waiting, sinceMs, entry }: Missing): boolean {
    const { clock, topology } = this.context;
    return (
      waiting.length > MANY_CHANGES &&
      clock.elapsed() - sinceMs >= CHANGES_WAIT_MS &&
      !topology().missesReplica(entry.slot)
    );
  }

  /** The fetch goes on. So little waits for it, however long it takes. */
  private sendAway(missing: Missing, isPatient: (waiter: Waiter) => boolean): void {
    const all = [...missing.waiting, ...missing.later];
    missing.waiting = missing.waiting.filter(isPatient);
    missing.later = missing.later.filter(isPatient);
    for (const waiter of all) if (!isPatient(waiter)) waiter.resume(false, 0);
  }

  private giveUp(isOver: (one: Missing) => boolean, again: readonly Waiter[] = []): void {
    for (const [name, one] of [...this.missing]) {
      if (!isOver(one) || this.missing.get(name) !== one) continue;
      this.missing.delete(name);
      this.end(one, false, again);
    }
  }

  /** `again`: those who get a fetch of their own. */
  private end(missing: Missing, isThere: boolean, again: readonly Waiter[]): void {
    const { peer, waiting, later, entry, bytes, pieces, release } = missing;
    release();
    pieces?.abandon();
    const retried = new Set(again);
    for (const waiter of [...waiting, ...later]) {
      if (retried.has(waiter)) this.wait(peer, entry, waiter);
      else waiter.resume(isThere, bytes);
    }
    this.store.unpin(entry);
  }
}

function nameOf(peer: number, db: number, key: string): string {
  return `${peer} ${db} ${key}`;
}
