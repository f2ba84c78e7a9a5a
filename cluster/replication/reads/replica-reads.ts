import type { RecordEntry, RecordStore } from '../../../storage/records/index.js';
import { type KeyRecord, SLOTS } from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import type { Topology } from '../../ring/index.js';
import { type FrameReader, Message, type Transport } from '../../rpc/index.js';
import { digestA, digestB, writeDots } from '../../versions/index.js';
import { hasCopies, isHuge, isNeverWhole } from '../large/huge.js';
import { NO_RECORD, RecordSender } from '../large/record-sender.js';
import { Want } from './read-answer.js';

/** Records that wait for room in the queues of peers. Who asks for one more is told to ask another replica. */
const MOST_WAITING = 4096;

/** A question for a record that there was no room for. Its entry stays pinned. */
interface Waiting {
  readonly peer: number;
  readonly request: number;
  readonly entry: RecordEntry;
  readonly record: KeyRecord;
  /** By `Clock.elapsed`. */
  readonly sinceMs: number;
}

/** A replica's answers to reads: its record of the key, or a digest of that. What it tells is in its log. */
export class ReplicaReads {
  private readonly sender: RecordSender;
  private waiting: Waiting[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly transport: Transport,
    private readonly topology: () => Topology,
    private readonly counters: { readsServed: number },
    private readonly clock: Clock,
  ) {
    this.sender = new RecordSender(store.writers);
  }

  /** False: the message is garbled or out of bounds. */
  onRead(peer: number, body: FrameReader): boolean {
    const request = body.u32();
    const epoch = body.u32();
    const want = body.u8();
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    if (!body.finished || slot >= SLOTS) return false;
    if (this.topology().isPast(epoch)) {
      this.failRead(peer, request, false);
      return true;
    }
    this.counters.readsServed++;
    const entry = this.store.pin(db, slot, key);
    if (entry.unsettled) this.answerSettled(peer, request, want, entry);
    else this.answerLoaded(peer, request, want, entry);
    return true;
  }

  /** To be called some times a second: sends what has room by now. Nobody waits for what was asked at `limitMs` or before. */
  sendWaiting(limitMs: number): void {
    if (this.waiting.length === 0) return;
    const due = this.waiting;
    this.waiting = [];
    for (const one of due) {
      if (one.sinceMs <= limitMs) this.store.unpin(one.entry);
      else if (this.transport.isFull(one.peer)) this.waiting.push(one);
      else this.tell(one.peer, one.request, Want.Whole, one.entry, one.record);
    }
  }

  /** The numbers of its requests mean nothing on its next connection. */
  peerDown(peer: number): void {
    for (const one of this.waiting) if (one.peer === peer) this.store.unpin(one.entry);
    this.waiting = this.waiting.filter((one) => one.peer !== peer);
  }

  private wait(peer: number, request: number, entry: RecordEntry, record: KeyRecord): void {
    if (this.waiting.length < MOST_WAITING)
      return void this.waiting.push({ peer, request, entry, record, sinceMs: this.clock.elapsed() });
    this.failRead(peer, request, false);
    this.store.unpin(entry);
  }

  /** What was chosen, and perhaps acknowledged, must be seen; what was not, must not. */
  private answerSettled(peer: number, request: number, want: number, entry: RecordEntry): void {
    this.store.whenRecordSettles(entry, (settled) => {
      if (settled) return this.answerLoaded(peer, request, want, entry);
      this.failRead(peer, request, false);
      this.store.unpin(entry);
    });
  }

  private answerLoaded(peer: number, request: number, want: number, entry: RecordEntry): void {
    if (entry.record !== undefined) this.answerRead(peer, request, want, entry);
    else this.store.load(entry, { loaded: (own) => this.answerRead(peer, request, want, own) });
  }

  private failRead(peer: number, request: number, isDamaged: boolean): void {
    const out = this.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.ReadFailed);
    out.u32(request);
    out.u8(isDamaged ? 1 : 0);
    out.end();
  }

  private answerRead(peer: number, request: number, want: number, entry: RecordEntry): void {
    const { record, dirtySeq } = entry;
    if (record === undefined) {
      this.failRead(peer, request, entry.corrupt);
      this.store.unpin(entry);
      return;
    }
    if (dirtySeq <= this.store.committedSeq) return this.tell(peer, request, want, entry, record);
    // A crash can still take it back, when others have been told of it. What is put meanwhile is not waited for: that would never end.
    this.store.whenOver(dirtySeq, (error) => {
      if (error === null) return this.tell(peer, request, want, entry, record);
      if (!entry.unsettled) return this.answerLoaded(peer, request, want, entry);
      // A register has chosen more than the disk has taken.
      this.failRead(peer, request, false);
      this.store.unpin(entry);
    });
  }

  private formOf(asked: number, record: KeyRecord | null): number {
    if (asked === Want.Record) return isHuge(record) && hasCopies(this.topology()) ? Want.Dots : asked;
    if (asked !== Want.Whole) return asked;
    return record !== null && isNeverWhole(record) && hasCopies(this.topology()) ? Want.Dots : Want.Record;
  }

  /** `record`: what the entry holds, or has held a moment ago. */
  private tell(
    peer: number,
    request: number,
    asked: number,
    entry: RecordEntry,
    record: KeyRecord | null,
  ): void {
    const want = this.formOf(asked, record);
    const isWhole = want === Want.Record && record !== null;
    if (isWhole && this.transport.isFull(peer)) return this.wait(peer, request, entry, record);
    const bytes = isWhole ? this.sender.whole(record, entry.hash) : NO_RECORD;
    const out = this.transport.writer(peer, true);
    if (bytes === undefined) this.failRead(peer, request, false);
    else if (out !== undefined) {
      out.begin();
      if (want === Want.Record) {
        out.u8(Message.ReadRecord);
        out.u32(request);
        out.bytes(bytes);
      } else if (want === Want.Dots) {
        out.u8(Message.ReadDots);
        out.u32(request);
        writeDots(out, record, this.store.writers);
      } else {
        out.u8(Message.ReadDigest);
        out.u32(request);
        out.u32(digestA(record, this.store.writers));
        out.u32(digestB(record, this.store.writers));
      }
      out.end();
    }
    this.store.unpin(entry);
  }
}
