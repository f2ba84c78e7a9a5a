import type { LoadWaiter, RecordEntry, RecordStore } from '../../storage/records/index.js';
import { CORRUPT, decodeRecord, fnv1a, type KeyRecord, SLOTS } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message, renewed } from '../rpc/index.js';
import { type HybridClock, highestOf } from '../versions/index.js';
import { applyRecord } from './apply.js';
import { DiskBackpressure } from './disk-backpressure.js';
import { HintAnswer, type Hints } from './hints.js';
import { IncomingShipment } from './incoming-shipment.js';
import { BorrowedRecords } from './large/borrowed-records.js';
import { type CollectionChange, coversChange, decodeChange, isOffer } from './large/collection-change.js';
import { MissingBases } from './large/missing-bases.js';
import { RecentBases } from './large/recent-bases.js';
import { ReplicaReads } from './reads/replica-reads.js';

/** Used instead of a member number when a record is for this node itself, so that no hint is stored. */
const NO_HINT = -1;
/**
 * An epoch that is never outdated. Hints use it, because they are accepted whatever the sender's ring epoch.
 */
const NEVER_PAST = Number.POSITIVE_INFINITY;
/**
 * The most incomplete shipments that are kept per peer; beyond this the oldest is dropped. A sender stops at
 * about half as many (`peer-room.ts`).
 */
const MAX_OPEN_SHIPMENTS = 4096;
/**
 * The most client replies that one acknowledgement can report as delivered. Its one byte is 0 for a refusal,
 * or else 1 plus that number.
 */
const MOST_TOLD = 254;
/** This offset is added to the ids of hints, so that they cannot collide with the ids of shipments. */
const FIRST_HINT = 2 ** 32;

/**
 * Receives records from coordinators, merges them into the local ones, and acknowledges each shipment (a
 * batch of records) once all of it is logged.
 *
 * Promise: a positive acknowledgement means that every record of the shipment, or a version that supersedes
 * it, survives a crash of this process.
 */
export class Replica {
  readonly counters = { applied: 0, readsServed: 0, driftRefused: 0 };
  /**
   * The number of records from shipments that were merged, whether or not they changed anything. Hints and
   * read repairs are not counted, but write-backs are.
   */
  written = 0;
  /** True while copied table files may replace the records. Senders then keep their writes as hints. */
  isProvisional = false;
  readonly reads: ReplicaReads;
  readonly bases: MissingBases;
  readonly borrowed: BorrowedRecords;
  readonly recent: RecentBases;
  /**
   * Delivers the reply to a command that this node forwarded to `peer`, once this node has logged its write.
   */
  answered: (peer: number, call: number, answer: string) => void = () => {};
  private readonly incoming = new Map<number, Map<number, IncomingShipment>>();
  private acksDue: { peer: number; shipmentId: number; shipment: IncomingShipment }[] = [];
  readonly backpressure: DiskBackpressure;
  private readonly store: RecordStore;

  constructor(
    private readonly context: NodeContext,
    private readonly hlc: HybridClock,
    private readonly hints: Hints,
    /** Returns how many bytes of writes may wait for the local disk (`max-pending-write-bytes`). */
    maxPendingBytes: () => number,
  ) {
    const { store, transport, topology, clock } = context;
    this.store = store;
    this.backpressure = new DiskBackpressure(context, maxPendingBytes);
    this.bases = new MissingBases(context, (entry, record) => {
      const isAdmitted = this.admitClock(record);
      if (isAdmitted) applyRecord(store, entry, record);
      return isAdmitted;
    });
    this.borrowed = new BorrowedRecords(context, this.bases, (record) => this.admitClock(record));
    this.recent = new RecentBases(store.writers);
    this.reads = new ReplicaReads(store, transport, topology, this.counters, clock);
  }

  /** Handles one record of a shipment. Returns false if the message is malformed or names an invalid slot. */
  onWrite(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    const epoch = body.u32();
    const shipment = this.shipmentOf(peer, shipmentId, epoch);
    if (this.context.topology().isPast(epoch)) return shipment.refuse();
    return this.takeRecord(body, peer, shipmentId, shipment, null);
  }

  /**
   * Handles a record that this node stores as the fallback for a replica that is down. The message names that
   * replica.
   */
  onWriteHinted(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    const epoch = body.u32();
    const replica = this.context.topology().numberOf(body.latin1());
    const shipment = this.shipmentOf(peer, shipmentId, epoch);
    if (!body.ok) return false;
    // The replica's name is unknown here if that node has only just joined.
    if (this.context.topology().isPast(epoch) || replica === undefined) return shipment.refuse();
    return this.takeRecord(body, peer, shipmentId, shipment, replica);
  }

  /**
   * Handles a hint: a record that this node missed while it was away. The sender keeps the hint until this
   * node has logged the record.
   */
  onHint(peer: number, body: FrameReader): boolean {
    const id = FIRST_HINT + body.u32();
    const shipment = this.shipmentOf(peer, id);
    if (!this.takeRecord(body, peer, id, shipment, null)) return false;
    shipment.expected = 1;
    this.settle(peer, id, shipment);
    return true;
  }

  /** Handles a change of a large collection, sent as a record of a shipment. */
  onWriteChange(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    const epoch = body.u32();
    const replica = body.latin1();
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const change = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), this.store.writers) : undefined;
    const shipment = this.shipmentOf(peer, shipmentId, epoch);
    if (change === undefined || slot >= SLOTS) return false;
    const hintFor = replica === '' ? NO_HINT : this.context.topology().numberOf(replica);
    if (this.context.topology().isPast(epoch) || hintFor === undefined) return shipment.refuse();
    this.loadFor(change, this.store.pin(db, slot, key), peer, shipmentId, shipment, hintFor);
    return true;
  }

  /**
   * Handles a hint for a large collection, which only names its versions. If this node lacks them, it copies
   * the elements from the sender.
   */
  onHintOffer(peer: number, body: FrameReader): boolean {
    const id = FIRST_HINT + body.u32();
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const change = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), this.store.writers) : undefined;
    const shipment = this.shipmentOf(peer, id);
    if (change === undefined || slot >= SLOTS) return false;
    shipment.expected = 1;
    if (this.context.topology().isReplica[slot] === 0) shipment.refuse();
    else this.loadFor(change, this.store.pin(db, slot, key), peer, id, shipment, NO_HINT);
    this.settle(peer, id, shipment);
    return true;
  }

  private loadFor(
    change: CollectionChange,
    entry: RecordEntry,
    peer: number,
    shipmentId: number,
    shipment: IncomingShipment,
    hintFor: number,
  ): void {
    shipment.received++;
    if (this.turnsAway(shipment) || !this.admitClock(change)) {
      shipment.ok = false;
      return this.store.unpin(entry);
    }
    shipment.loading++;
    const loaded = (): void => this.takeChange(peer, shipmentId, shipment, entry, change, hintFor);
    if (entry.record !== undefined) loaded();
    else this.store.loadWhole(entry, { loaded });
  }

  /**
   * Applies a change of a large collection to the loaded entry. If this node lacks the record that the change
   * builds on, fetches the sender's record and tries once more, with `isLast` set.
   */
  private takeChange(
    peer: number,
    shipmentId: number,
    shipment: IncomingShipment,
    entry: RecordEntry,
    change: CollectionChange,
    hintFor: number,
    isLast = false,
  ): void {
    const { record } = entry;
    const isPast = this.context.topology().isPast(shipment.epoch);
    if (record !== undefined && !isPast) {
      const next = coversChange(record, change) ? record : this.recent.changed(entry, change);
      if (next === undefined && !isLast) {
        const again = () => this.takeChange(peer, shipmentId, shipment, entry, change, hintFor, true);
        return this.bases.wait(peer, entry, { resume: again, follows: !isOffer(change) });
      }
      if (next !== undefined) this.takeIn(entry, next!, shipment, hintFor);
      else {
        shipment.ok = false;
        this.store.unpin(entry);
      }
    } else {
      shipment.ok = false;
      shipment.isDamaged ||= entry.corrupt;
      this.store.unpin(entry);
    }
    shipment.loading--;
    this.settle(peer, shipmentId, shipment);
  }

  onWriteEnd(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    const records = body.u32();
    const shipment = this.shipmentOf(peer, shipmentId);
    if (!body.finished) return false;
    shipment.expected = records;
    this.settle(peer, shipmentId, shipment);
    return true;
  }

  /**
   * Handles the reply to a command that this node forwarded. The coordinator needs only this node's
   * confirmation, so the client gets the reply once the shipment is logged here.
   */
  onWriteAnswer(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    const answer = { call: body.u32(), text: body.latin1() };
    if (!body.finished) return false;
    const shipment =
      this.incoming.get(peer)?.get(shipmentId) ??
      this.acksDue.find((due) => due.shipmentId === shipmentId && due.peer === peer)?.shipment;
    // The shipment is already acknowledged or dropped, so leave the client's reply to the coordinator.
    if (shipment === undefined) return true;
    shipment.answers ??= [];
    shipment.answers.push(answer);
    return true;
  }

  /** Handles a shipment's end marker while this node does not serve yet, by refusing the shipment. */
  declineShipment(peer: number, body: FrameReader): boolean {
    const shipmentId = body.u32();
    body.u32();
    if (!body.finished) return false;
    this.acknowledge(peer, shipmentId, HintAnswer.No);
    return true;
  }

  /** Handles a read repair: a record that a read on another node found to be missing here. */
  onRepair(body: FrameReader): boolean {
    return this.takeRecord(body, -1, 0, undefined, null);
  }

  /**
   * Drops the incomplete shipments that began at or before `limitMs`, since their sender has stopped waiting.
   * Also does the periodic work for the disk's backpressure, collection fetches and delayed read answers.
   */
  expire(limitMs: number): void {
    this.backpressure.tick();
    this.bases.expire(limitMs);
    this.borrowed.expire(limitMs);
    this.reads.sendWaiting(limitMs);
    for (const [peer, open] of this.incoming) {
      for (const [id, shipment] of open) {
        if (shipment.startedMs > limitMs) break;
        open.delete(id);
      }
      this.incoming.set(peer, renewed(open));
    }
  }

  /** The number of incoming shipments that are not acknowledged yet. */
  get openShipments(): number {
    let count = this.acksDue.length;
    for (const open of this.incoming.values()) count += open.size;
    return count;
  }

  /** Drops the incoming shipments, fetches and delayed answers of a peer that is down. */
  peerDown(peer: number): void {
    this.incoming.delete(peer);
    this.bases.peerDown(peer);
    this.reads.peerDown(peer);
    this.acksDue = this.acksDue.filter((due) => due.peer !== peer);
  }

  commitEnds(seq: number, error: Error | null): void {
    if (error !== null) this.failAppliedShipments();
    if (this.acksDue.length === 0) return;
    const due = this.acksDue;
    this.acksDue = [];
    for (const ack of due) {
      if (ack.shipment.seq > seq) this.acksDue.push(ack);
      else this.confirm(ack.peer, ack.shipmentId, ack.shipment);
    }
  }

  /**
   * Called after a failed commit. Fails every shipment that depends on a local commit, including incomplete
   * ones, since its records may be lost.
   */
  private failAppliedShipments(): void {
    for (const open of this.incoming.values()) for (const shipment of open.values()) shipment.failIfApplied();
    for (const { shipment } of this.acksDue) shipment.failIfApplied();
  }

  /**
   * Whether to refuse a record because the local disk is behind. The first record decides for its whole
   * shipment. A refused shipment is sent again later, or arrives as hints.
   */
  private turnsAway(shipment: IncomingShipment | undefined): boolean {
    if (this.isProvisional && !this.backpressure.isHeld()) return true;
    if (shipment === undefined) return this.backpressure.isFull;
    if (shipment.received === 1) shipment.isTurnedAway = this.backpressure.isFull;
    return shipment.isTurnedAway;
  }

  private takeRecord(
    body: FrameReader,
    peer: number,
    shipmentId: number,
    shipment: IncomingShipment | undefined,
    fallbackFor: number | null,
  ): boolean {
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const bytes = body.bytes(body.left);
    if (!body.ok || slot >= SLOTS) return false;
    const record = decodeRecord(fnv1a(key), this.store.writers, bytes, 0, bytes.length);
    if (record === CORRUPT) return false;
    if (shipment !== undefined) shipment.received++;
    if (this.turnsAway(shipment) || !this.admitClock(record)) {
      if (shipment !== undefined) shipment.ok = false;
      return true;
    }
    const topology = this.context.topology();
    // Refuse repairs and hints for a slot of which this node is no longer a replica. Nothing would ever move
    // the record on from here.
    if (topology.isReplica[slot] === 0 && (shipment === undefined || shipment.isHint)) {
      if (shipment !== undefined) shipment.ok = false;
      return true;
    }
    const entry = this.store.pin(db, slot, key);
    const replica = fallbackFor ?? NO_HINT;
    if (entry.record !== undefined) {
      this.takeIn(entry, record, shipment, replica, bytes);
      return true;
    }
    if (shipment !== undefined) shipment.loading++;
    const { length } = bytes;
    this.backpressure.loadingBytes += length;
    const waiter: LoadWaiter = {
      loaded: () => {
        this.backpressure.loadingBytes -= length;
        // Do not overwrite a local record that could not be read: it may hold newer versions.
        const isRead = entry.record !== undefined;
        const isDamaged = !isRead && entry.corrupt;
        if (isRead) this.takeIn(entry, record, shipment, replica);
        else this.store.unpin(entry);
        if (shipment === undefined) return;
        // The ring may have advanced during the load. The slot's new owners may then have done their final
        // check without this record, so do not confirm it.
        if (!isRead || this.context.topology().isPast(shipment.epoch)) shipment.ok = false;
        if (isDamaged) shipment.isDamaged = true;
        shipment.loading--;
        this.settle(peer, shipmentId, shipment);
      },
    };
    this.store.loadWhole(entry, waiter);
    return true;
  }

  /**
   * Applies the record and stores its hint, if it needs one. Both happen in one turn, so they are logged
   * together or not at all.
   */
  private takeIn(
    entry: RecordEntry,
    incoming: KeyRecord,
    shipment: IncomingShipment | undefined,
    hintFor: number,
    encoded?: Buffer,
  ): void {
    if (hintFor === NO_HINT || this.keepHint(hintFor, entry, shipment!))
      this.apply(entry, incoming, shipment, encoded);
    else this.store.unpin(entry);
  }

  private apply(
    entry: RecordEntry,
    incoming: KeyRecord,
    shipment: IncomingShipment | undefined,
    encoded: Buffer | undefined,
  ): void {
    if (applyRecord(this.store, entry, incoming, encoded)) this.counters.applied++;
    if (shipment?.isHint === false) this.written++;
    // Wait for the log even if nothing changed: the same version may have arrived a moment ago and not be
    // logged yet.
    if (shipment !== undefined && entry.dirtySeq > shipment.seq) shipment.seq = entry.dirtySeq;
    this.store.unpin(entry);
  }

  /**
   * Stores a hint, and makes the acknowledgement wait until it is logged. If hints are refused, fails the
   * shipment and returns false.
   */
  private keepHint(replica: number, entry: RecordEntry, shipment: IncomingShipment): boolean {
    const kept = this.hints.keep(replica, entry);
    if (kept) shipment.seq = Math.max(shipment.seq, this.store.currentSeq);
    else shipment.ok = false;
    return kept;
  }

  private admitClock(record: Pick<KeyRecord, 'context'>): boolean {
    if (this.hlc.observeAll(record.context, this.context.clock.now())) return true;
    this.counters.driftRefused++;
    this.context.log.warn(
      { hlc: highestOf(record.context) },
      "refused to store a replicated write whose timestamp is more than max-clock-drift ahead of this node's clock, so the write may fail or have fewer copies: check the clocks of all nodes",
    );
    return false;
  }

  private settle(peer: number, shipmentId: number, shipment: IncomingShipment): void {
    if (shipment.expected < 0 || shipment.loading > 0) return;
    const open = this.incoming.get(peer);
    // The shipment may have been dropped meanwhile, because it expired or its sender is down.
    if (open?.get(shipmentId) !== shipment) return;
    open.delete(shipmentId);
    if (shipment.isTurnedAway && !shipment.isHint && this.backpressure.defer(peer, shipmentId)) return;
    if (shipment.received !== shipment.expected) shipment.ok = false;
    if (shipment.seq <= this.store.committedSeq) return this.confirm(peer, shipmentId, shipment);
    this.acksDue.push({ peer, shipmentId, shipment });
    this.store.hurry();
  }

  /**
   * Acknowledges the shipment. First delivers the client replies that came with it, as many as the
   * acknowledgement can report.
   */
  private confirm(peer: number, shipmentId: number, shipment: IncomingShipment): void {
    const answers = shipment.ok ? (shipment.answers ?? []).slice(0, MOST_TOLD) : [];
    for (const { call, text } of answers) this.answered(peer, call, text);
    this.acknowledge(peer, shipmentId, shipment.answer + answers.length);
  }

  private acknowledge(peer: number, shipmentId: number, answer: number): void {
    const out = this.context.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(shipmentId < FIRST_HINT ? Message.WriteAck : Message.HintAck);
    out.u32(shipmentId % FIRST_HINT);
    out.u8(answer);
    out.end();
  }

  private shipmentOf(peer: number, shipmentId: number, epoch = NEVER_PAST): IncomingShipment {
    let open = this.incoming.get(peer);
    if (open === undefined) {
      open = new Map();
      this.incoming.set(peer, open);
    }
    let shipment = open.get(shipmentId);
    if (shipment === undefined) {
      if (open.size >= MAX_OPEN_SHIPMENTS) open.delete(open.keys().next().value!);
      shipment = new IncomingShipment(shipmentId >= FIRST_HINT, epoch, this.context.clock.elapsed());
      open.set(shipmentId, shipment);
    }
    return shipment;
  }
}
