import type { LoadWaiter, RecordEntry, RecordStore } from '../../storage/records/index.js';
import { CORRUPT, decodeRecord, fnv1a, type KeyRecord, SLOTS } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message, renewed } from '../rpc/index.js';
import { type HybridClock, highestOf } from '../versions/index.js';
import { applyRecord } from './apply.js';
import { DiskBacklog } from './disk-backlog.js';
import { HintAnswer, type Hints } from './hints.js';
import { IncomingGroup } from './incoming-group.js';
import { type CollectionChange, coversChange, decodeChange, isOffer } from './large/collection-change.js';
import { MissingBases } from './large/missing-bases.js';
import { RecentBases } from './large/recent-bases.js';
import { ReplicaReads } from './reads/replica-reads.js';

/** In the place of a member: the record is for this node itself. */
const NO_HINT = -1;
/** The epoch of what is taken whatever the ring is: hints. */
const NEVER_PAST = Number.POSITIVE_INFINITY;
/** Groups that one peer may have open. It waits for half as many at most, so beyond this the oldest is dropped. */
const MAX_OPEN_GROUPS = 4096;
/** Answers that an acknowledgement can count: it has a byte, of which 0 and 1 say whether the group is safe. */
const MOST_TOLD = 254;
/** Hints have numbers of their own: they are told from groups of writes by this much. */
const FIRST_HINT = 2 ** 32;

/**
 * The replica's side: takes records from coordinators, merges them into its own and acknowledges a group once all of it is in
 * the log.
 *
 * Promise: an acknowledgement means that every record of the group, or something that has seen it, survives this process.
 */
export class Replica {
  readonly counters = { applied: 0, readsServed: 0, driftRefused: 0 };
  /** Records of coordinators' writes, without hints and repairs. */
  written = 0;
  readonly reads: ReplicaReads;
  readonly bases: MissingBases;
  readonly recent: RecentBases;
  /** A call of a client of ours has its answer. */
  answered: (peer: number, call: number, answer: string) => void = () => {};
  private readonly incoming = new Map<number, Map<number, IncomingGroup>>();
  private acksDue: { peer: number; groupId: number; group: IncomingGroup }[] = [];
  readonly backlog: DiskBacklog;
  private readonly store: RecordStore;

  constructor(
    private readonly context: NodeContext,
    private readonly hlc: HybridClock,
    private readonly hints: Hints,
    /** Bytes of writes that may wait for this node's disk; see `maxPendingWriteBytes` in `settings.ts`. */
    maxPendingBytes: () => number,
  ) {
    const { store, transport, topology, clock } = context;
    this.store = store;
    this.backlog = new DiskBacklog(context, maxPendingBytes);
    this.bases = new MissingBases(
      context,
      (entry, record) => this.admitClock(record) && applyRecord(store, entry, record),
    );
    this.recent = new RecentBases(store.writers);
    this.reads = new ReplicaReads(store, transport, topology, this.counters, clock);
  }

  /** False: the message is garbled or out of bounds. */
  onWrite(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    const epoch = body.u32();
    const group = this.groupOf(peer, groupId, epoch);
    if (this.context.topology().isPast(epoch)) return group.refuse();
    return this.takeRecord(body, peer, groupId, group, null);
  }

  /** A record for a replica that is down: we stand in for the member of that name. */
  onWriteHinted(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    const epoch = body.u32();
    const replica = this.context.topology().numberOf(body.latin1());
    const group = this.groupOf(peer, groupId, epoch);
    if (!body.ok) return false;
    // Who is not known here has joined only now.
    if (this.context.topology().isPast(epoch) || replica === undefined) return group.refuse();
    return this.takeRecord(body, peer, groupId, group, replica);
  }

  /** What we missed while we were away, from a node that kept a hint; it keeps it until it hears that the record is safe here. */
  onHint(peer: number, body: FrameReader): boolean {
    const id = FIRST_HINT + body.u32();
    const group = this.groupOf(peer, id);
    if (!this.takeRecord(body, peer, id, group, null)) return false;
    group.expected = 1;
    this.settle(peer, id, group);
    return true;
  }

  /** What has changed in a large collection. */
  onWriteChange(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    const epoch = body.u32();
    const replica = body.latin1();
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const change = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), this.store.writers) : undefined;
    const group = this.groupOf(peer, groupId, epoch);
    if (change === undefined || slot >= SLOTS) return false;
    const hintFor = replica === '' ? NO_HINT : this.context.topology().numberOf(replica);
    if (this.context.topology().isPast(epoch) || hintFor === undefined) return group.refuse();
    this.loadFor(change, this.store.pin(db, slot, key), peer, groupId, group, hintFor);
    return true;
  }

  /** What we missed of a large collection: only which versions there are. It is asked for in parts, if we have not got it yet. */
  onHintOffer(peer: number, body: FrameReader): boolean {
    const id = FIRST_HINT + body.u32();
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const change = body.ok ? decodeChange(body.bytes(body.left), fnv1a(key), this.store.writers) : undefined;
    const group = this.groupOf(peer, id);
    if (change === undefined || slot >= SLOTS) return false;
    group.expected = 1;
    if (this.context.topology().isReplica[slot] === 0) group.refuse();
    else this.loadFor(change, this.store.pin(db, slot, key), peer, id, group, NO_HINT);
    this.settle(peer, id, group);
    return true;
  }

  private loadFor(
    change: CollectionChange,
    entry: RecordEntry,
    peer: number,
    groupId: number,
    group: IncomingGroup,
    hintFor: number,
  ): void {
    group.received++;
    if (this.turnsAway(group) || !this.admitClock(change)) {
      group.ok = false;
      return this.store.unpin(entry);
    }
    group.loading++;
    const loaded = (): void => this.takeChange(peer, groupId, group, entry, change, hintFor);
    if (entry.record !== undefined) loaded();
    else this.store.loadWhole(entry, { loaded });
  }

  /** The record is whole only now that it was asked for, or never. */
  private takeChange(
    peer: number,
    groupId: number,
    group: IncomingGroup,
    entry: RecordEntry,
    change: CollectionChange,
    hintFor: number,
    isLast = false,
  ): void {
    const { record } = entry;
    const isPast = this.context.topology().isPast(group.epoch);
    if (record !== undefined && !isPast) {
      const next = coversChange(record, change) ? record : this.recent.changed(entry, change);
      if (next === undefined && !isLast) {
        const again = () => this.takeChange(peer, groupId, group, entry, change, hintFor, true);
        return this.bases.wait(peer, entry, { resume: again, follows: !isOffer(change) });
      }
      if (next !== undefined) this.takeIn(entry, next!, group, hintFor);
      else {
        group.ok = false;
        this.store.unpin(entry);
      }
    } else {
      group.ok = false;
      group.isDamaged ||= entry.corrupt;
      this.store.unpin(entry);
    }
    group.loading--;
    this.settle(peer, groupId, group);
  }

  onWriteEnd(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    const records = body.u32();
    const group = this.groupOf(peer, groupId);
    if (!body.finished) return false;
    group.expected = records;
    this.settle(peer, groupId, group);
    return true;
  }

  /** How a call of our client ends if we can confirm the group, whose coordinator needs nobody else. */
  onWriteAnswer(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    const answer = { call: body.u32(), text: body.latin1() };
    if (!body.finished) return false;
    const group =
      this.incoming.get(peer)?.get(groupId) ??
      this.acksDue.find((due) => due.groupId === groupId && due.peer === peer)?.group;
    // Confirmed already: the coordinator answers when it hears of it.
    if (group === undefined) return true;
    group.answers ??= [];
    group.answers.push(answer);
    return true;
  }

  /** The group is not taken: this node has yet to learn which slots are its own. */
  declineGroup(peer: number, body: FrameReader): boolean {
    const groupId = body.u32();
    body.u32();
    if (!body.finished) return false;
    this.acknowledge(peer, groupId, HintAnswer.No);
    return true;
  }

  /** A newer record for us, from a read that saw we lacked it. */
  onRepair(body: FrameReader): boolean {
    return this.takeRecord(body, -1, 0, undefined, null);
  }

  /** Gives up on groups begun at `limitMs` or before: their end was lost, and whoever sent them has stopped waiting. */
  expire(limitMs: number): void {
    this.backlog.tick();
    this.bases.expire(limitMs);
    this.reads.sendWaiting(limitMs);
    for (const [peer, open] of this.incoming) {
      for (const [id, group] of open) {
        if (group.startedMs > limitMs) break;
        open.delete(id);
      }
      this.incoming.set(peer, renewed(open));
    }
  }

  /** Groups on their way in, for INFO. */
  get openGroups(): number {
    let count = this.acksDue.length;
    for (const open of this.incoming.values()) count += open.size;
    return count;
  }

  /** What the peer had begun is void: its coordinator counts us as not having answered. */
  peerDown(peer: number): void {
    this.incoming.delete(peer);
    this.bases.peerDown(peer);
    this.reads.peerDown(peer);
    this.acksDue = this.acksDue.filter((due) => due.peer !== peer);
  }

  commitEnds(seq: number, error: Error | null): void {
    if (error !== null) this.doubt();
    if (this.acksDue.length === 0) return;
    const due = this.acksDue;
    this.acksDue = [];
    for (const ack of due) {
      if (ack.group.seq > seq) this.acksDue.push(ack);
      else this.confirm(ack.peer, ack.groupId, ack.group);
    }
  }

  /** Any group of which something was applied may have lost it, also one whose end, or whose last record, is still to come. */
  private doubt(): void {
    for (const open of this.incoming.values()) for (const group of open.values()) group.mistrust();
    for (const { group } of this.acksDue) group.mistrust();
  }

  /** A disk that is behind takes no new group: it is sent again, or hints bring it. A begun group is taken whole. */
  private turnsAway(group: IncomingGroup | undefined): boolean {
    if (group === undefined) return this.backlog.isFull;
    if (group.received === 1) group.isTurnedAway = this.backlog.isFull;
    return group.isTurnedAway;
  }

  private takeRecord(
    body: FrameReader,
    peer: number,
    groupId: number,
    group: IncomingGroup | undefined,
    fallbackFor: number | null,
  ): boolean {
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const bytes = body.bytes(body.left);
    if (!body.ok || slot >= SLOTS) return false;
    const record = decodeRecord(fnv1a(key), this.store.writers, bytes, 0, bytes.length);
    if (record === CORRUPT) return false;
    if (group !== undefined) group.received++;
    if (this.turnsAway(group) || !this.admitClock(record)) {
      if (group !== undefined) group.ok = false;
      return true;
    }
    const topology = this.context.topology();
    // A late repair for somebody who no longer stands in, or a hint for a replica of before: nobody would ever take it from here.
    if (topology.isReplica[slot] === 0 && (group === undefined || group.isHint)) {
      if (group !== undefined) group.ok = false;
      return true;
    }
    const entry = this.store.pin(db, slot, key);
    const replica = fallbackFor ?? NO_HINT;
    if (entry.record !== undefined) {
      this.takeIn(entry, record, group, replica, bytes);
      return true;
    }
    if (group !== undefined) group.loading++;
    const { length } = bytes;
    this.backlog.loadingBytes += length;
    const waiter: LoadWaiter = {
      loaded: () => {
        this.backlog.loadingBytes -= length;
        // One that could not be read may hold more.
        const isRead = entry.record !== undefined;
        const isDamaged = !isRead && entry.corrupt;
        if (isRead) this.takeIn(entry, record, group, replica);
        else this.store.unpin(entry);
        if (group === undefined) return;
        // While it was read the ring may have gone on: who makes sure of the slot has not seen what comes only now.
        if (!isRead || this.context.topology().isPast(group.epoch)) group.ok = false;
        if (isDamaged) group.isDamaged = true;
        group.loading--;
        this.settle(peer, groupId, group);
      },
    };
    this.store.loadWhole(entry, waiter);
    return true;
  }

  /** In one turn, so that record and hint are in the log together or not at all. */
  private takeIn(
    entry: RecordEntry,
    incoming: KeyRecord,
    group: IncomingGroup | undefined,
    hintFor: number,
    encoded?: Buffer,
  ): void {
    if (hintFor === NO_HINT || this.keepHint(hintFor, entry, group!))
      this.apply(entry, incoming, group, encoded);
    else this.store.unpin(entry);
  }

  private apply(
    entry: RecordEntry,
    incoming: KeyRecord,
    group: IncomingGroup | undefined,
    encoded: Buffer | undefined,
  ): void {
    if (applyRecord(this.store, entry, incoming, encoded)) this.counters.applied++;
    if (group?.isHint === false) this.written++;
    // Unchanged is not yet durable: the version may have come moments ago and still be on its way to the log.
    if (group !== undefined && entry.dirtySeq > group.seq) group.seq = entry.dirtySeq;
    this.store.unpin(entry);
  }

  /** The hint is in the log before the group is acknowledged. */
  private keepHint(replica: number, entry: RecordEntry, group: IncomingGroup): boolean {
    const kept = this.hints.keep(replica, entry);
    if (kept) group.seq = Math.max(group.seq, this.store.currentSeq);
    else group.ok = false;
    return kept;
  }

  private admitClock(record: Pick<KeyRecord, 'context'>): boolean {
    if (this.hlc.observeAll(record.context, this.context.clock.now())) return true;
    this.counters.driftRefused++;
    this.context.log.warn(
      { hlc: highestOf(record.context) },
      'refused a version from a clock too far ahead of ours',
    );
    return false;
  }

  private settle(peer: number, groupId: number, group: IncomingGroup): void {
    if (group.expected < 0 || group.loading > 0) return;
    const open = this.incoming.get(peer);
    // The connection the group came over may have ended meanwhile.
    if (open?.get(groupId) !== group) return;
    open.delete(groupId);
    if (group.isTurnedAway && !group.isHint && this.backlog.defer(peer, groupId)) return;
    if (group.received !== group.expected) group.ok = false;
    if (group.seq <= this.store.committedSeq) return this.confirm(peer, groupId, group);
    this.acksDue.push({ peer, groupId, group });
    this.store.hurry();
  }

  /** Tells the coordinator, and of the calls whose answers came with the group, as many as the acknowledgement has room for. */
  private confirm(peer: number, groupId: number, group: IncomingGroup): void {
    const answers = group.ok ? (group.answers ?? []).slice(0, MOST_TOLD) : [];
    for (const { call, text } of answers) this.answered(peer, call, text);
    this.acknowledge(peer, groupId, group.answer + answers.length);
  }

  private acknowledge(peer: number, groupId: number, answer: number): void {
    const out = this.context.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(groupId < FIRST_HINT ? Message.WriteAck : Message.HintAck);
    out.u32(groupId % FIRST_HINT);
    out.u8(answer);
    out.end();
  }

  private groupOf(peer: number, groupId: number, epoch = NEVER_PAST): IncomingGroup {
    let open = this.incoming.get(peer);
    if (open === undefined) {
      open = new Map();
      this.incoming.set(peer, open);
    }
    let group = open.get(groupId);
    if (group === undefined) {
      if (open.size >= MAX_OPEN_GROUPS) open.delete(open.keys().next().value!);
      group = new IncomingGroup(groupId >= FIRST_HINT, epoch, this.context.clock.elapsed());
      open.set(groupId, group);
    }
    return group;
  }
}
