import type { RecordCacheEntry } from '../../../storage/records/index.js';
import {
  CORRUPT_RECORD,
  decodeRecord,
  encodedRecordBytes,
  encodeRecord,
  fnv1a,
  type KeyRecord,
  TOMBSTONE,
} from '../../../storage/values/index.js';
import type { NodeContext, NodePart } from '../../context/index.js';
import { slotOf } from '../../ring/index.js';
import {
  type FrameReader,
  type FrameWriter,
  freshCopyOfMap,
  type PeerId,
  PeerMessageType,
} from '../../rpc/index.js';
import { recordDigestA, recordDigestB } from '../../versions/index.js';
import { type CachedReads, soleSmallVersionOf } from './cached-reads.js';

/**
 * Reads whose leader has not answered at this many ticks take the usual way, which can do without it.
 * Counting ticks does not blame the leader for a pause of this node.
 */
const LATE_TICKS = 2;
/** Such a leader is not asked again for this many ms. */
const AVOID_MS = 1000;
/** While the keys and records that wait for answers take this many bytes, reads take the usual way. */
const MOST_WAITING_BYTES = 4 << 20;
/** A leader lends no further records in one answer once they take this many bytes. */
const LENT_BYTES_MAX = 1 << 20;
const NOT_LENT = 0xffff_ffff;

/** A record that a read has found in this node's cache, or has borrowed. */
export interface RecordForLeaderToConfirm {
  readonly db: number;
  readonly key: string;
  record: KeyRecord | null;
  /** `CachedReads.mark` of the node on which it was found. */
  mark: number;
  bytes: number;
  readonly leader: PeerId;
  /** The number of the read among those that wait together. */
  readonly read: number;
}

export interface RecordToBorrow extends RecordForLeaderToConfirm {
  isLent: boolean;
}

/** Reads of one connection that wait together. */
interface Waiter {
  unanswered: number;
  confirmed: number;
  readonly done: (confirmed: number) => void;
}

type QuestionType = typeof PeerMessageType.ReadCheck | typeof PeerMessageType.RecordsAsk;

interface AskedKey {
  readonly db: number;
  readonly key: string;
}

interface CheckedKey extends AskedKey {
  readonly a: number;
  readonly b: number;
  readonly isLive: number;
}

interface Question {
  readonly type: QuestionType;
  readonly leader: PeerId;
  bytes: number;
  readonly found: RecordForLeaderToConfirm[];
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
export class FollowerReadChecks implements NodePart {
  readonly messages = [
    PeerMessageType.ReadCheck,
    PeerMessageType.ReadChecked,
    PeerMessageType.RecordsAsk,
    PeerMessageType.RecordsLent,
  ];
  private unsent = new Map<number, Question>();
  private sent = new Map<number, Question>();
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
  ask(all: readonly RecordForLeaderToConfirm[], reads: number, done: Waiter['done']): void {
    this.enqueue(PeerMessageType.ReadCheck, all, reads, done);
  }

  /** Like `ask`, for the records of one read. */
  confirm(all: readonly RecordForLeaderToConfirm[], done: (areSame: boolean) => void): void {
    this.enqueue(PeerMessageType.ReadCheck, all, 1, (confirmed) => done(confirmed === 1));
  }

  /** Fills in the records of one read from their leaders' caches. */
  borrow(all: readonly RecordToBorrow[], done: (areLent: boolean) => void): void {
    this.enqueue(PeerMessageType.RecordsAsk, all, 1, (lent) => done(lent === 1));
  }

  private enqueue(
    type: QuestionType,
    all: readonly RecordForLeaderToConfirm[],
    reads: number,
    done: Waiter['done'],
  ): void {
    if (all.length === 0) return done(reads);
    const waiter = { unanswered: all.length, confirmed: reads, done };
    for (const found of all) {
      const { leader } = found;
      const name = 2 * leader + (type === PeerMessageType.ReadCheck ? 0 : 1);
      if (!this.unsent.has(name))
        this.unsent.set(name, { type, leader, bytes: 0, found: [], waiters: [], ticks: 0 });
      const question = this.unsent.get(name)!;
      question.found.push(found);
      question.waiters.push(waiter);
      question.bytes += found.bytes;
      this.waitingBytes += found.bytes;
    }
    this.plan();
  }

  flush(): void {
    for (const [name, question] of this.unsent) {
      this.unsent.delete(name);
      if (!this.send(question)) this.end(question, question.found.keys());
    }
  }

  private send(question: Question): boolean {
    const { transport, requests, topology, store } = this.context;
    const out = transport.writer(question.leader);
    if (out === undefined) return false;
    const request = requests.next();
    out.begin();
    out.u8(question.type);
    out.u32(request);
    out.u32(topology().epoch);
    for (const { db, key, record, mark } of question.found) {
      out.u8(db);
      out.latin1(key);
      if (question.type === PeerMessageType.RecordsAsk) continue;
      out.u32(recordDigestA(record, store.writers));
      out.u32(withMark(recordDigestB(record, store.writers), mark));
      out.u8(liveness(record));
    }
    if (!out.end()) return false;
    this.sent.set(request, question);
    return true;
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    const request = body.u32();
    if (type === PeerMessageType.ReadCheck) return this.answer(peer, request, body);
    if (type === PeerMessageType.RecordsAsk) return this.lend(peer, request, body);
    const question = this.sent.get(request);
    if (question?.leader !== peer) return body.ok;
    const refused =
      question.type === PeerMessageType.ReadCheck ? indexesIn(body) : this.takeLent(question, body);
    if (!body.finished || refused.some((index) => index >= question.found.length)) return false;
    this.sent.delete(request);
    this.end(question, refused);
    return true;
  }

  /** Returns the indexes of the records that were not lent. */
  private takeLent({ found }: Question, body: FrameReader): number[] {
    const { writers } = this.context.store;
    const mark = body.f64();
    const refused: number[] = [];
    for (const [i, one] of found.entries()) {
      const length = body.u32();
      const bytes = length === 0 || length === NOT_LENT ? null : body.bytes(length);
      const record = bytes && decodeRecord(fnv1a(one.key), writers, bytes, 0, bytes.length);
      if (record === CORRUPT_RECORD || length === NOT_LENT) refused.push(i);
      else Object.assign(one, { record, mark, bytes: one.bytes + length, isLent: true });
    }
    return refused;
  }

  tick(_: number, elapsedMs: number): void {
    this.unsent = freshCopyOfMap(this.unsent);
    this.sent = freshCopyOfMap(this.sent);
    for (const [leader, untilMs] of this.avoided) if (untilMs <= elapsedMs) this.avoided.delete(leader);
    for (const [request, question] of this.sent) {
      if (++question.ticks < LATE_TICKS) continue;
      this.avoided.set(question.leader, elapsedMs + AVOID_MS);
      this.sent.delete(request);
      this.end(question, question.found.keys());
    }
  }

  private end({ found, waiters, bytes }: Question, refused: Iterable<number>): void {
    // If the leader has not confirmed a record, the later reads of that connection run again too. Otherwise
    // they could show an older state than the repeated read.
    for (const i of refused) waiters[i].confirmed = Math.min(waiters[i].confirmed, found[i].read);
    this.waitingBytes -= bytes;
    for (const waiter of waiters) if (--waiter.unanswered === 0) waiter.done(waiter.confirmed);
  }

  private answer(peer: PeerId, request: number, body: FrameReader): boolean {
    const epoch = body.u32();
    const asked: CheckedKey[] = [];
    while (body.ok && body.left > 0)
      asked.push({ db: body.u8(), key: body.latin1(), a: body.u32(), b: body.u32(), isLive: body.u8() });
    if (!body.finished) return false;
    const { mark } = this.cached;
    const refused: number[] = [];
    this.lookUp(epoch, asked, (index, entry) => {
      if (entry === undefined || !this.isSame(entry, mark, asked[index])) refused.push(index);
    });
    this.reply(peer, PeerMessageType.ReadChecked, request, (out) => {
      for (const index of refused) out.u32(index);
    });
    return true;
  }

  private isSame({ record = null }: RecordCacheEntry, mark: number, { a, b, isLive }: CheckedKey): boolean {
    const { writers } = this.context.store;
    if (recordDigestA(record, writers) !== a || liveness(record) !== isLive) return false;
    return withMark(recordDigestB(record, writers), mark) === b;
  }

  private lend(peer: PeerId, request: number, body: FrameReader): boolean {
    const epoch = body.u32();
    const asked: AskedKey[] = [];
    while (body.ok && body.left > 0) asked.push({ db: body.u8(), key: body.latin1() });
    if (!body.finished) return false;
    const lent: (Buffer | null | undefined)[] = [];
    let bytes = 0;
    this.lookUp(epoch, asked, (_, entry) => {
      const mayLend = entry !== undefined && bytes < LENT_BYTES_MAX && this.cached.mayLend(entry);
      lent.push(mayLend ? this.encode(entry) : undefined);
      bytes += lent.at(-1)?.length ?? 0;
    });
    this.reply(peer, PeerMessageType.RecordsLent, request, (out) => {
      out.f64(this.cached.mark);
      for (const record of lent) {
        out.u32(record === undefined ? NOT_LENT : (record?.length ?? 0));
        if (record) out.bytes(record);
      }
    });
    return true;
  }

  private encode({ record, hash }: RecordCacheEntry): Buffer | null {
    if (record == null) return null;
    const bytes = Buffer.allocUnsafe(encodedRecordBytes(record));
    encodeRecord(record, hash, this.context.store.writers, bytes);
    return bytes;
  }

  /** Shows `visit` the entry of each key, or undefined if this node cannot vouch for its record. */
  private lookUp(
    epoch: number,
    asked: readonly AskedKey[],
    visit: (index: number, entry: RecordCacheEntry | undefined) => void,
  ): void {
    const { store, clock } = this.context;
    const topology = this.context.topology();
    const now = clock.now();
    store.prefetch(asked.map(({ key }) => key));
    const vouches = new Map<number, boolean>();
    for (let index = 0; index < asked.length; index++) {
      const { db, key } = asked[index];
      const slot = slotOf(key);
      const shard = topology.shardOf(slot);
      if (!vouches.has(shard)) vouches.set(shard, epoch === topology.epoch && this.cached.vouchesFor(shard));
      const entry = vouches.get(shard) ? store.pinForRead(db, slot, key) : undefined;
      visit(index, entry !== undefined && this.cached.mayConfirm(entry, shard, now) ? entry : undefined);
      if (entry !== undefined) this.release(entry);
      this.counters.readsServed++;
    }
  }

  private reply(peer: PeerId, type: number, request: number, write: (out: FrameWriter) => void): void {
    const out = this.context.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(type);
    out.u32(request);
    write(out);
    out.end();
  }

  /** Loads an uncached key for its next reader. This one's quorum read may ask only the other replicas. */
  private release(entry: RecordCacheEntry): void {
    const { store } = this.context;
    if (entry.record !== undefined || entry.corrupt || entry.waiters !== null) store.unpin(entry);
    else store.load(entry, { loaded: () => store.unpin(entry) });
  }
}

const withMark = (digest: number, mark: number): number => (digest ^ mark) >>> 0;

function indexesIn(body: FrameReader): number[] {
  const indexes: number[] = [];
  while (body.ok && body.left > 0) indexes.push(body.u32());
  return indexes;
}

/** Digests do not show this: an expired value keeps them when one replica turns it into a tombstone. */
function liveness(record: KeyRecord | null): number {
  return record === null || soleSmallVersionOf(record)!.type === TOMBSTONE ? 0 : 1;
}
