import type { KeyCountsAndMerkleTrees } from '../../../storage/indexes/index.js';
import type { RecordCacheEntry } from '../../../storage/records/index.js';
import type { NodeContext } from '../../context/index.js';
import type { CopyThrottleFunction, RecordFetchCallback } from '../../replication/index.js';
import { type FrameReader, type PeerId, PeerMessageType, PeerTimeoutClocks } from '../../rpc/index.js';
import type { HybridClock } from '../../versions/index.js';
import { RepairRecordMerger } from './intake.js';
import { initiatesRepairWith, PeerRepairSchedule, type PeerRepairStatus } from './peer-repair.js';
import { repairRange } from './range-repair.js';
import { RepairResponder, type StreamedKeyCounts } from './responder.js';
import { type RepairDirection, RepairSession, type RepairSessionPlan } from './session.js';
import { type MerkleSum, SharedSlotsMerkleTree } from './shared-slots.js';
import { MerkleSumSnapshots } from './tree-snapshots.js';
import { RepairEndKind, RepairMessageCodec, readRangeKeyDigestList, readRepairRows } from './wire.js';
import { type Throttle, ThrottledJobRunner } from './worker.js';

export interface AntiEntropyOptions {
  /** Whether the Merkle trees cover all stored records, so that they can be compared with a peer's. */
  readonly ready: () => boolean;
  /** Whether the peer's rows lie in the slots in which this node expects them. The default is true. */
  readonly isRehashed?: (peer: PeerId) => boolean;
  /**
   * Whether an empty Merkle leaf proves that no record is stored in its range. A damaged record or a failed
   * commit since the node started makes this false.
   */
  readonly exact: () => boolean;
  /**
   * Whether flushed values may still be on disk in this slot. They are in no leaf, and only a load of their
   * row frees their pages.
   */
  readonly hasFlushedValues?: (db: number, slot: number) => boolean;
  /**
   * Whether this node has no hints left for the peer. Anything that the peer still lacks is then left to
   * repair.
   */
  readonly handedOver: (peer: PeerId) => boolean;
  /** Seconds between two automatic repair rounds with a peer. 0 turns automatic rounds off. */
  readonly interval: () => number;
  /**
   * Limit on the repair data that this node sends to all peers together. Moving slots have their own limit.
   */
  readonly throttle: Throttle;
  /** Throttles the data of moving slots, sent and received, for all peers together. */
  readonly pace: Throttle;
  /**
   * Fetches from a peer the parts of a large collection that this node lacks (see `MissingRecordFetcher`).
   */
  readonly complete: (
    peer: PeerId,
    entry: RecordCacheEntry,
    done: RecordFetchCallback,
    pace: CopyThrottleFunction,
  ) => void;
}

/** The methods of anti-entropy that commands may call. */
export type AntiEntropyAdminApi = Pick<AntiEntropy, 'repair' | 'figures'>;

/** The result of a stream, which copies moving slots to or from a peer. */
export interface SlotStreamResult {
  /**
   * Why the stream failed. If null, all slots were compared and the differing records were merged, except in
   * `slotsFailed`.
   */
  readonly failure: string | null;
  /** Slots in which some keys could not be transferred, for example because they could not be read. */
  readonly slotsFailed: ReadonlySet<number>;
  /**
   * Number of keys that were found to differ. A stream that only fetches does not count keys that the peer
   * lacks.
   */
  readonly keysDiffering: number;
}

/** Called once when a requested repair ends, with one reason for each peer with which it failed. */
export type RepairCallback = (failures: readonly string[]) => void;

interface Order {
  readonly peer: PeerId;
  /** The slot to repair, or null for all slots shared with the peer. */
  readonly slot: number | null;
  /** If set, this many slots from `slot` on are repaired. */
  readonly width?: number;
  readonly done: ((failure: string | null) => void)[];
  /** The earliest time at which this repair may start, by `Clock.elapsed`. */
  notBefore: number;
  tries: number;
  /** When the first attempt was refused or failed, by `Clock.elapsed`. */
  refusedSince?: number;
}

/** A requested repair is abandoned after this many failed sessions. */
const MAX_TRIES = 3;
/** A requested repair is not retried if its first refusal or failure was more than this many ms ago. */
const MAX_REFUSALS_MS = 60_000;
const AFTER_REFUSAL_MS = 1000;
const MAX_ORDERS = 1000;
/**
 * Number of disk scans for moving slots that can run at once, for all peers together. Each scan waits for a
 * group commit and for the event loop, which takes milliseconds on a busy node. Most slots are small, so one
 * scan at a time would stay far below the throttle.
 */
const STREAM_WALKS = 8;
const RING_CHANGED = 'the ring has changed';
const REHASHING = 'the peer is moving keys to the slots of new prefixes';

/**
 * Anti-entropy (Dynamo 4.7). Each pair of replicas compares the Merkle trees of its shared slots, and
 * exchanges the records that differ. This happens at intervals, soon after one of them was down, and on
 * request.
 *
 * Promise: if two replicas are connected and no client writes, they hold the same data after one round. The
 * cost grows with the differences, not with the amount of data. In each pair, the node whose name sorts first
 * starts the rounds. A node leads one session at a time, and answers one other.
 *
 * In addition, one *stream* can run with each peer. A stream compares slots that move to or from this node
 * with one of their replicas (see `rebalance`).
 */
export class AntiEntropy {
  readonly rests = true;
  readonly messages: readonly number[] = [
    PeerMessageType.TreeAsk,
    PeerMessageType.TreeAnswer,
    PeerMessageType.RangeAsk,
    PeerMessageType.RangeList,
    PeerMessageType.RepairRecord,
    PeerMessageType.RepairOffer,
    PeerMessageType.RepairRows,
    PeerMessageType.RepairEnd,
  ];
  private readonly peers: PeerRepairSchedule[] = [];
  private readonly wire: RepairMessageCodec;
  private readonly peerTime: PeerTimeoutClocks;
  private readonly worker: ThrottledJobRunner;
  private readonly responder: RepairResponder;
  private readonly ground;
  private readonly sharedWith: SharedSlotsMerkleTree[] = [];
  private orders: Order[] = [];
  private session: RepairSession | undefined;
  private readonly streams = new Map<PeerId, RepairSession>();
  private readonly streamer: ThrottledJobRunner;
  private stopped = false;

  constructor(
    private readonly context: NodeContext,
    private readonly summaries: KeyCountsAndMerkleTrees,
    hlc: HybridClock,
    private readonly options: AntiEntropyOptions,
  ) {
    const { store, topology, transport, clock, log } = context;
    this.wire = new RepairMessageCodec(transport, store.writers);
    this.peerTime = new PeerTimeoutClocks(transport);
    const elapsed = () => clock.elapsed();
    this.worker = new ThrottledJobRunner(options.throttle, elapsed, 1);
    this.streamer = new ThrottledJobRunner(options.pace, elapsed, STREAM_WALKS);
    this.ground = {
      store,
      summaries,
      wire: this.wire,
      worker: this.worker,
      streamer: this.streamer,
      streamed: { added: 0, renewed: 0 },
      intake: new RepairRecordMerger(store, summaries.trees, clock, hlc, log, (peer, entry, done) =>
        this.complete(peer, entry, done),
      ),
      elapsed,
      peerTime: this.peerTime,
      ready: options.ready,
      isIdle: () => options.pace.allowsLongBatches === true,
      asksAhead: () => options.pace.isAutomatic === true,
      exact: (db: number, slot: number) =>
        options.ready() && options.exact() && options.hasFlushedValues?.(db, slot) !== true,
      past: new MerkleSumSnapshots(summaries.trees, () => options.ready() && options.exact()),
      shared: (peer: PeerId) => this.shared(peer),
      isReplica: (slot: number) => topology().isReplica[slot] === 1,
      isMoving: (peer: PeerId, slot: number) => !topology().sources(slot).includes(peer),
    };
    this.responder = new RepairResponder(this.ground, (peer, changed) => {
      this.peerRepair(peer).taken(changed);
    });
  }

  // --- requests and statistics ---

  /**
   * Repairs one slot (all slots if null) with every other replica. Returns false if too many repairs are
   * queued.
   */
  repair(slot: number | null, done: RepairCallback): boolean {
    const peers = this.sharing(slot);
    if (this.orders.length + peers.length > MAX_ORDERS) return false;
    if (peers.length === 0) done([]);
    const failures: string[] = [];
    let left = peers.length;
    for (const peer of peers) {
      this.order(peer, slot, (failure) => {
        if (failure !== null) failures.push(`${this.context.topology().members[peer].name}: ${failure}`);
        if (--left === 0) done(failures);
      });
    }
    this.begin();
    return true;
  }

  /**
   * Repairs one register's slots, or all shared slots, with one peer. Returns false if too many repairs are
   * queued.
   */
  repairWith(peer: PeerId, done: (failure: string | null) => void, register: number | null = null): boolean {
    if (this.orders.length >= MAX_ORDERS) return false;
    const { unsharded, shardWidth } = this.context.topology();
    if (register === null || unsharded) this.order(peer, null, done);
    else this.order(peer, register, done, shardWidth);
    this.begin();
    return true;
  }

  /**
   * Compares these slots with a peer that is a replica of them, and copies the differences in one or both
   * directions. Returns false if no stream was started: the peer has one already, this node is not ready, the
   * peer is down, or the stream failed at once.
   */
  streamWith(
    peer: PeerId,
    slots: readonly number[],
    way: RepairDirection,
    done: (end: SlotStreamResult) => void,
  ): boolean {
    if (this.streams.has(peer) || this.stopped || !this.options.ready()) return false;
    if (this.context.topology().alive[peer] === 0 || !this.isComparable(peer)) return false;
    const session = this.newSession(peer, { slots, isStream: true, way }, (failure) => {
      this.streams.delete(peer);
      const { keysDiffering, slotsFailed } = session.progress;
      done({ failure, slotsFailed, keysDiffering });
    });
    this.streams.set(peer, session);
    session.start();
    // If the session failed at once, `done` has already been called.
    return !session.closed;
  }

  /** Bytes sent and received for moving slots since the node started. */
  get streamed(): { readonly sent: number; readonly received: number } {
    return this.streamer;
  }

  /** Counts of the keys received for moving slots since the node started. */
  get streamedKeys(): Readonly<StreamedKeyCounts> {
    return this.ground.streamed;
  }

  /** Returns the repair status of every peer that shares slots with this node. */
  figures(): PeerRepairStatus[] {
    return this.sharing(null).map((peer) => {
      const waiting = this.orders.some((order) => order.peer === peer);
      return this.peerRepair(peer).figures(this.context.topology(), this.shared(peer), waiting);
    });
  }

  /** Returns the repair statistics summed over all peers, for INFO. */
  totals(): Readonly<Record<string, number>> {
    const all = this.figures();
    const sum = (of: (one: PeerRepairStatus) => number): number =>
      all.reduce((total, one) => total + of(one), 0);
    return {
      running: this.session === undefined ? 0 : 1,
      waiting: this.orders.length,
      rounds: sum(({ rounds }) => rounds),
      slotsLeft: sum(({ slotsLeft }) => slotsLeft),
      keysSent: sum(({ keysSent }) => keysSent),
      keysReceived: sum(({ keysReceived }) => keysReceived),
      bytesSent: sum(({ bytesSent }) => bytesSent),
      bytesReceived: sum(({ bytesReceived }) => bytesReceived),
      lastFinished: Math.max(0, ...all.map(({ lastFinished }) => lastFinished)),
      failing: all.filter(({ lastFailure }) => lastFailure !== '').length,
    };
  }

  /**
   * Returns this node's Merkle root over the slots that it shares with the peer. Both nodes compute the same
   * root if their data is equal.
   */
  rootWith(peer: PeerId): MerkleSum {
    return this.shared(peer).root();
  }

  // --- node events ---

  formed(): void {
    for (const peer of this.sharing(null))
      this.peerRepair(peer).plan(this.context.clock.elapsed(), this.context.random.next());
  }

  /**
   * A ring change may alter which slots two nodes share. So running sessions are aborted, and requested
   * repairs start again.
   */
  ringChanged(): void {
    this.sharedWith.length = 0;
    const { isReplica, ring } = this.context.topology();
    if (ring.phase === 'clearing') this.ground.past.take(isReplica);
    else this.ground.past.forget();
    for (const session of this.sessions) session.abort(RING_CHANGED);
    const sharing = this.sharing(null);
    for (const peer of sharing)
      if (this.peers[peer] === undefined)
        this.peerRepair(peer).plan(this.context.clock.elapsed(), this.context.random.next());
    const gone = this.orders.filter(({ peer }) => !sharing.includes(peer));
    this.orders = this.orders.filter((order) => !gone.includes(order));
    for (const order of gone) this.over(order, 'the peer no longer shares any slots with this node');
  }

  peerUp(peer: PeerId): void {
    this.peerRepair(peer).cameBack(this.context.clock.elapsed(), this.context.random.next());
  }

  peerDown(peer: PeerId): void {
    this.responder.peerDown(peer);
    for (const session of this.sessions) if (session.peer === peer) session.fail('the peer went down');
  }

  tick(): void {
    if (this.stopped) return;
    this.peerTime.tick(this.context.topology().peers, this.context.clock.elapsed());
    for (const session of this.sessions) session.tick();
    this.responder.tick();
    this.worker.run();
    this.streamer.run();
    this.begin();
  }

  stop(): void {
    this.stopped = true;
    this.worker.stop();
    this.streamer.stop();
    for (const session of this.sessions) session.fail('this node is stopping');
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    const bytes = body.left;
    this.wire.bytes(peer).received += bytes;
    const request = body.u32();
    if (!this.isComparable(peer)) this.sessionAwaiting(peer, request)?.abort(REHASHING);
    const session = this.sessionAwaiting(peer, request);
    switch (type) {
      case PeerMessageType.TreeAsk:
        return this.responder.onTreeAsk(peer, request, body);
      case PeerMessageType.RangeAsk:
        return this.responder.onRangeAsk(peer, request, body);
      case PeerMessageType.TreeAnswer:
        return session?.onTree(request, body) ?? true;
      case PeerMessageType.RangeList: {
        const list = readRangeKeyDigestList(body);
        return list !== undefined && (session?.onList(request, list) ?? true);
      }
      case PeerMessageType.RepairRows: {
        const rows = readRepairRows(body);
        return rows !== undefined && (session?.onRows(request, rows, bytes) ?? true);
      }
      case PeerMessageType.RepairRecord:
      case PeerMessageType.RepairOffer: {
        const sent = this.wire.readRecord(type, request, body);
        if (sent === undefined) return false;
        return sent.pushed ? this.responder.onPushed(peer, sent) : (session?.onRecord(sent, bytes) ?? true);
      }
      default:
        return this.onEnd(peer, session, request, body);
    }
  }

  /** A key that moves from a later slot to an earlier one would escape the comparison. */
  private isComparable(peer: PeerId): boolean {
    return this.options.isRehashed?.(peer) ?? true;
  }

  private sessionAwaiting(peer: PeerId, request: number): RepairSession | undefined {
    const stream = this.streams.get(peer);
    if (stream?.awaits(request)) return stream;
    return this.session?.peer === peer && this.session.awaits(request) ? this.session : undefined;
  }

  private onEnd(
    peer: PeerId,
    session: RepairSession | undefined,
    request: number,
    body: FrameReader,
  ): boolean {
    const what = body.u8();
    const records = body.u32();
    const number = body.u32();
    if (!body.finished || what > RepairEndKind.Later) return false;
    if (what === RepairEndKind.Pushed) return this.responder.onPushEnd(peer, request, records);
    return session?.onEnd(request, what as RepairEndKind, records, number) ?? true;
  }

  private complete(peer: PeerId, entry: RecordCacheEntry, done: (isThere: boolean) => void): void {
    const by = this.ground.isMoving(peer, entry.slot) ? this.streamer : this.worker;
    const end: RecordFetchCallback = (isThere, bytes) => {
      this.wire.bytes(peer).received += bytes;
      done(isThere);
    };
    this.options.complete(peer, entry, end, (bytes, next) => by.goOn(bytes, next));
  }

  /** The running sessions that this node leads: at most one repair, and the streams. */
  private get sessions(): readonly RepairSession[] {
    return [this.session, ...this.streams.values()].filter((one) => one !== undefined);
  }

  private newSession(
    peer: PeerId,
    plan: RepairSessionPlan,
    ended: (failure: string | null, refused: boolean) => void,
  ): RepairSession {
    return new RepairSession(
      peer,
      plan,
      this.ground,
      this.shared(peer),
      this.context.requests,
      repairRange,
      ended,
    );
  }

  // --- scheduling ---

  private order(peer: PeerId, slot: number | null, done: (failure: string | null) => void, width = 1): void {
    const waiting = this.orders.find(
      (order) => order.peer === peer && order.slot === slot && order.width === width,
    );
    if (waiting !== undefined) waiting.done.push(done);
    else this.orders.push({ peer, slot, width, done: [done], notBefore: 0, tries: 0 });
  }

  private begin(): void {
    if (this.session !== undefined || this.stopped || !this.options.ready()) return;
    const now = this.context.clock.elapsed();
    const order = this.orders.find(({ notBefore }) => notBefore <= now) ?? this.dueOrder(now);
    if (order === undefined) return;
    this.orders = this.orders.filter((other) => other !== order);
    this.run(order);
  }

  /**
   * Returns an automatic repair that is due and that this node has to start, or undefined if there is none.
   */
  private dueOrder(now: number): Order | undefined {
    const interval = this.options.interval() * 1000;
    if (interval === 0) return undefined;
    const topology = this.context.topology();
    for (const peer of this.sharing(null)) {
      if (topology.alive[peer] === 0 || !initiatesRepairWith(topology, peer)) continue;
      if (topology.failedRecounts.includes(peer)) continue;
      // Start no early round with a peer that is refilling a new disk. It fetches what it lacks by itself, so
      // the round would send the same records again.
      const mayBeEarly = this.options.handedOver(peer) && topology.filling[peer] === 0;
      if (!this.peerRepair(peer).isDue(now, interval, mayBeEarly)) continue;
      return { peer, slot: null, done: [], notBefore: 0, tries: MAX_TRIES };
    }
    return undefined;
  }

  private run(order: Order): void {
    const { peer, slot, width = 1 } = order;
    const repair = this.peerRepair(peer);
    const { alive, failedRecounts } = this.context.topology();
    if (alive[peer] === 0) return this.over(order, 'the peer is down');
    if (failedRecounts.includes(peer)) return this.over(order, 'the peer cannot read its disk');
    const range = slot !== null && width > 1 ? ([slot, slot + width] as const) : undefined;
    const plan: RepairSessionPlan = {
      slots: slot === null || range ? null : [slot],
      range,
      isStream: false,
      way: 'both',
    };
    const session = this.newSession(peer, plan, (failure, refused) => {
      this.session = undefined;
      this.onSessionEnd(order, repair, failure, refused);
      // After the comparison of one shard, start the next without waiting for a tick. A leader catches up on
      // its shards one by one, and readers wait for the last.
      if (range !== undefined) this.context.clock.defer(() => this.begin());
    });
    this.session = session;
    repair.begun(session.progress);
    session.start();
  }

  private onSessionEnd(
    order: Order,
    repair: PeerRepairSchedule,
    failure: string | null,
    refused: boolean,
  ): void {
    const now = this.context.clock.elapsed();
    repair.ended(now, this.context.clock.now(), this.context.random.next(), failure, order.slot === null);
    if (failure !== null && !refused)
      this.context.log.warn(
        { peer: this.context.topology().members[order.peer].name, failure },
        'a repair (comparing and syncing data) with another node failed part-way; the next scheduled repair covers the same data, so act only if this repeats',
      );
    if (failure === null) return this.over(order, repair.shortfall);
    if (order.done.length === 0) return;
    if (!refused) order.tries++;
    order.refusedSince ??= now;
    if (order.tries >= MAX_TRIES || now - order.refusedSince > MAX_REFUSALS_MS)
      return this.over(order, failure);
    order.notBefore = now + AFTER_REFUSAL_MS * (0.5 + this.context.random.next());
    this.orders.push(order);
  }

  private over(order: Order, failure: string | null): void {
    for (const done of order.done) done(failure);
  }

  /**
   * Returns the peers that replicate the slot together with this node. If `slot` is null, any shared slot
   * counts.
   */
  private sharing(slot: number | null): PeerId[] {
    const { members, self } = this.context.topology();
    return [...members.keys()].filter((peer) => {
      if (peer === self) return false;
      const shared = this.shared(peer);
      return slot === null ? shared.count > 0 : shared.has[slot] === 1;
    });
  }

  private shared(peer: PeerId): SharedSlotsMerkleTree {
    this.sharedWith[peer] ??= new SharedSlotsMerkleTree(this.context.topology(), peer, this.summaries.trees);
    return this.sharedWith[peer];
  }

  private peerRepair(peer: PeerId): PeerRepairSchedule {
    this.peers[peer] ??= new PeerRepairSchedule(peer, this.wire.bytes(peer));
    return this.peers[peer];
  }
}
