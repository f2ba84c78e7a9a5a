import type { RecordEntry } from '../../../storage/records/index.js';
import { type KeyRecord, TOMBSTONE } from '../../../storage/values/index.js';
import type { NodeContext, NodePart } from '../../node-part.js';
import { slotOf } from '../../ring/index.js';
import { type FrameReader, Message, type PeerId } from '../../rpc/index.js';
import { digestA, digestB } from '../../versions/index.js';
import { type CachedReads, onlyVersionOf } from './cached-reads.js';

/**
 * Reads whose leader has not answered at this many ticks take the usual way, which can do without it.
 * Counting ticks does not blame the leader for a pause of this node.
 */
const LATE_TICKS = 2;
/** Such a leader is not asked again for this many ms. */
const AVOID_MS = 1000;
/** While the keys and records that wait for answers take this many bytes, reads take the usual way. */
const MOST_WAITING_BYTES = 4 << 20;

/** A record that a read has found in this node's cache. */
export interface FoundRecord {
  readonly db: number;
  readonly key: string;
  readonly record: KeyRecord | null;
  readonly bytes: number;
  readonly leader: PeerId;
  /** The number of the read among those that wait together. */
  readonly read: number;
}

/** Reads of one connection that wait together. */
interface Waiter {
  unanswered: number;
  confirmed: number;
  readonly done: (confirmed: number) => void;
}

interface Question {
  readonly leader: PeerId;
  readonly found: FoundRecord[];
  /** The waiter of each record. */
  readonly waiters: Waiter[];
  ticks: number;
}

/**
 * Lets a follower answer from its own cache. The reads of a turn share one question to the leader: whether it
 * has the same records, with no proposal pending on them.
 *
 * Promise: the confirmed records of one `ask` and one shard were all the latest at one moment, between the
 * ask and its answer. So the follower need not know which rounds, flushes or plain writes it has missed.
 */
export class ReadChecks implements NodePart {
  readonly messages = [Message.ReadCheck, Message.ReadChecked];
  private readonly unsent = new Map<PeerId, Question>();
  private readonly sent = new Map<number, Question>();
  /** The leaders that are late, each with the time until which it is left alone. */
  private readonly avoided = new Map<PeerId, number>();
  private waitingBytes = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly cached: CachedReads,
    private readonly counters: { readsServed: number },
    /** Requests a call of `flush` at the end of this turn. */
    private readonly plan: () => void,
  ) {}

  mayAsk(leader: PeerId): boolean {
    return this.waitingBytes < MOST_WAITING_BYTES && !this.avoided.has(leader);
  }

  /** `done` gets the number of reads before the first whose record was not confirmed. It is called later. */
  ask(all: readonly FoundRecord[], reads: number, done: Waiter['done']): void {
    const waiter = { unanswered: all.length, confirmed: reads, done };
    for (const found of all) {
      const { leader } = found;
      if (!this.unsent.has(leader)) this.unsent.set(leader, { leader, found: [], waiters: [], ticks: 0 });
      const question = this.unsent.get(leader)!;
      question.found.push(found);
      question.waiters.push(waiter);
      this.waitingBytes += found.bytes;
    }
    this.plan();
  }

  flush(): void {
    for (const question of this.unsent.values()) {
      this.unsent.delete(question.leader);
      if (!this.send(question)) this.end(question, question.found.keys());
    }
  }

  private send(question: Question): boolean {
    const { transport, requests, topology, store } = this.context;
    const out = transport.writer(question.leader);
    if (out === undefined) return false;
    const request = requests.next();
    out.begin();
    out.u8(Message.ReadCheck);
    out.u32(request);
    out.u32(topology().epoch);
    for (const { db, key, record } of question.found) {
      out.u8(db);
      out.latin1(key);
      out.u32(digestA(record, store.writers));
      out.u32(digestB(record, store.writers));
      out.u8(liveness(record));
    }
    if (!out.end()) return false;
    this.sent.set(request, question);
    return true;
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    const request = body.u32();
    if (type === Message.ReadCheck) return this.answer(peer, request, body);
    const refused: number[] = [];
    while (body.ok && body.left > 0) refused.push(body.u32());
    const question = this.sent.get(request);
    if (!body.finished || question?.leader !== peer) return body.finished;
    if (refused.some((index) => index >= question.found.length)) return false;
    this.sent.delete(request);
    this.end(question, refused);
    return true;
  }

  tick(_: number, elapsedMs: number): void {
    for (const [leader, untilMs] of this.avoided) if (untilMs <= elapsedMs) this.avoided.delete(leader);
    for (const [request, question] of this.sent) {
      if (++question.ticks < LATE_TICKS) continue;
      this.avoided.set(question.leader, elapsedMs + AVOID_MS);
      this.sent.delete(request);
      this.end(question, question.found.keys());
    }
  }

  private end({ found, waiters }: Question, refused: Iterable<number>): void {
    // The reads behind a refused one run again too. Otherwise they could show an older state than it does.
    for (const i of refused) waiters[i].confirmed = Math.min(waiters[i].confirmed, found[i].read);
    for (const { bytes } of found) this.waitingBytes -= bytes;
    for (const waiter of waiters) if (--waiter.unanswered === 0) waiter.done(waiter.confirmed);
  }

  private answer(peer: PeerId, request: number, body: FrameReader): boolean {
    const { transport, store, clock } = this.context;
    const topology = this.context.topology();
    const isSameRing = body.u32() === topology.epoch;
    const now = clock.now();
    const refused: number[] = [];
    const asked: { db: number; key: string; a: number; b: number; isLive: number }[] = [];
    while (body.ok && body.left > 0)
      asked.push({ db: body.u8(), key: body.latin1(), a: body.u32(), b: body.u32(), isLive: body.u8() });
    if (!body.finished) return false;
    store.prefetch(asked.map(({ key }) => key));
    let [shard, vouches] = [-1, false];
    for (let index = 0; index < asked.length; index++) {
      const { db, key, a, b, isLive } = asked[index];
      const slot = slotOf(key);
      if (topology.shardOf(slot) !== shard)
        vouches = isSameRing && this.cached.vouchesFor(topology.shardOf(slot));
      shard = topology.shardOf(slot);
      const entry = vouches ? store.pinForRead(db, slot, key) : undefined;
      const mayConfirm = entry !== undefined && this.cached.mayConfirm(entry, shard, now);
      if (!mayConfirm || !this.isSame(entry, a, b, isLive)) refused.push(index);
      if (entry !== undefined) this.release(entry);
      this.counters.readsServed++;
    }
    const out = transport.writer(peer, true);
    if (out === undefined) return true;
    out.begin();
    out.u8(Message.ReadChecked);
    out.u32(request);
    for (const index of refused) out.u32(index);
    out.end();
    return true;
  }

  private isSame({ record = null }: RecordEntry, a: number, b: number, isLive: number): boolean {
    const { writers } = this.context.store;
    return digestA(record, writers) === a && digestB(record, writers) === b && liveness(record) === isLive;
  }

  /** Loads an uncached key for its next reader. This one's quorum read may ask only the other replicas. */
  private release(entry: RecordEntry): void {
    const { store } = this.context;
    if (entry.record !== undefined || entry.corrupt || entry.waiters !== null) store.unpin(entry);
    else store.load(entry, { loaded: () => store.unpin(entry) });
  }
}

/** Digests do not show this: an expired value keeps them when one replica turns it into a tombstone. */
function liveness(record: KeyRecord | null): number {
  return record === null || onlyVersionOf(record)!.type === TOMBSTONE ? 0 : 1;
}
