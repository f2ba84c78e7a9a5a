import { type HashRange, LEAVES, listRange, type Summaries } from '../../../storage/indexes/index.js';
import {
  INTERNAL_DB,
  isLarge,
  loadAll,
  type RecordEntry,
  type RecordStore,
} from '../../../storage/records/index.js';
import { headOf, type KeyRecord, SLOTS, UNKNOWN } from '../../../storage/values/index.js';
import { mayHaveSides, sidesOf } from '../../replication/index.js';
import type { FrameReader, PeerId, PeerTime } from '../../rpc/index.js';
import { type AskedRange, AskedRanges } from './asked-ranges.js';
import { around, type Found, walkHashes } from './hash-walk.js';
import type { Intake, Taken } from './intake.js';
import { NAMES_DATABASE } from './leaf-compare.js';
import { GROUPS, type SharedSlots, SLOTS_PER_GROUP } from './shared-slots.js';
import type { TreeSnapshots } from './tree-snapshots.js';
import {
  Ask,
  areRising,
  Depth,
  End,
  MAX_HASHES,
  MAX_PLACES,
  type Offer,
  type Out,
  type SentRecord,
  type Wire,
} from './wire.js';
import { type Done, LISTED, type Worker } from './worker.js';

/** Requests of one peer under way at once; more is nonsense. */
const MAX_OPEN = 64;
/** An answer with records ends after so many bytes; the rest is asked for again. */
export const RECORD_BYTES = 1 << 20;
/** or so many of them, so that a pace is kept by small ones as well. */
export const RECORDS_AT_ONCE = 512;
/** Whoever waits for an answer is told so often that it is being worked on. */
const WORKING_EVERY_MS = 1000;
/** A peer that was silent for so long has ended its session, and another may begin one. */
const SESSION_ENDS_MS = 3000;

/** Records that a peer pushes, until all are in our log. */
interface Push {
  received: number;
  /** Said by the peer at the end; -1 before that. */
  expected: number;
  taking: number;
  changed: number;
  /** Records that could not be taken. */
  failed: number;
  /** What was taken may not have come into the log. */
  doubtful: boolean;
  seq: number;
  /** When the peer was told last that it is being worked on: large collections are fetched. */
  signAt: number;
}

interface PeerState {
  /** Requests being worked on, with the time of the last sign of it. */
  readonly open: Map<number, number>;
  /** Those of them that wait to be read whole, for either worker. */
  readonly whole: ReadonlyMap<Worker, AskedRanges>;
  readonly pushes: Map<number, Push>;
}

/** Keys that slots on the move have brought since the start: */
export interface StreamedKeys {
  /** those this node had nothing of, */
  added: number;
  /** and those it had another record of: written while they moved, or repaired. */
  renewed: number;
}

export function countStreamed(keys: StreamedKeys, taken: Taken): void {
  if (taken === 'added') keys.added++;
  else if (taken === 'changed') keys.renewed++;
}

/** What the responder stands on. */
export interface RepairGround {
  readonly store: RecordStore;
  readonly summaries: Summaries;
  readonly wire: Wire;
  readonly worker: Worker;
  /** The same for slots on the move. */
  readonly streamer: Worker;
  readonly streamed: StreamedKeys;
  readonly intake: Intake;
  readonly elapsed: () => number;
  readonly peerTime: PeerTime;
  /** The trees tell of everything: they may be compared. */
  readonly ready: () => boolean;
  /** Where they show nothing there is nothing. */
  readonly exact: () => boolean;
  /** What they said when the ring came to its present state. */
  readonly past: TreeSnapshots;
  readonly shared: (peer: PeerId) => SharedSlots;
  /** This node is a replica of the slot: it tells of it, and takes what it lacks. */
  readonly isReplica: (slot: number) => boolean;
  /** The slot comes to the peer, or goes from it. */
  readonly isMoving: (peer: PeerId, slot: number) => boolean;
}

/**
 * The answering side of a repair. It keeps no state of a session: the other side asks about trees, lists and records, and pushes
 * what we lack. One peer at a time, so that nobody is repaired from all sides at once; but whoever slots move to or from need not wait:
 * its throttle is one for all of them.
 */
export class Responder {
  private readonly peers = new Map<PeerId, PeerState>();
  private engagedWith: PeerId | null = null;
  private engagedAt = 0;

  constructor(
    private readonly ground: RepairGround,
    /** Tells how many records of a peer have changed ours. */
    private readonly received: (peer: PeerId, changed: number) => void,
  ) {}

  peerDown(peer: PeerId): void {
    this.peers.delete(peer);
    if (this.engagedWith === peer) this.engagedWith = null;
  }

  onTreeAsk(peer: PeerId, request: number, body: FrameReader): boolean {
    const depth = body.u8();
    const places: number[] = [];
    while (body.ok && body.left > 0) places.push(body.u16());
    const below = depth === Depth.Slots ? GROUPS : SLOTS;
    const wanted = depth >= Depth.Slots ? MAX_PLACES : 0;
    if (!body.finished || depth > Depth.Past || places.length > wanted) return false;
    if (places.some((place) => place >= below)) return false;
    const { wire, ready } = this.ground;
    const isStream = depth >= Depth.Leaves && places.every((slot) => this.ground.isMoving(peer, slot));
    if (!ready() || (!isStream && !this.engage(peer, depth))) {
      wire.sendEnd(peer, request, End.Cannot);
      return true;
    }
    wire.sendTree(peer, request, (out) => this.writeTree(out, peer, depth, places));
    return true;
  }

  onRangeAsk(peer: PeerId, request: number, body: FrameReader): boolean {
    const what = body.u8();
    const range = { db: body.u8(), slot: body.u16(), from: body.u32(), to: body.u32() };
    const hashes: number[] = [];
    while (body.ok && body.left > 0) hashes.push(body.u32());
    if (!body.finished || what > Ask.All || range.to < range.from || range.slot >= SLOTS) return false;
    if (hashes.length > MAX_HASHES || !areRising(hashes) || (what === Ask.Some) !== hashes.length > 0)
      return false;
    const state = this.stateOf(peer);
    const { open } = state;
    if (open.size >= MAX_OPEN || open.has(request)) return false;
    const { wire, worker, streamer, isReplica, isMoving } = this.ground;
    // The two do not know the same ring.
    if (!isReplica(range.slot)) return wire.sendEnd(peer, request, End.Cannot) >= 0;
    const isStream = isMoving(peer, range.slot);
    if (!isStream) this.engage(peer, Depth.Leaves);
    open.set(request, this.ground.elapsed());
    const by = isStream ? streamer : worker;
    if (what === Ask.All) {
      for (const old of state.whole.get(by)!.add({ request, range })) {
        open.delete(old.request);
        // It may be of a session that still waits: a repair goes on beside a stream.
        wire.sendEnd(peer, old.request, End.Cannot);
      }
      this.answerWhole(peer, state, by);
      return true;
    }
    by.add((done) => {
      // The peer may have gone meanwhile.
      if (this.peers.get(peer) !== state) return done(0, 0);
      const finish: Done = (bytes, records) => {
        open.delete(request);
        done(bytes, records);
      };
      if (what === Ask.List) return this.answerList(peer, request, range, finish);
      const asked = [{ request, range: around(range, hashes) }];
      this.answerRecords(peer, asked, new Set(hashes), finish);
    });
    return true;
  }

  /** One walk at a time for each peer. */
  private answerWhole(peer: PeerId, state: PeerState, by: Worker): void {
    const whole = state.whole.get(by)!;
    if (whole.isBusy || whole.isEmpty) return;
    whole.isBusy = true;
    by.add((done) => {
      if (this.peers.get(peer) !== state) return done(0, 0);
      const asked = whole.take();
      this.answerRecords(peer, asked, null, (bytes, records, answered) => {
        for (const { request } of asked.slice(0, answered)) state.open.delete(request);
        whole.putBack(asked.slice(answered));
        whole.isBusy = false;
        done(bytes, records);
        this.answerWhole(peer, state, by);
      });
    });
  }

  /** A record that the peer says we lack. */
  onPushed(peer: PeerId, sent: SentRecord | Offer): boolean {
    const { pushes } = this.stateOf(peer);
    let push = pushes.get(sent.request);
    if (push === undefined) {
      if (pushes.size >= MAX_OPEN) return false;
      const none = { received: 0, taking: 0, changed: 0, failed: 0, seq: 0 };
      push = { ...none, expected: -1, doubtful: false, signAt: this.ground.elapsed() };
      pushes.set(sent.request, push);
    }
    if (push.expected >= 0 || sent.slot >= SLOTS) return false;
    push.received++;
    if (!this.ground.isReplica(sent.slot)) {
      push.failed++;
      return true;
    }
    const isMoving = this.ground.isMoving(peer, sent.slot);
    if (!isMoving) this.engage(peer, Depth.Leaves);
    push.taking++;
    const into = push;
    this.ground.intake.take(peer, sent, (taken, seq) => {
      into.taking--;
      this.count(into, taken, seq);
      if (isMoving) countStreamed(this.ground.streamed, taken);
      this.settle(peer, sent.request, into);
    });
    return true;
  }

  /** All records of a push were sent. */
  onPushEnd(peer: PeerId, request: number, records: number): boolean {
    const { pushes } = this.stateOf(peer);
    const push = pushes.get(request);
    if (push !== undefined && push.expected >= 0) return false;
    if (push === undefined || records !== push.received) {
      // Of some it is not known any more what became of them: the peer was taken for dead meanwhile, and did not notice.
      pushes.delete(request);
      return this.ground.wire.sendEnd(peer, request, End.Done, 0, 0) >= 0;
    }
    push.expected = records;
    this.settle(peer, request, push);
    return true;
  }

  tick(): void {
    const now = this.ground.elapsed();
    for (const [peer, { open, pushes }] of this.peers) {
      for (const [request, signAt] of open) {
        if (now - signAt < WORKING_EVERY_MS) continue;
        open.set(request, now);
        this.ground.wire.sendEnd(peer, request, End.Working);
      }
      for (const [request, push] of pushes) {
        if (push.expected < 0 || now - push.signAt < WORKING_EVERY_MS) continue;
        push.signAt = now;
        this.ground.wire.sendEnd(peer, request, End.Working);
      }
    }
  }

  /** Whether the peer may go on: what leads to work is for one peer at a time. */
  private engage(peer: PeerId, depth: number): boolean {
    if (depth < Depth.Slots) return true;
    const now = this.ground.elapsed();
    if (this.engagedWith !== null && this.engagedWith !== peer && now - this.engagedAt < SESSION_ENDS_MS)
      return false;
    this.engagedWith = peer;
    this.engagedAt = now;
    return true;
  }

  private writeTree(out: Out, peer: PeerId, depth: number, places: readonly number[]): void {
    const shared = this.ground.shared(peer);
    out.u8(depth);
    const put = ({ a, b }: { a: number; b: number }): void => {
      out.u32(a);
      out.u32(b);
    };
    if (depth === Depth.Root) put(shared.root());
    else if (depth === Depth.Groups) for (let group = 0; group < GROUPS; group++) put(shared.group(group));
    else if (depth === Depth.Slots) {
      for (const group of places)
        for (let i = 0; i < SLOTS_PER_GROUP; i++) put(shared.slot(group * SLOTS_PER_GROUP + i));
    } else if (depth === Depth.Past) for (const slot of places) put(this.ground.past.of(slot));
    else {
      const { databases } = this.ground.summaries.trees;
      const first = databases.filter((db) => db < INTERNAL_DB);
      for (const slot of places) this.writeLeaves(out, slot, first);
      for (const db of databases) if (db >= INTERNAL_DB) this.writeLaterLeaves(out, db, places);
    }
  }

  /** Which databases have anything of the slot, and the leaves of these. */
  private writeLeaves(out: Out, slot: number, databases: readonly number[]): void {
    const { trees } = this.ground.summaries;
    const used = databases.filter((db) => !trees.isEmpty(db, slot));
    out.u16(used.reduce((mask, db) => mask | (1 << db), 0));
    for (const db of used) this.writeSums(out, db, slot);
  }

  /** See `readDiffering`. */
  private writeLaterLeaves(out: Out, db: number, slots: readonly number[]): void {
    for (const slot of slots) {
      if (this.ground.summaries.trees.isEmpty(db, slot)) continue;
      out.u16(db === INTERNAL_DB ? slot : slot | NAMES_DATABASE);
      if (db !== INTERNAL_DB) out.u8(db);
      this.writeSums(out, db, slot);
    }
  }

  private writeSums(out: Out, db: number, slot: number): void {
    const { trees } = this.ground.summaries;
    for (let leaf = 0; leaf < LEAVES; leaf++) {
      out.u32(trees.leafA(db, slot, leaf));
      out.u32(trees.leafB(db, slot, leaf));
    }
  }

  private answerList(peer: PeerId, request: number, range: HashRange, done: Done): void {
    const { store, summaries, wire } = this.ground;
    listRange(store, summaries, range, MAX_HASHES, (error, list) => {
      const bytes =
        error === null ? wire.sendList(peer, request, list) : wire.sendEnd(peer, request, End.Cannot);
      done(bytes, list.hashes.length * LISTED);
    });
  }

  /** Reads these ranges, which lie together, in one walk; of as many as it has come to the peer is told how far they are answered. */
  private answerRecords(
    peer: PeerId,
    asked: readonly AskedRange[],
    wanted: ReadonlySet<number> | null,
    done: (bytes: number, records: number, answered: number) => void,
  ): void {
    const { store, wire } = this.ground;
    const counts = asked.map(() => 0);
    let bytes = 0;
    let records = 0;
    // Damaged ones, and large collections that two sides of a partition have changed.
    const unloaded: { readonly at: number; readonly entry: RecordEntry }[] = [];
    let last = asked.length - 1;
    let { to: upTo } = asked[last].range;
    const send = (at: number, key: string, record: KeyRecord, isOffered = false): void => {
      const { request, range } = asked[at];
      counts[at]++;
      records++;
      const sent = { request, pushed: false, db: range.db, slot: range.slot, key, record };
      bytes += isOffered ? wire.sendOffer(peer, sent) : wire.sendRecord(peer, sent);
    };
    const visit = (at: number, hash: number, found: readonly Found[]): boolean => {
      const { db, slot } = asked[at].range;
      for (const { key, record } of found) {
        const isHead = record !== UNKNOWN && headOf(record) !== undefined;
        if (record === UNKNOWN || mayHaveSides(record))
          unloaded.push({ at, entry: store.pin(db, slot, key) });
        else send(at, key, record, isHead);
      }
      if (bytes < RECORD_BYTES && records + unloaded.length < RECORDS_AT_ONCE) return true;
      last = at;
      upTo = hash;
      return false;
    };
    const ranges = asked.map(({ range }) => range);
    walkHashes(store, ranges, wanted, visit, (error) => {
      const finish = (): void => {
        for (const { at, entry } of unloaded) {
          const { key, record } = entry;
          const offered = record != null ? sidesOf(record) : [];
          for (const one of offered) send(at, key, one, isLarge(one));
          if (record != null && offered.length === 0) send(at, key, record);
          // The peer misses it, and knows that this was not all.
          if (record === undefined) counts[at]++;
          store.unpin(entry);
        }
        const what = error === null ? End.Done : End.Cannot;
        for (let i = 0; i <= last; i++)
          bytes += wire.sendEnd(peer, asked[i].request, what, counts[i], i === last ? upTo : ranges[i].to);
        done(bytes, records, last + 1);
      };
      const entries = unloaded.map(({ entry }) => entry);
      loadAll(store, entries, finish, true);
    });
  }

  private count(push: Push, taken: Taken, seq: number): void {
    if (taken === 'failed') push.failed++;
    if (taken === 'added' || taken === 'changed') push.changed++;
    if (seq <= push.seq || seq <= this.ground.store.committedSeq) return;
    push.seq = seq;
    this.ground.store.whenOver(seq, (error) => {
      if (error !== null) push.doubtful = true;
    });
  }

  private settle(peer: PeerId, request: number, push: Push): void {
    const pushes = this.peers.get(peer)?.pushes;
    if (push.expected < 0 || push.taking > 0 || pushes?.get(request) !== push) return;
    pushes.delete(request);
    const { store } = this.ground;
    if (push.seq > store.committedSeq) store.whenOver(push.seq, () => this.acknowledge(peer, request, push));
    else this.acknowledge(peer, request, push);
  }

  private acknowledge(peer: PeerId, request: number, push: Push): void {
    this.received(peer, push.changed);
    const safe = push.doubtful ? 0 : push.received - push.failed;
    this.ground.wire.sendEnd(peer, request, End.Done, safe, push.changed);
  }

  private stateOf(peer: PeerId): PeerState {
    let state = this.peers.get(peer);
    if (state === undefined) {
      const { summaries, worker, streamer } = this.ground;
      const whole = () => new AskedRanges((slot) => summaries.counts.inSlot(slot));
      state = {
        open: new Map(),
        whole: new Map([worker, streamer].map((by) => [by, whole()])),
        pushes: new Map(),
      };
      this.peers.set(peer, state);
    }
    return state;
  }
}
