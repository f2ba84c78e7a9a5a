import type { RecordEntry } from '../../storage/records/index.js';
import { type KeyRecord, payloadBytes } from '../../storage/values/index.js';
import type { Fallback } from '../ring/index.js';
import { type IncomingCall, Message, renewed } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import type { CoordinatorContext } from './coordinator-options.js';
import { DeferredGroups, lossesOf } from './deferred-groups.js';
import type { Hints } from './hints.js';
import { JointWrites } from './joint-writes.js';
import { RecordSender } from './large/record-sender.js';
import { comesInParts } from './large/sides.js';
import type { Operation } from './operation.js';
import type { PeerRoom } from './peer-room.js';
import { WriteGroup } from './write-group.js';

/**
 * If a group commit takes longer than this many ms, later writes are sent to the peers without waiting for
 * it. Shorter waits pay off through larger batches.
 */
const SLOW_COMMIT_MS = 40;
/**
 * A shipment with more bytes is not sent ahead of its commit, because its records would have to be encoded in
 * one turn.
 */
const MAX_AHEAD_BYTES = 4 * 1024 * 1024;
/**
 * A shipment with a longer collection is not sent ahead of its commit. The whole collection would be sent,
 * instead of only its change.
 */
const MAX_AHEAD_COLLECTION_BYTES = 64 * 1024;

/**
 * Manages all shipments. Writes are gathered during a turn, and sent to the replicas while the local group
 * commit goes to the disk. Then the acknowledgements are counted. If a slow disk delays the next group
 * commit, its writes are sent ahead of it.
 *
 * Promise: if a replica has not confirmed a shipment when that ends, this node or the replica's fallback
 * stores hints for it, unless there is no room for more hints.
 */
export class WriteGroups {
  private gathering = new Map<object, WriteGroup>();
  private sent = new Map<number, WriteGroup>();
  private readonly deferred: DeferredGroups;
  private readonly joint = new JointWrites();
  private groupsOfSeq = new Map<number, WriteGroup[]>();
  /** Shipments that were sent before their local group commit began. */
  private ahead: WriteGroup[] = [];
  /** When the running group commit began, or -1 if none is running. */
  private commitBeganMs = -1;
  private readonly sender: RecordSender;

  constructor(
    private readonly context: CoordinatorContext,
    private readonly hints: Hints,
    private readonly room: PeerRoom,
    private readonly elapsedMs: () => number,
    /** Returns how many replicas must confirm the operation's writes under the current ring. */
    private readonly neededBy: (operation: Operation) => number,
  ) {
    this.sender = new RecordSender(context.store.writers);
    this.deferred = new DeferredGroups(context, room, {
      send: (group, peer, entries) => this.sendLate(group, peer, entries),
      giveUp: (group, peer) => this.answer(group, peer, false),
    });
  }

  get underWay(): number {
    return this.sent.size;
  }

  /**
   * Replicates a record that was stored in this turn, without any operation waiting for the confirmations.
   */
  spread(entry: RecordEntry): void {
    if (stateOf(entry).replicate !== null) return;
    const group = this.groupFor(entry.slot);
    stateOf(entry).replicate = group;
    group.entries.push(entry);
  }

  /** Adds an entry that the running operation has just written to that operation's shipment. */
  carry(operation: Operation, entry: RecordEntry): void {
    const gathered = stateOf(entry).replicate as WriteGroup | null;
    const topology = this.context.topology();
    operation.group ??= gathered?.epoch === topology.epoch ? gathered : this.groupFor(entry.slot);
    const group = operation.group as WriteGroup;
    if (topology.setOf(entry.slot) !== topology.setOf(group.slot))
      return this.carryApart(operation, entry, gathered);
    if (stateOf(entry).replicate === group) return;
    if (stateOf(entry).replicate === null) {
      stateOf(entry).replicate = group;
      group.entries.push(entry);
      return;
    }
    // The entry is already in another shipment. If the ring has changed since, redistribute that shipment by
    // the new replicas.
    const before = stateOf(entry).replicate as WriteGroup;
    if (before.epoch !== group.epoch) this.handOn(before, (slot) => this.groupFor(slot));
    // A member came or went during this turn. Merge the two shipments, so that their writes are confirmed
    // together.
    const other = stateOf(entry).replicate as WriteGroup;
    if (other !== group) this.handOn(other, () => group);
  }

  /**
   * Adds an entry whose replicas differ from those of the operation's earlier keys. The operation then waits
   * for several shipments.
   */
  private carryApart(operation: Operation, entry: RecordEntry, gathered: WriteGroup | null): void {
    if (gathered === null) this.spread(entry);
    else if (gathered.epoch !== operation.group!.epoch) this.handOn(gathered, (slot) => this.groupFor(slot));
    const group = stateOf(entry).replicate as WriteGroup;
    if (this.joint.join(operation, group)) group.add(operation);
  }

  private handOn(group: WriteGroup, groupOf: (slot: number) => WriteGroup): void {
    this.gathering.delete(group.set);
    group.handOn(groupOf, this.neededBy);
  }

  /**
   * Called when the store begins a group commit. The gathered shipments are assigned to it, and are sent as
   * its records are encoded.
   */
  commitBegins(seq: number): void {
    this.commitBeganMs = this.elapsedMs();
    if (this.gathering.size === 0 && this.ahead.length === 0) return;
    this.groupsOfSeq.set(seq, [...this.ahead, ...this.gathering.values()]);
    this.gathering.clear();
    this.ahead = [];
  }

  /**
   * If the local disk is slow, sends the gathered shipments before their group commit, so that the peers can
   * form a quorum without this node. The local commit follows and counts as usual. Call this several times a
   * second.
   */
  sendAhead(): void {
    if (this.commitBeganMs === -1 || this.elapsedMs() - this.commitBeganMs < SLOW_COMMIT_MS) return;
    for (const [set, group] of this.gathering) {
      if (!maySendAhead(group)) continue;
      this.gathering.delete(set);
      this.ahead.push(group);
      for (const entry of group.entries) {
        // Later writes of this key go into a new shipment.
        stateOf(entry).replicate = null;
        const bytes = this.sender.whole(entry.record!, entry.hash);
        if (bytes !== undefined) this.sendRecord(group, entry, bytes);
        else for (const peer of participants(group)) group.cutOff.add(peer);
      }
      this.sendEnds(group);
    }
  }

  /**
   * Called for each record of the group commit, with its encoding. Sends it to the peers, and stores hints
   * for missing replicas.
   */
  commitRecord(entry: RecordEntry, bytes: Buffer, base: KeyRecord | null): void {
    const topology = this.context.topology();
    const group = stateOf(entry).replicate as WriteGroup | null;
    if (group !== null) {
      stateOf(entry).replicate = null;
      if (bytes.length > 0) this.sendRecord(group, entry, bytes);
      else this.sendLarge(group, entry, base);
      for (const replica of group.set.missing) this.hints.keep(replica, entry);
      if (group.set.fallbackFor !== -1) this.hints.insist(group.set.fallbackFor, entry);
    }
    // A record on a node that is not its replica must have a hint, unless the slot is moving to this node.
    if (!topology.ownsRows(entry.slot) && !this.hints.secure(entry))
      this.hints.insist(topology.replicas(entry.slot)[0], entry);
  }

  /**
   * Called when all records of the group commit have been queued for the peers. Sends the end marker of each
   * shipment.
   */
  commitSent(seq: number): void {
    const groups = this.groupsOfSeq.get(seq);
    if (groups === undefined) return;
    for (const group of groups) {
      if (group.isSent) continue;
      for (const entry of group.entries)
        if (stateOf(entry).replicate === group) stateOf(entry).replicate = null;
      this.sendEnds(group);
    }
  }

  commitEnds(seq: number, error: Error | null): void {
    this.commitBeganMs = -1;
    const groups = this.groupsOfSeq.get(seq);
    if (groups === undefined) return;
    const { self } = this.context.topology();
    for (const group of groups) {
      if (group.countsSelf) group.answer(self, error === null, error);
      if (error === null && group.isSent)
        group.answerAhead((call, answer) => this.sendAnswer(group, call, answer));
      this.dropIfOver(group);
    }
    this.groupsOfSeq.delete(seq);
  }

  /**
   * Handles a peer's acknowledgement. Returns false if no such shipment is under way. `told` is the number of
   * client replies that the peer has delivered itself.
   */
  acknowledged(peer: number, groupId: number, ok: boolean, told = 0): boolean {
    const group = this.sent.get(groupId);
    if (group === undefined) return false;
    if (told > 0) group.told(peer, told);
    this.answer(group, peer, ok);
    return true;
  }

  /**
   * Defers a shipment that the peer refused because its disk is behind. Returns false if no such shipment is
   * under way.
   */
  turnedAway(peer: number, groupId: number): boolean {
    const group = this.sent.get(groupId);
    if (group === undefined) return false;
    if (group.acks.hasAnswered(peer) || group.deferred.includes(peer)) return true;
    this.room.groupEnded(peer);
    group.defer(peer);
    this.deferred.add(group);
    this.dropIfOver(group);
    return true;
  }

  /** Sends deferred shipments to the peers that have room again. */
  sendDeferred(): void {
    this.deferred.look();
  }

  /**
   * Returns how long the oldest shipment has waited for the peer's answer, in ms, or 0 if none is waiting.
   */
  waitsFor(peer: number): number {
    if (this.room.openGroups(peer) === 0) return 0;
    for (const group of this.sent.values())
      if (takesPart(group, peer) && !group.acks.hasAnswered(peer)) return this.elapsedMs() - group.sentMs;
    return 0;
  }

  /** Counts a member that is down as having refused all shipments that it has not answered. */
  peerDown(peer: number): void {
    for (const group of [...this.sent.values()]) if (takesPart(group, peer)) this.answer(group, peer, false);
  }

  /**
   * Ends the shipments and operations that have timed out, and returns the number of those operations. Call
   * this several times a second.
   */
  expire(now: number, cutoff: number, timeoutMs: number): number {
    this.gathering = renewed(this.gathering);
    this.sent = renewed(this.sent);
    this.groupsOfSeq = renewed(this.groupsOfSeq);
    let late = 0;
    // These writes wait behind a group commit that is stuck. They have run and will still be sent, so they
    // time out in doubt.
    for (const group of this.gathering.values()) late += group.giveUp(cutoff, now + timeoutMs);
    for (const group of this.sent.values()) {
      late += group.giveUp(cutoff, now + timeoutMs);
      // Progress in the cluster extends the timeout only while a client waits. Otherwise shipments would pile
      // up behind a lagging replica.
      if (group.sentMs + timeoutMs > (group.waiting > 0 ? cutoff : now)) continue;
      this.sent.delete(group.id);
      late += group.waiting;
      group.expire();
      for (const peer of participants(group)) {
        if (group.acks.hasAnswered(peer)) continue;
        if (!group.endDeferral(peer)) this.room.groupEnded(peer);
        this.missed(group, peer);
      }
    }
    return late;
  }

  private groupFor(slot: number): WriteGroup {
    const { epoch } = this.context.topology();
    const set = this.context.topology().setOf(slot);
    let group = this.gathering.get(set);
    if (group === undefined) {
      group = new WriteGroup(
        this.context.requests.next(),
        set,
        epoch,
        slot,
        this.joint,
        lossesOf(this.context.store),
      );
      this.gathering.set(set, group);
    }
    return group;
  }

  private sendRecord(group: WriteGroup, entry: RecordEntry, bytes: Buffer): void {
    const { self } = this.context.topology();
    this.countRecord(group);
    for (const peer of group.set.peers) this.send(peer, null, group, entry, bytes);
    for (const place of group.set.fallbacks)
      if (place.member !== self) this.send(place.member, place, group, entry, bytes);
  }

  /** Sends a write of a large collection, as one change per sibling. */
  private sendLarge(group: WriteGroup, entry: RecordEntry, base: KeyRecord | null): void {
    const { peers, fallbacks } = group.set;
    // Do not compute the changes if there is no peer to send them to.
    if (peers.length + fallbacks.length === 0) return;
    const { self } = this.context.topology();
    this.sender.written(entry.record!, base, entry.hash, ({ form, bytes }) => {
      this.countRecord(group);
      const isChange = form === 'change';
      for (const peer of peers) this.send(peer, null, group, entry, bytes, isChange);
      for (const place of fallbacks)
        if (place.member !== self) this.send(place.member, place, group, entry, bytes, isChange);
    });
  }

  /**
   * Counts a record of the shipment. Room is checked only for the first record, so a peer is sent all records
   * or none.
   */
  private countRecord(group: WriteGroup): void {
    if (group.records++ > 0) return;
    const { self } = this.context.topology();
    for (const peer of group.set.peers) if (this.isCrowded(peer)) group.defer(peer);
    for (const { member } of group.set.fallbacks)
      if (member !== self && this.isCrowded(member)) group.defer(member);
  }

  private sendLate(group: WriteGroup, peer: number, entries: readonly RecordEntry[]): void {
    const place = group.set.fallbacks.find(({ member }) => member === peer) ?? null;
    group.endDeferral(peer);
    for (const entry of entries) {
      const { form, bytes } = this.sender.hinted(entry.record!, entry.hash);
      this.send(peer, place, group, entry, bytes, form !== 'whole');
    }
    this.sendEnd(group, peer, entries.length);
  }

  private sendEnds(group: WriteGroup): void {
    const { self } = this.context.topology();
    group.isSent = true;
    group.sentMs = this.elapsedMs();
    this.sent.set(group.id, group);
    if (group.deferred.length > 0) this.deferred.add(group);
    for (const peer of group.set.peers) this.sendEnd(group, peer);
    for (const { member } of group.set.fallbacks) if (member !== self) this.sendEnd(group, member);
    this.dropIfOver(group);
  }

  private send(
    peer: number,
    place: Fallback | null,
    { id, epoch, cutOff, deferred }: WriteGroup,
    entry: RecordEntry,
    bytes: Buffer,
    isChange = false,
  ): void {
    if (cutOff.has(peer) || deferred.includes(peer)) return;
    const out = this.isOpen(peer) ? this.context.transport.writer(peer, true) : undefined;
    if (out === undefined) return void cutOff.add(peer);
    out.begin();
    out.u8(isChange ? Message.WriteChange : place === null ? Message.Write : Message.WriteHinted);
    out.u32(id);
    out.u32(epoch);
    if (place === null && isChange) out.latin1('');
    if (place !== null) out.latin1(this.context.topology().members[place.replica].name);
    out.u8(entry.db);
    out.u16(entry.slot);
    out.latin1(entry.key);
    out.bytes(bytes);
    if (!out.end()) cutOff.add(peer);
  }

  private sendAnswer(group: WriteGroup, { from, id }: IncomingCall, answer: string): boolean {
    const { transport } = this.context;
    if (!this.isOpen(from) || group.cutOff.has(from) || group.deferred.includes(from)) return false;
    const out = transport.writer(from, true);
    if (out === undefined) return false;
    out.begin();
    out.u8(Message.WriteAnswer);
    out.u32(group.id);
    out.u32(id);
    out.latin1(answer);
    return out.end();
  }

  private sendEnd(group: WriteGroup, peer: number, records = group.records): void {
    if (group.deferred.includes(peer) || group.acks.hasAnswered(peer)) return;
    const out =
      this.isOpen(peer) && !group.cutOff.has(peer) ? this.context.transport.writer(peer, true) : undefined;
    this.room.groupSent(peer);
    if (out !== undefined) {
      out.begin();
      out.u8(Message.WriteEnd);
      out.u32(group.id);
      out.u32(records);
      if (out.end()) return;
    }
    this.answer(group, peer, false);
  }

  /**
   * Whether the peer counts as alive. A peer that was declared down may still be connected, but no further
   * `peerDown` would end the wait for it.
   */
  private isOpen(peer: number): boolean {
    return this.context.topology().alive[peer] === 1;
  }

  private isCrowded(peer: number): boolean {
    return this.isOpen(peer) && !this.room.has(peer);
  }

  private answer(group: WriteGroup, peer: number, ok: boolean): void {
    if (group.answer(peer, ok)) {
      if (!group.endDeferral(peer)) this.room.groupEnded(peer);
      if (!ok) this.missed(group, peer);
    }
    this.dropIfOver(group);
  }

  private missed(group: WriteGroup, peer: number): void {
    const replica = group.replicaBehind(peer);
    for (const entry of group.entries) this.hints.keep(replica, entry);
  }

  private dropIfOver(group: WriteGroup): void {
    // If no client waits any more, the deferred peers get hints instead of the shipment.
    if (group.waiting === 0) for (const peer of group.deferred) this.answer(group, peer, false);
    if (!group.acks.complete) return;
    this.sent.delete(group.id);
    group.expire();
  }
}

function participants({ set }: WriteGroup): number[] {
  return [...set.peers, ...set.fallbacks.map(({ member }) => member)];
}

function takesPart(group: WriteGroup, peer: number): boolean {
  return group.set.peers.includes(peer) || group.set.fallbacks.some(({ member }) => member === peer);
}

/**
 * Whether the shipment may be sent before its local commit. It must be small, and need no local hint: a hint
 * must be logged with its records, so that a crash cannot lose it.
 */
function maySendAhead({ set, entries }: WriteGroup): boolean {
  if (set.missing.length > 0 || set.fallbackFor !== -1) return false;
  let bytes = 0;
  for (const { record } of entries) {
    if (record == null) return false;
    const length = payloadBytes(record);
    if (length > MAX_AHEAD_COLLECTION_BYTES && comesInParts(record)) return false;
    bytes += length;
  }
  return bytes <= MAX_AHEAD_BYTES;
}
