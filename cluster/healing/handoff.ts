import type { Hint, HintFigures, HintStore } from '../../storage/indexes/index.js';
import type { RecordEntry } from '../../storage/records/index.js';
import type { KeyRecord } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import { HintAnswer, type Hints, RecordSender, recall } from '../replication/index.js';
import { type FrameReader, Message, PeerCalls, PeerTime } from '../rpc/index.js';
import { sameRecord, stateOf } from '../versions/index.js';
import { HintDelivery } from './hint-delivery.js';
import { TokenBucket } from './token-bucket.js';

export interface HandoffOptions {
  /** Bytes a second, to all members together. */
  readonly throttle: () => number;
  /** Seconds. */
  readonly window: () => number;
  /** A record of which this node is no replica is removed here: see `OwnWriters`. */
  readonly forgot: (record: KeyRecord | null) => void;
}

/** How things stand with one member, for KV.HINTS. */
export interface HandoffFigures extends HintFigures {
  /** As clients reach it; empty when it is no member any more. */
  readonly clientAddress: string;
  readonly delivering: boolean;
}

/** A record on its way to who lacks it. */
interface Transfer {
  readonly delivery: HintDelivery;
  readonly hint: Hint;
  /** Pinned until all is over. */
  readonly entry: RecordEntry;
  /** Members to be sent the record: the hint's own, or in its stead all live replicas. */
  readonly receivers: readonly number[];
  record: KeyRecord | null;
  /** What was sent, to each of them. */
  bytes: number;
  /** What the hint counted when the record was sent. */
  kept: number;
  /** Answers to come. */
  waiting: number;
  ok: boolean;
  /** Somebody cannot take this one now, and others all the same. */
  isPutOff: boolean;
}

interface Request {
  readonly peer: number;
  /** In the peer's time. */
  readonly deadline: number;
  readonly transfer: Transfer;
}

const ANSWER_WITHIN_MS = 10_000;
const RELOAD_AFTER_MS = 1000;
/** Hints looked at in one go: the rest is for the next tick. */
const MAX_STEPS = 1000;
/** What a message costs beyond key and record, about. */
const MESSAGE_OVERHEAD = 20;

/**
 * Hinted handoff: sends members that are back what they missed, and lets go of each hint once its record is in their log.
 *
 * Promise: nothing is forgotten that was not acknowledged, except by a replica about a member that was away longer than
 * `hint-window`, which anti-entropy then brings up to date from that same record. A fallback keeps its copy, which was counted as
 * its member's, until that member itself has it, or is no replica of the key any more: then all replicas are sent the record.
 */
export class Handoff implements Hints {
  readonly messages: readonly number[] = [Message.HintAck];
  readonly counters = { sent: 0, sentBytes: 0, failed: 0, damaged: 0 };
  /** A fallback drops no record for the moment: a snapshot could miss it on both nodes. */
  keepsRecords: () => boolean = () => false;
  private readonly deliveries = new Map<string, HintDelivery>();
  private readonly requests: PeerCalls<Request>;
  /** Since when each member is down, by the clock that cannot be set; 0: it is up. */
  private readonly downSince: number[] = [];
  private readonly bucket: TokenBucket;
  private readonly sender: RecordSender;
  private readonly peerTime: PeerTime;
  private loading = false;
  private loadAfterMs = 0;
  private stopped = false;

  constructor(
    private readonly context: NodeContext,
    private readonly hints: HintStore,
    private readonly options: HandoffOptions,
  ) {
    this.bucket = new TokenBucket(options.throttle);
    this.sender = new RecordSender(context.store.writers);
    this.peerTime = new PeerTime(context.transport);
    this.requests = new PeerCalls(context.requests, (request) => this.settle(request, false));
  }

  // --- what is written down for whom ---

  keep(replica: number, entry: RecordEntry): boolean {
    const { members, isReplica } = this.context.topology();
    if (isReplica[entry.slot] === 1 && !this.mayKeep(replica)) {
      this.hints.counters.refused++;
      return false;
    }
    return this.hints.keep(members[replica].name, entry, this.context.clock.now());
  }

  insist(replica: number, entry: RecordEntry): void {
    this.hints.keep(this.context.topology().members[replica].name, entry, this.context.clock.now(), true);
  }

  secure(entry: RecordEntry): boolean {
    return this.hints.secure(entry);
  }

  get full(): boolean {
    return this.hints.full;
  }

  /** Whether a replica still keeps hints for the member: not once it was away for longer than the window. */
  mayKeep(member: number): boolean {
    const since = this.downSince[member] ?? 0;
    return since === 0 || this.context.clock.elapsed() - since <= this.options.window() * 1000;
  }

  figures(): HandoffFigures[] {
    const { members, alive } = this.context.topology();
    return this.hints.targets().map((one) => {
      const member = this.memberOf(one.target);
      if (member === undefined) return { ...one, delivering: false, clientAddress: '' };
      return { ...one, delivering: alive[member] === 1, clientAddress: members[member].clientAddress };
    });
  }

  // --- time, members, answers ---

  formed(): void {
    this.load();
  }

  /** What is kept for members may be others' now. */
  ringChanged(): void {
    for (const delivery of this.deliveries.values()) delivery.restart();
  }

  peerUp(peer: number): void {
    this.downSince[peer] = 0;
    this.deliveries.get(this.context.topology().members[peer].name)?.restart();
  }

  peerDown(peer: number): void {
    this.requests.peerDown(peer);
    this.deliveries.get(this.context.topology().members[peer].name)?.restart();
  }

  tick(_nowMs: number, elapsedMs: number): void {
    const { alive, self, peers } = this.context.topology();
    this.peerTime.tick(peers, elapsedMs);
    for (let member = 0; member < alive.length; member++) {
      if (member === self || alive[member] === 1) this.downSince[member] = 0;
      else this.downSince[member] ||= elapsedMs;
    }
    if (!this.hints.loaded) return this.load();
    this.requests.expire(this.peerTime);
    for (const { target } of this.hints.targets()) this.pump(this.deliveryOf(target));
    for (const [target, delivery] of this.deliveries)
      if (delivery.underWay === 0 && this.hints.countOf(target) === 0) this.deliveries.delete(target);
  }

  onMessage(_type: number, peer: number, body: FrameReader): boolean {
    const id = body.u32();
    const answer = body.u8();
    if (!body.finished) return false;
    const request = this.requests.take(peer, id);
    if (request === undefined) return true;
    request.transfer.isPutOff ||= answer === HintAnswer.Damaged;
    this.settle(request, answer === HintAnswer.Yes);
    this.pump(request.transfer.delivery);
    return true;
  }

  stop(): void {
    this.stopped = true;
  }

  // --- delivering ---

  private load(): void {
    if (this.loading || this.hints.loaded || this.context.clock.elapsed() < this.loadAfterMs) return;
    this.loading = true;
    this.hints.load((error) => {
      this.loading = false;
      if (error === null) return;
      this.loadAfterMs = this.context.clock.elapsed() + RELOAD_AFTER_MS;
      const goesOn = this.hints.loaded ? 'repair brings what the others were for' : 'trying again';
      this.context.log.error({ err: error }, `not all hints of earlier could be read; ${goesOn}`);
    });
  }

  /** Sends what may be sent now. */
  private pump(delivery: HintDelivery): void {
    const now = this.context.clock.elapsed();
    if (this.stopped || !delivery.mayGo(now)) return;
    const member = this.memberOf(delivery.target);
    const topology = this.context.topology();
    const isUp = member !== undefined && topology.alive[member] === 1;
    const mayKeep = member !== undefined && this.mayKeep(member);
    const isAway = member !== undefined && !isUp && !topology.isLeaving;
    if (delivery.mayKeep !== mayKeep) {
      delivery.mayKeep = mayKeep;
      delivery.restart();
    }
    if (isAway && delivery.settled) return;
    for (let steps = 0; steps < MAX_STEPS && delivery.hasRoom && this.bucket.open(now); steps++) {
      const hint = delivery.next(now);
      if (hint === undefined) return;
      const { slot } = hint;
      const isOurs = topology.isReplica[slot] === 1;
      const isTheirs = member !== undefined && topology.replicas(slot).includes(member);
      if (isTheirs && isUp) this.begin(delivery, hint, [member]);
      else if (isTheirs && isOurs && !mayKeep) this.drop(delivery, hint);
      else if (!isTheirs && isOurs) this.leaveToRepair(delivery, hint);
      // What a fallback has was counted in its member's place: only who is no replica any more leaves it to the others, and who is leaving.
      else if (!isOurs && (!isTheirs || topology.isLeaving))
        this.begin(delivery, hint, this.liveReplicas(slot));
    }
  }

  private drop(delivery: HintDelivery, hint: Hint): void {
    if (!delivery.logged) {
      delivery.logged = true;
      const facts = { member: delivery.target, hints: this.hints.countOf(delivery.target) };
      this.context.log.warn(
        facts,
        'a member is away for longer than hint-window: what it missed is left to repair',
      );
    }
    this.leaveToRepair(delivery, hint);
  }

  private leaveToRepair(delivery: HintDelivery, hint: Hint): void {
    this.hints.counters.dropped++;
    this.hints.forget(delivery.target, hint);
  }

  private begin(delivery: HintDelivery, hint: Hint, receivers: readonly number[]): void {
    // A fallback whose replicas are all down waits for one of them.
    if (receivers.length === 0) return delivery.putOff(this.context.clock.elapsed());
    const entry = this.context.store.pin(hint.db, hint.slot, hint.key);
    delivery.underWay++;
    const transfer = {
      delivery,
      hint,
      entry,
      receivers,
      record: null,
      bytes: 0,
      kept: hint.kept,
      waiting: receivers.length,
      ok: true,
      isPutOff: false,
    };
    if (entry.record !== undefined) return this.send(transfer);
    delivery.loading++;
    const loaded = (): void => {
      delivery.loading--;
      this.send(transfer);
      this.pump(delivery);
    };
    this.context.store.loadWhole(entry, { loaded });
  }

  private send(transfer: Transfer): void {
    const { entry, receivers, delivery, hint } = transfer;
    const { record } = entry;
    if (record === undefined) {
      if (entry.corrupt) this.waitDamaged(transfer);
      else transfer.ok = false;
      return this.end(transfer);
    }
    if (record === null) {
      // Deleted meanwhile, flushed, or never written: there is nothing to hand over.
      if (transfer.kept === hint.kept) this.hints.forget(delivery.target, hint);
      return this.end(transfer);
    }
    transfer.record = record;
    transfer.kept = hint.kept;
    // Of a large collection they fetch what they lack.
    const { form, bytes: encoded } = this.sender.hinted(record, entry.hash);
    const type = form === 'offer' ? Message.HintOffer : Message.Hint;
    const bytes = encoded.length + entry.key.length + MESSAGE_OVERHEAD;
    transfer.bytes = bytes;
    delivery.sent(bytes);
    for (const peer of receivers) {
      this.bucket.take(bytes);
      const request = { peer, deadline: this.peerTime.of(peer) + ANSWER_WITHIN_MS, transfer };
      const id = this.requests.add(request);
      this.counters.sent++;
      this.counters.sentBytes += bytes;
      if (this.write(peer, type, id, entry, encoded)) continue;
      this.requests.take(peer, id);
      this.settle(request, false);
    }
  }

  private write(peer: number, type: number, id: number, entry: RecordEntry, encoded: Buffer): boolean {
    const out = this.context.transport.writer(peer);
    if (out === undefined) return false;
    out.begin();
    out.u8(type);
    out.u32(id);
    out.u8(entry.db);
    out.u16(entry.slot);
    out.latin1(entry.key);
    out.bytes(encoded);
    return out.end();
  }

  private settle({ transfer }: Request, ok: boolean): void {
    transfer.ok &&= ok;
    if (--transfer.waiting > 0) return;
    if (transfer.ok) this.delivered(transfer);
    this.end(transfer);
  }

  private end({ delivery, entry, bytes, ok, isPutOff }: Transfer): void {
    if (!ok) this.counters.failed++;
    if (ok) delivery.succeeded();
    else if (isPutOff) delivery.putOff(this.context.clock.elapsed());
    else delivery.failed(this.context.clock.elapsed());
    delivery.underWay--;
    delivery.bytes -= bytes;
    this.context.store.unpin(entry);
  }

  /** Everybody asked has the record that was sent. */
  private delivered(transfer: Transfer): void {
    const { delivery, hint, entry, record } = transfer;
    const same = entry.record !== undefined && sameRecord(entry.record, record);
    if (this.context.topology().ownsRows(hint.slot)) {
      // What is newer here and was not missed by the member again, it has got from who wrote it.
      if (same || hint.kept === transfer.kept) this.forgetDelivered(delivery, hint);
      return;
    }
    // What a fallback has is not its own: it goes too, unless it is newer, or the disk has yet to take something newer,
    if (!same) return;
    // or anybody but this transfer has it in hand: to write it, or to write over it once other keys are there.
    if (recall(this.context.store, entry) || entry.pins > 1 || this.keepsRecords())
      return delivery.putOff(this.context.clock.elapsed());
    this.forgetDelivered(delivery, hint);
    if (!this.hints.secure(entry)) this.removeData(entry);
  }

  private forgetDelivered(delivery: HintDelivery, hint: Hint): void {
    this.hints.counters.delivered++;
    this.hints.forget(delivery.target, hint);
  }

  private removeData(entry: RecordEntry): void {
    if (entry.record != null) this.options.forgot(entry.record);
    this.context.store.put(entry, null);
    stateOf(entry).verifiedEpoch = 0;
  }

  /** Our copy fails its checksum. What others know takes its place once all of them can be asked; the hint waits for that. */
  private waitDamaged(transfer: Transfer): void {
    const { delivery, hint, entry } = transfer;
    this.counters.damaged++;
    const isOurs = this.context.topology().ownsRows(hint.slot);
    if (isOurs && !entry.lost) {
      transfer.ok = false;
      transfer.isPutOff = true;
      return;
    }
    this.hints.forget(delivery.target, hint);
    if (isOurs || this.hints.secure(entry)) return;
    this.options.forgot(null);
    this.context.store.adoptAbsence(entry);
  }

  /** undefined: it is no member of the ring. */
  private memberOf(target: string): number | undefined {
    const topology = this.context.topology();
    const member = topology.numberOf(target);
    return member !== undefined && member !== topology.self && topology.inRing[member] === 1
      ? member
      : undefined;
  }

  private liveReplicas(slot: number): number[] {
    const { alive, self } = this.context.topology();
    return [...this.context.topology().replicas(slot)].filter(
      (member) => member !== self && alive[member] === 1,
    );
  }

  private deliveryOf(target: string): HintDelivery {
    let delivery = this.deliveries.get(target);
    if (delivery === undefined) {
      delivery = new HintDelivery(this.hints, target);
      this.deliveries.set(target, delivery);
    }
    return delivery;
  }
}
