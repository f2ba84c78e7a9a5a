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
  type TimeScale,
} from '../../storage/values/index.js';
import type { Forgotten } from '../membership/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message, type PeerCall, PeerCalls, type PeerId } from '../rpc/index.js';
import { digestA, digestB, highestHlc } from '../versions/index.js';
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
  /** How long to wait for a member's answer, in ms. */
  readonly requestTimeout: () => number;
  /**
   * Whether this node's clock can be trusted (see `OwnClock`). If a tombstone is forgotten too early, an old
   * backup can bring the key back.
   */
  readonly isClockRight: () => boolean;
}

/**
 * Number of passes over the tombstone index per grace period. The next two constants bound the pause between
 * passes.
 */
const PASSES_PER_GRACE = 16;
const SHORTEST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 600_000;
/**
 * With `gc-grace auto`, no tombstone is collected for this many ms after a member has come up or the ring has
 * changed. By then no member can have missed the outcome of a pending proposal.
 */
const ALL_UP_MS = 10_000;
/**
 * At a high delete rate, a pass starts at the first index row that the previous pass left, but at most this
 * many ms before that pass's end. This saves the engine from skipping many deleted rows. Older rows wait for
 * a full pass, once per `USUAL_GRACE_MS`.
 */
const LOOK_BACK_MS = 10_000;
/**
 * At a high delete rate, other replicas skip an index row for this many ms after it is due, so that the
 * coordinator handles it first.
 */
const COORDINATOR_FIRST_MS = 2000;
/**
 * Limit on the total size of the records in one round, which stay in memory until all members have answered.
 * The last record may exceed it.
 */
const ROUND_BYTES = 4 << 20;
/** Bytes of the tombstone index that one disk read fetches. */
const AHEAD_BYTES = 256 * 1024;

/**
 * A tombstone to forget, or a record whose long context is to be pruned. This node coordinates its key, its
 * grace period is over, and its entry is pinned.
 */
interface Candidate {
  readonly entry: RecordEntry;
  readonly record: KeyRecord;
  /** The key of the candidate's row in the tombstone index. */
  readonly row: Buffer;
  readonly since: number;
  /**
   * The tombstone's context in the form that `ForgottenDots` stores. It is set once all members have agreed,
   * but not for a live record or on a single node.
   */
  dots?: readonly number[];
  /** True as long as no member has refused this candidate. */
  agreed: boolean;
}

/**
 * One exchange with the members. It asks whether they agree to the candidates or, if `drop` is set, tells
 * them to drop or prune these.
 */
interface Round {
  readonly drop: boolean;
  readonly candidates: readonly Candidate[];
}

/** A request to one member. Its answer has one verdict per candidate, in the same order. */
interface Asked extends PeerCall {
  readonly candidates: readonly Candidate[];
}

/**
 * Removes tombstones for good, and prunes from live records the writers that have no version left
 * (`storage/values/collectable.ts`). A key's first replica does this from its tombstone index, after the
 * grace period. It does so only while all members are up and no slot is moving, because a node that copies a
 * slot must not receive what is being forgotten.
 *
 * Promise: a tombstone is removed only if every replica holds the same tombstone or nothing, and no other
 * member holds anything of the key. So no old value is left that could come back (the bug of riak_kv#1094).
 * The other replicas drop it first, and confirm that. A write in the meantime runs on this node, which still
 * knows what the new version has to cover. After any failure the tombstone remains on some node and spreads
 * again.
 *
 * A context is pruned on the same terms, because its entry for a writer also suppresses that writer's old
 * versions (riak_core#613). If only some replicas prune it, merging restores the entry.
 */
export class TombstoneCollector {
  readonly messages = [Message.TombstoneAsk, Message.TombstoneAnswer];
  readonly counters = { reaped: 0, pruned: 0, refused: 0, staleRows: 0 };
  private readonly judge: TombstoneVote;
  private readonly calls: PeerCalls<Asked>;
  private walking = false;
  private stopped = false;
  private round: Round | null = null;
  /** The index row at which the current pass continues; null between passes. */
  private cursor: Buffer | null = null;
  /**
   * The current pass covers the index times between `from` and `until`. `firstLeft` is the time of the first
   * row that it has left for later. All are times of the hybrid clock, in Unix ms.
   */
  private from = 0;
  private until = 0;
  private firstLeft = 0;
  /**
   * The folder marks (see `FolderMarks`) of this node and of the members that have answered in this round, by
   * node id. A copy of a data folder with a lower mark will count as old. It is null on a single node.
   */
  private marks: Record<string, number> | null = null;
  /**
   * The folder marks (see `FolderMarks`) and the highest clock reading of the records being collected, as the
   * JSON of a `Forgotten`. It is sent with the order to drop the tombstones.
   */
  private note = '';
  private wholeWalkAt = 0;
  private disturbedAt = Number.NEGATIVE_INFINITY;
  private pauseUntilMs = 0;
  /**
   * The wall-clock time of the last tick, in Unix ms. `elapsedMs` is its monotonic time, which is used for
   * waiting.
   */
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

  private get timeScale(): TimeScale {
    return this.context.store.writers.timeScale;
  }

  private get mayCollect(): boolean {
    const { ring, peers, alive } = this.context.topology();
    if (this.options.grace.isShort && this.elapsedMs - this.disturbedAt < ALL_UP_MS) return false;
    return ring.phase === 'stable' && peers.every((peer) => alive[peer] === 1) && this.options.isClockRight();
  }

  /**
   * Continues an unfinished pass at once instead of at the next tick, so that collection can keep up with the
   * rate of deletes.
   */
  private goOn(): void {
    if (this.cursor !== null) this.walk();
  }

  /** Reads the next batch of due rows from the tombstone index. */
  private walk(): void {
    if (this.walking || this.stopped || this.context.store.writeError !== null || !this.mayCollect) return;
    this.walking = true;
    if (this.cursor === null) this.beginWalk();
    const { from, to } = tombstoneRange(this.until, this.from);
    const iterator = this.context.store.iterate({ from: this.cursor ?? from, to, aheadBytes: AHEAD_BYTES });
    iterator.next(KEYS_PER_ASK, (error, rows, finished) => {
      iterator.close(() => {
        if (!this.stopped) this.pickCandidates(error === null ? rows : [], error !== null || finished);
      });
    });
  }

  private beginWalk(): void {
    const { grace } = this.options;
    const isWhole = !grace.isHurried || this.elapsedMs >= this.wholeWalkAt;
    if (isWhole) this.wholeWalkAt = this.elapsedMs + USUAL_GRACE_MS;
    this.from = isWhole ? 0 : Math.max(this.firstLeft, this.until - LOOK_BACK_MS);
    this.until = Math.max(0, this.timeScale.hybridMs(this.nowMs - grace.ms));
    this.firstLeft = this.until;
  }

  /**
   * Picks the candidates among these index rows, and starts a round for them. `areLast` means that the pass
   * has no further rows.
   */
  private pickCandidates(rows: readonly Entry[], areLast: boolean): void {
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
      } else if (this.waitsLonger(entry)) this.postpone(row);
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

  /**
   * Notes that an index row with this time stays, so that the next pass starts early enough to see it. A row
   * that is more than `LOOK_BACK_MS` overdue waits for the next full pass instead.
   */
  private leave(since: number): void {
    if (since >= this.until - LOOK_BACK_MS) this.firstLeft = Math.min(this.firstLeft, since);
  }

  /** Moves the cursor past this index row. null ends the pass and starts the pause before the next one. */
  private visitedUpTo(row: Buffer | null): void {
    this.cursor = row === null ? null : Buffer.concat([row, NEXT]);
    const pause = this.options.grace.ms / PASSES_PER_GRACE;
    if (row === null)
      this.pauseUntilMs = this.elapsedMs + Math.max(SHORTEST_PAUSE_MS, Math.min(LONGEST_PAUSE_MS, pause));
  }

  /**
   * Whether the record is live and too young for its context to be pruned: with `gc-grace auto` that takes
   * three days. `ForgottenDots` cannot replace a pruned context, and a context takes little space.
   */
  private waitsLonger({ record }: RecordEntry): boolean {
    const { grace } = this.options;
    return grace.isShort && record != null && !isGone(record) && this.ageOf(record) < grace.longMs;
  }

  private postpone({ key, value }: Entry): void {
    const { store } = this.context;
    const { slot, db, hash, key: name } = parseTombstoneKey(key);
    const { longMs } = this.options.grace;
    const since = tombstoneSince(this.timeScale.hybridMs(this.nowMs + longMs), longMs);
    store.putRow(tombstoneKey(since, dataKey(slot, db, hash, name)), value);
    store.putRow(key, null);
  }

  /**
   * Returns the record's age in ms by its hybrid clock, which never goes back. The time in the index is less
   * reliable, since this node's clock may have been behind.
   */
  private ageOf(record: KeyRecord): number {
    return this.nowMs - this.timeScale.timeOf(highestHlc(record));
  }

  private isDue(entry: RecordEntry): boolean {
    const { firstLive, self } = this.context.topology();
    if (firstLive[entry.slot] !== self || !isSettled(this.context.store, entry)) return false;
    return this.ageOf(entry.record!) >= this.options.grace.ms;
  }

  /**
   * Syncs the local disk and then starts the round. This node's tombstones must survive a power loss before
   * other replicas drop theirs.
   */
  private prepare(candidates: readonly Candidate[]): void {
    const { marks } = this.options;
    this.marks = null;
    if (this.context.topology().alone) {
      // Do not raise the folder's mark on a single node. The folder may be an old copy from before the node
      // had peers, which recognise it as old by its low mark.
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

  /**
   * Records the dots and folder marks of the tombstones that are about to be forgotten. Other members do the
   * same when they are told to drop them.
   */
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

  /**
   * Tells the other replicas to drop or prune the candidates to which all members have agreed. This node
   * drops its own copies last.
   */
  private dropElsewhere(candidates: readonly Candidate[]): void {
    const topology = this.context.topology();
    if (this.marks !== null) this.takeNote(candidates, this.marks);
    // Send the folder marks, by which old data folders are recognised, to every member. A node with an old
    // folder may connect to any of them first.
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

  /**
   * Continues once all members have answered. After the vote, it tells the other replicas to drop the agreed
   * candidates. After they have confirmed that, it drops this node's copies.
   */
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

  /** Aborts the current round. Its keys are tried again in the next pass. */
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

/** Whether the index row is outdated, because it was made for another record than the entry holds. */
function isStale({ record }: RecordEntry, newest: Buffer): boolean {
  if (record === undefined) return false;
  return record === null || !isCollectable(record) || newestOf(record) !== newest.readDoubleBE(0);
}
