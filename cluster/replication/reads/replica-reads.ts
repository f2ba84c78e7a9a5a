import type { RecordEntry, RecordStore, WhenCertain } from '../../../storage/records/index.js';
import { type KeyRecord, payloadBytes, SLOTS } from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import { ClusterLevel, type Topology } from '../../ring/index.js';
import { type FrameReader, Message, type Transport } from '../../rpc/index.js';
import { digestA, digestB, writeDots } from '../../versions/index.js';
import { isHuge, isNeverWhole } from '../large/huge.js';
import { NO_RECORD, RecordSender } from '../large/record-sender.js';
import type { StoredKey } from '../request-keys.js';
import { join, WANTS_FINAL, Want } from './read-answer.js';

/** Bytes of waiting answers that are begun for one peer in a tick, which is half of its queue. */
const BYTES_PER_TICK = 32 * 1024 * 1024;

interface Question {
  readonly peer: number;
  readonly request: number;
  readonly epoch: number;
  readonly want: number;
  readonly isFinal: boolean;
  /** Chosen versions that the disk has refused. They are part of the answer. */
  unwritten: KeyRecord | null;
}

/**
 * A question whose answer found the peer's queue full. The record is read again later, so it need not stay in memory.
 * The peer's admission bounds the number of its questions.
 */
interface Waiting extends StoredKey {
  readonly question: Question;
  readonly bytes: number;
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
    const isFinal = want >= WANTS_FINAL || this.topology().clusterLevel < ClusterLevel.Progress;
    this.answer({ peer, request, epoch, want: want & ~WANTS_FINAL, isFinal, unwritten: null }, db, slot, key);
    return true;
  }

  private answer(question: Question, db: number, slot: number, key: string): void {
    if (this.topology().isPast(question.epoch)) return this.failRead(question, false);
    this.counters.readsServed++;
    const entry = this.store.pin(db, slot, key);
    if (entry.unsettled) this.answerSettled(question, entry);
    else this.answerLoaded(question, entry);
  }

  /** To be called some times a second: sends what has room by now. Nobody waits for what was asked at `limitMs` or before. */
  sendWaiting(limitMs: number): void {
    if (this.waiting.length === 0) return;
    const due = this.waiting;
    this.waiting = [];
    const begunBytes: number[] = [];
    for (const one of due) {
      if (one.sinceMs <= limitMs) continue;
      const { peer } = one.question;
      begunBytes[peer] ??= 0;
      if (begunBytes[peer] >= BYTES_PER_TICK || this.transport.isFull(peer)) this.waiting.push(one);
      else {
        begunBytes[peer] += one.bytes;
        this.answer(one.question, one.db, one.slot, one.key);
      }
    }
  }

  /** The numbers of its requests mean nothing on its next connection. */
  peerDown(peer: number): void {
    this.waiting = this.waiting.filter(({ question }) => question.peer !== peer);
  }

  private wait(question: Question, entry: RecordEntry, record: KeyRecord): void {
    const { db, slot, key } = entry;
    question.unwritten = null;
    this.waiting.push({
      question,
      db,
      slot,
      key,
      bytes: payloadBytes(record),
      sinceMs: this.clock.elapsed(),
    });
    this.store.unpin(entry);
  }

  /** What was chosen, and perhaps acknowledged, must be seen; what was not, must not. */
  private answerSettled(question: Question, entry: RecordEntry): void {
    const goOn: WhenCertain = (settled, unwritten = null) => {
      question.unwritten = unwritten;
      if (settled) return this.answerLoaded(question, entry);
      this.failRead(question, false);
      this.store.unpin(entry);
    };
    this.store.listener.whenRecordSettles(entry, goOn, question.isFinal ? 'final' : 'acknowledged');
  }

  private answerLoaded(question: Question, entry: RecordEntry): void {
    if (entry.record !== undefined) this.answerRead(question, entry);
    else this.store.load(entry, { loaded: (own) => this.answerRead(question, own) });
  }

  private failRead({ peer, request }: Question, isDamaged: boolean): void {
    const out = this.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.ReadFailed);
    out.u32(request);
    out.u8(isDamaged ? 1 : 0);
    out.end();
  }

  private answerRead(question: Question, entry: RecordEntry): void {
    const { dirtySeq } = entry;
    if (entry.record === undefined) {
      this.failRead(question, entry.corrupt);
      this.store.unpin(entry);
      return;
    }
    const record = join(entry.record, question.unwritten, this.store.writers);
    if (dirtySeq <= this.store.committedSeq) return this.tell(question, entry, record);
    // A crash can still take it back, when others have been told of it. What is put meanwhile is not waited for: that would never end.
    this.store.whenOver(dirtySeq, (error) => {
      if (error === null) this.tell(question, entry, record);
      else this.answerSettled(question, entry);
    });
  }

  private formOf(asked: number, record: KeyRecord | null): number {
    if (asked === Want.Record) return isHuge(record) ? Want.Dots : asked;
    if (asked !== Want.Whole) return asked;
    return record !== null && isNeverWhole(record) ? Want.Dots : Want.Record;
  }

  /** `record`: what the entry holds, or has held a moment ago. */
  private tell(question: Question, entry: RecordEntry, record: KeyRecord | null): void {
    const { peer, request } = question;
    const want = this.formOf(question.want, record);
    const isWhole = want === Want.Record && record !== null;
    if (isWhole && this.transport.isFull(peer)) return this.wait(question, entry, record);
    const bytes = isWhole ? this.sender.whole(record, entry.hash) : NO_RECORD;
    const out = this.transport.writer(peer, true);
    if (bytes === undefined) this.failRead(question, false);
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
