import type { Entry } from '../../storage/engine/index.js';
import {
  dataKey,
  parseTombstoneKey,
  type RecordEntry,
  sinceOf,
  tombstoneKey,
  tombstoneRange,
  visitRecords,
} from '../../storage/records/index.js';
import {
  afterCollecting,
  isCollectable,
  isGone,
  type KeyRecord,
  newestOf,
} from '../../storage/values/index.js';
import type { Forgotten } from '../membership/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message, type PeerCall, PeerCalls, type PeerId } from '../rpc/index.js';
import { digestA, digestB, highestHlc, hlcToMs } from '../versions/index.js';
import { type Grace, tombstoneSince, USUAL_GRACE_MS } from './grace.js';
import {
  DROP,
  isSettled,
  KEYS_PER_ASK,
  LOADS_AT_ONCE,
  MARKED,
  TombstoneVote,
  type VoteOptions,
} from './tombstone-vote.js';

export interface TombstoneCollectorOptions extends VoteOptions {
  readonly grace: Pick<Grace, 'ms' | 'longMs' | 'isShort' | 'isHurried'>;
  /** How long an answer is waited for, ms. */
  readonly requestTimeout: () => number;
  /** See `OwnClock`: a tombstone forgotten too early lets an old backup bring the key back. */
  readonly isClockRight: () => boolean;
}

/** The index is walked so often in a grace period, but neither more often nor more seldom than this. */
const PASSES_PER_GRACE = 16;
const SHORTEST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 600_000;
/** With a short grace all members must have been up for so long, ms: then no proposal is under way that one of them has missed the end of. */
const CALM_MS = 10_000;
/**
 * In a hurry a walk begins at the first row that the walk before has left, but at most so long before its end, ms: the engine has to step over
 * every row that was deleted. Older rows wait for a walk of the whole index, one in `USUAL_GRACE_MS`.
 */
const LOOK_BACK_MS = 10_000;
/** In a hurry other replicas leave a row to the coordinator for so long after it is due, ms. */
const COORDINATOR_FIRST_MS = 2000;
/** What the members are asked about stays in memory until all have answered: no more at once than so many bytes, and one record. */
const ROUND_BYTES = 4 << 20;
/** Of the index, read in one trip to the disk. */
const AHEAD_BYTES = 256 * 1024;

/** A tombstone, or a record with a long context, that this node coordinates and that is old enough. Its entry is pinned. */
interface Candidate {
  readonly entry: RecordEntry;
  readonly record: KeyRecord;
  /** The row of the index that led to it. */
  readonly row: Buffer;
  readonly since: number;
  /** Its context as `ForgottenDots` keeps it, once all have agreed. */
  dots?: readonly number[];
  /** Nobody has said no yet. */
  agreed: boolean;
}

/** Candidates about which members are being asked, or which they are told to drop or prune. */
interface Round {
  readonly drop: boolean;
  readonly candidates: readonly Candidate[];
}

/** What one member is asked about, in this order. */
interface Asked extends PeerCall {
  readonly candidates: readonly Candidate[];
}

/**
 * Forgets deleted keys for good, and in records that live on the writers of whom nothing is left (`storage/values/collectable.ts`). The first replica of a key does it, following its index of tombstones, once the grace has
 * passed, and only while every member of the ring is up, and no slot moves: who copies one must not be handed what is forgotten meanwhile.
 *
 * Promise: a tombstone goes only when every replica holds the very same one or nothing, and no other member holds anything of
 * the key: no old value is left that it would have to hold down (the wound of riak_kv#1094). The others drop it first and
 * say so; a key that is written meanwhile is written by this node, which still knows what the new version has to
 * cover. Whatever goes wrong, a tombstone stays somewhere and spreads again.
 *
 * A context is pruned on the same terms, since it does the same: what it says of a writer without a version holds down that writer's old
 * versions, should they turn up (riak_core#613). Where one replica was told and another was not, merging brings back what was pruned.
 */
export class TombstoneCollector {
  readonly messages = [Message.TombstoneAsk, Message.TombstoneAnswer];
  readonly counters = { reaped: 0, pruned: 0, refused: 0, staleRows: 0 };
  private readonly judge: TombstoneVote;
  private readonly calls: PeerCalls<Asked>;
  private walking = false;
  private stopped = false;
  private round: Round | null = null;
  /** Where the walk goes on; null: from the beginning, once the pause is over. */
  private cursor: Buffer | null = null;
  /** The times of the index that the walk covers, and that of the first row which it has left, Unix ms. */
  private from = 0;
  private until = 0;
  private firstLeft = 0;
  /** By node id, of the folders that have agreed in this round; null on a node that is alone. */
  private marks: Record<string, number> | null = null;
  /** The JSON of what this round forgets. */
  private note = '';
  private wholeWalkAt = 0;
  private disturbedAt = Number.NEGATIVE_INFINITY;
  private pauseUntilMs = 0;
  /** Of the last tick: Unix ms, and for waiting the clock that cannot be set. */
  private nowMs = 0;
  private elapsedMs = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly options: TombstoneCollectorOptions,
  ) {
    this.judge = new TombstoneVote(context, options);
    this.calls = new PeerCalls(context.requests, () => this.abandon());
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    return type === Message.TombstoneAsk ? this.judge.onAsk(peer, body) : this.onAnswer(peer, body);
  }

  peerDown(): void {
    this.abandon();
  }

  peerUp(): void {
    this.disturbedAt = this.context.clock.elapsed();
  }

  ringChanged(): void {
    this.peerUp();
    this.abandon();
  }

  tick(nowMs: number, elapsedMs: number): void {
    this.nowMs = nowMs;
    this.elapsedMs = elapsedMs;
    if (this.round !== null) this.calls.expire(elapsedMs);
    else if (this.cursor !== null || elapsedMs >= this.pauseUntilMs) this.walk();
  }

  stop(): void {
    this.stopped = true;
    this.abandon();
  }

  private get mayCollect(): boolean {
    const { ring, peers, alive } = this.context.topology();
    if (this.options.grace.isShort && this.elapsedMs - this.disturbedAt < CALM_MS) return false;
    return ring.phase === 'stable' && peers.every((peer) => alive[peer] === 1) && this.options.isClockRight();
  }

  /** What is left of the walk does not wait for the next tick: as much may be deleted each second as is written. */
  private goOn(): void {
    if (this.cursor !== null) this.walk();
  }

  /** Looks at the next rows that are due. */
  private walk(): void {
    if (this.walking || this.stopped || this.context.store.writeError !== null || !this.mayCollect) return;
    this.walking = true;
    if (this.cursor === null) this.beginWalk();
    const { from, to } = tombstoneRange(this.until, this.from);
    const iterator = this.context.store.iterate({ from: this.cursor ?? from, to, aheadBytes: AHEAD_BYTES });
    iterator.next(KEYS_PER_ASK, (error, rows, finished) => {
      iterator.close(() => {
        if (!this.stopped) this.look(error === null ? rows : [], error !== null || finished);
      });
    });
  }

  private beginWalk(): void {
    const { grace } = this.options;
    const isWhole = !grace.isHurried || this.elapsedMs >= this.wholeWalkAt;
    if (isWhole) this.wholeWalkAt = this.elapsedMs + USUAL_GRACE_MS;
    this.from = isWhole ? 0 : Math.max(this.firstLeft, this.until - LOOK_BACK_MS);
    this.until = Math.max(0, this.nowMs - grace.ms);
    this.firstLeft = this.until;
  }

  /** `areLast`: there is nothing behind these rows. */
  private look(rows: readonly Entry[], areLast: boolean): void {
    const { store } = this.context;
    const due = rows.flatMap((row) => {
      const { db, slot, key } = parseTombstoneKey(row.key);
      const since = sinceOf(row.key);
      return this.isLeftToCoordinator(slot, since) ? [] : { db, slot, key, since, row };
    });
    const isInUse = this.options.keysInUse();
    const candidates = new Map<RecordEntry, Candidate>();
    let bytes = 0;
    const visit = (entry: RecordEntry, i: number): boolean => {
      const { row, since } = due[i];
      if (candidates.has(entry) || isStale(entry, row.value)) {
        this.counters.staleRows++;
        store.putRow(row.key, null);
      } else if (this.waitsLonger(entry)) this.putOff(row);
      else if (isInUse(entry.key) || !this.isDue(entry)) this.leave(since);
      else {
        store.pin(entry.db, entry.slot, entry.key);
        candidates.set(entry, { entry, record: entry.record!, row: row.key, since, agreed: true });
        bytes += entry.bytes;
      }
      return bytes < ROUND_BYTES;
    };
    const visited = (count: number): void => {
      if (count < due.length) this.visitedUpTo(due[count - 1].row.key);
      else this.visitedUpTo(areLast ? null : rows[rows.length - 1].key);
      if (candidates.size > 0) return this.prepare([...candidates.values()]);
      this.walking = false;
      this.goOn();
    };
    visitRecords(store, due, visit, visited, false, LOADS_AT_ONCE);
  }

  private isLeftToCoordinator(slot: number, since: number): boolean {
    const { firstLive, self } = this.context.topology();
    const isEarly = since > this.until - COORDINATOR_FIRST_MS;
    if (!isEarly || firstLive[slot] === self || !this.options.grace.isHurried) return false;
    this.leave(since);
    return true;
  }

  /** A row of this time stays for the next walk. */
  private leave(since: number): void {
    if (since >= this.until - LOOK_BACK_MS) this.firstLeft = Math.min(this.firstLeft, since);
  }

  /** The next walk begins behind this row; null: after a pause, from the beginning. */
  private visitedUpTo(row: Buffer | null): void {
    this.cursor = row === null ? null : Buffer.concat([row, NEXT]);
    const pause = this.options.grace.ms / PASSES_PER_GRACE;
    if (row === null)
      this.pauseUntilMs = this.elapsedMs + Math.max(SHORTEST_PAUSE_MS, Math.min(LONGEST_PAUSE_MS, pause));
  }

  /** A context is pruned only after the long grace: `ForgottenDots` cannot stand in for it, and it takes little room. */
  private waitsLonger({ record }: RecordEntry): boolean {
    const { grace } = this.options;
    return grace.isShort && record != null && !isGone(record) && this.ageOf(record) < grace.longMs;
  }

  private putOff({ key, value }: Entry): void {
    const { store } = this.context;
    const { slot, db, hash, key: name } = parseTombstoneKey(key);
    const since = tombstoneSince(this.nowMs + this.options.grace.longMs, this.options.grace.longMs);
    store.putRow(tombstoneKey(since, dataKey(slot, db, hash, name)), value);
    store.putRow(key, null);
  }

  /** The index goes by this node's clock alone, which may have been behind when the row was made; the hybrid clock never goes back. */
  private ageOf(record: KeyRecord): number {
    return this.nowMs - hlcToMs(highestHlc(record));
  }

  private isDue(entry: RecordEntry): boolean {
    const { firstLive, self } = this.context.topology();
    if (firstLive[entry.slot] !== self || !isSettled(this.context.store, entry)) return false;
    return this.ageOf(entry.record!) >= this.options.grace.ms;
  }

  /** Our own copy too must outlast a loss of power before anybody drops theirs. */
  private prepare(candidates: readonly Candidate[]): void {
    const { marks } = this.options;
    this.marks = null;
    if (this.context.topology().alone) {
      // The mark of an old copy from before the node had peers must not rise.
      marks.forgetsAlone();
      return this.context.store.sync((error) => this.begin(candidates, error));
    }
    marks.advance((error, mark) => {
      this.marks = { [marks.nodeId]: mark };
      this.begin(candidates, error);
    });
  }

  private begin(candidates: readonly Candidate[], error: Error | null): void {
    this.walking = false;
    const others = this.context.topology().peers;
    if (error !== null || this.stopped || !this.mayCollect) this.giveUp(candidates);
    else this.ask(false, candidates, new Map(others.map((peer) => [peer, candidates])));
  }

  /** Notes what is about to be forgotten. The other members do so when they are told to drop it. */
  private takeNote(candidates: readonly Candidate[], marks: Forgotten['marks']): void {
    const { forgotten } = this.context.store;
    let upTo = 0;
    for (const candidate of candidates) {
      const { entry, record } = candidate;
      upTo = Math.max(upTo, highestHlc(record));
      if (!isGone(record)) continue;
      candidate.dots = forgotten.namesOf(entry, record);
      forgotten.add(candidate.dots);
    }
    this.note = JSON.stringify({ upTo, marks });
    this.options.marks.learn({ upTo, marks });
  }

  /** All were asked and have agreed to these: the other replicas are told to drop or prune them, this node goes last. */
  private dropElsewhere(candidates: readonly Candidate[]): void {
    const topology = this.context.topology();
    if (this.marks !== null) this.takeNote(candidates, this.marks);
    // Every member gets the marks: an old folder may meet any of them first.
    const told = new Map<PeerId, Candidate[]>(
      this.marks === null ? [] : topology.peers.map((peer) => [peer, []]),
    );
    for (const candidate of candidates) {
      for (const replica of topology.replicas(candidate.entry.slot)) {
        if (replica === topology.self) continue;
        const list = told.get(replica);
        if (list === undefined) told.set(replica, [candidate]);
        else list.push(candidate);
      }
    }
    this.ask(true, candidates, told);
  }

  private ask(
    drop: boolean,
    candidates: readonly Candidate[],
    waiting: Map<PeerId, readonly Candidate[]>,
  ): void {
    this.round = { drop, candidates };
    const deadline = this.elapsedMs + this.options.requestTimeout();
    for (const [peer, list] of waiting) {
      const id = this.calls.add({ peer, deadline, candidates: list });
      if (!this.send(peer, id, drop, list)) return this.abandon();
    }
    if (waiting.size === 0) this.answered();
  }

  private send(peer: PeerId, id: number, drop: boolean, candidates: readonly Candidate[]): boolean {
    const { writers } = this.context.store;
    const out = this.context.transport.writer(peer);
    if (out === undefined) return false;
    out.begin();
    out.u8(Message.TombstoneAsk);
    out.u32(id);
    out.u8((drop ? DROP : 0) | (this.marks === null ? 0 : MARKED));
    out.u16(candidates.length);
    for (const { entry, record } of candidates) {
      out.u8(entry.db);
      out.u16(entry.slot);
      out.latin1(entry.key);
      out.u32(digestA(record, writers));
      out.u32(digestB(record, writers));
    }
    if (drop && this.marks !== null) {
      out.u32(candidates.reduce((sum, { dots }) => sum + (dots?.length ?? 0), 0));
      for (const { dots = [] } of candidates) for (const part of dots) out.f64(part);
      out.latin1(this.note);
    }
    return out.end();
  }

  private onAnswer(peer: PeerId, body: FrameReader): boolean {
    const id = body.u32();
    const count = body.u16();
    const verdicts = body.bytes(count);
    const folder = body.left > 0 ? { nodeId: body.latin1(), mark: body.f64() } : undefined;
    if (!body.finished) return false;
    const asked = this.calls.get(peer, id)?.candidates;
    if (asked === undefined) return true;
    if (asked.length !== count) return false;
    if (folder !== undefined && this.marks !== null) this.marks[folder.nodeId] = folder.mark;
    asked.forEach((candidate, i) => {
      if (verdicts[i] !== 1) candidate.agreed = false;
    });
    this.calls.take(peer, id);
    if (this.calls.size === 0) this.answered();
    return true;
  }

  /** Everybody has answered. */
  private answered(): void {
    const { candidates, drop } = this.round!;
    this.round = null;
    const going: Candidate[] = [];
    for (const candidate of candidates) {
      const { entry, record, agreed } = candidate;
      const isFree = drop || this.marks === null || entry.pins === 1;
      if (agreed && isFree && entry.record === record && isSettled(this.context.store, entry))
        going.push(candidate);
      else this.refused(candidate);
    }
    if (going.length > 0 && !drop) return this.dropElsewhere(going);
    for (const { entry, record, row } of going) {
      this.counters[isGone(record) ? 'reaped' : 'pruned']++;
      this.context.store.put(entry, afterCollecting(record));
      this.context.store.putRow(row, null);
    }
    this.release(going);
    this.goOn();
  }

  private refused(candidate: Candidate): void {
    this.counters.refused++;
    this.giveUp([candidate]);
  }

  private giveUp(candidates: readonly Candidate[]): void {
    for (const { since } of candidates) this.leave(since);
    this.release(candidates);
  }

  /** Nothing has become of the round; its keys come up again with the next walk. */
  private abandon(): void {
    if (this.round === null) return;
    this.calls.takeAll();
    this.giveUp(this.round.candidates);
    this.round = null;
  }

  private release(candidates: readonly Candidate[]): void {
    for (const { entry } of candidates) this.context.store.unpin(entry);
  }
}

const NEXT = Buffer.from([0]);

/** The row of the index was made for another record than the entry has. */
function isStale({ record }: RecordEntry, newest: Buffer): boolean {
  if (record === undefined) return false;
  return record === null || !isCollectable(record) || newestOf(record) !== newest.readDoubleBE(0);
}
