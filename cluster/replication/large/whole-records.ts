import { isLarge, largeOf, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { SLOTS } from '../../../storage/values/index.js';
import type { NodeContext, NodePart } from '../../node-part.js';
import { type FrameReader, Message, type Transport } from '../../rpc/index.js';
import { encodeDifferences, lastSent } from './collection-change.js';
import { CopySource } from './copy-source.js';
import { areCoarse, differingParts, elementsIn, type Part, readOutline, writeParts } from './outline.js';
import { ifReadable } from './readable.js';
import { SentPieces } from './record-pieces.js';
import { NO_RECORD, RecordSender } from './record-sender.js';
import { sidesOf } from './sides.js';

/** What a replica has: the digests of its record, and what is in it, in short. */
interface Held {
  readonly a: number;
  readonly b: number;
  readonly outline: readonly Part[];
  /** It has no smaller parts. */
  readonly isFinest: boolean;
}

/** Where more elements differ they are too many for one turn of the event loop: the collection goes in pieces. */
const MOST_AT_ONCE = 50_000;

/** Sends whole records to replicas that lack what a change of a large collection builds on: see `MissingBases`. All but `copies` serves clusters below level 6. */
export class WholeRecords implements NodePart {
  readonly messages = [Message.WholeAsk, Message.PieceAsk, Message.CopyAsk];
  readonly counters = { sent: 0 };
  private readonly sender: RecordSender;
  private readonly pieces: SentPieces;
  private readonly copies: CopySource;
  private readonly store: RecordStore;
  private readonly transport: Transport;

  constructor(context: NodeContext) {
    this.store = context.store;
    this.transport = context.transport;
    this.sender = new RecordSender(context.store.writers);
    this.pieces = new SentPieces(context);
    this.copies = new CopySource(context, this.counters);
  }

  tick(_nowMs: number, elapsedMs: number): void {
    this.pieces.open.expire(elapsedMs);
    this.copies.tick(elapsedMs);
  }

  peerDown(peer: number): void {
    this.pieces.open.peerDown(peer);
    this.copies.peerDown(peer);
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    if (type === Message.CopyAsk) return this.copies.onAsk(peer, body);
    return type === Message.PieceAsk ? this.onPieceAsk(peer, body) : this.onWholeAsk(peer, body);
  }

  private onPieceAsk(peer: number, body: FrameReader): boolean {
    const number = body.u32();
    const from = body.u32();
    if (!body.finished) return false;
    this.pieces.send(peer, number, from);
    return true;
  }

  private onWholeAsk(peer: number, body: FrameReader): boolean {
    const db = body.u8();
    const slot = body.u16();
    const key = body.latin1();
    const has = body.left > 0 ? readHeld(body) : undefined;
    if (!body.finished || slot >= SLOTS) return false;
    const entry = this.store.pin(db, slot, key);
    const loaded = (): void => {
      // Without an answer the peer gives up. "No record" would tell it that it has all there is here.
      if (entry.record !== undefined)
        ifReadable(() => (has !== undefined && this.sendParts(peer, entry, has)) || this.send(peer, entry));
      this.store.unpin(entry);
    };
    if (entry.record !== undefined) loaded();
    else this.store.load(entry, { loaded });
    return true;
  }

  /** Only the parts in which ours differs. False: nothing would be saved. */
  private sendParts(peer: number, entry: RecordEntry, held: Held): boolean {
    const { outline, isFinest } = held;
    const { writers } = this.store;
    const all = sidesOf(lastSent(entry));
    const small = all.find((side) => !isLarge(side));
    const sides = all.filter(isLarge).map((record) => {
      const { elements } = largeOf(record)!.collection;
      return { record, elements, parts: differingParts(elements, outline, writers) };
    });
    if (sides.length === 0) return false;
    if (!isFinest && sides.some(({ elements, parts }) => areCoarse(elements, outline, parts)))
      return this.wantFiner(peer, entry, [...new Set(sides.flatMap(({ parts }) => parts))]);
    const isSent = sides.every(({ record, elements, parts }, i) => {
      const there = elementsIn(elements, outline, parts);
      // Several sides cannot go in pieces.
      if (all.length === 1 && there.length > Math.min(MOST_AT_ONCE, elements.size / 2)) return false;
      const differences = there.map((element) => ({ name: element.name, element }));
      const change = encodeDifferences(held, record, differences, entry.hash, writers);
      const out = this.transport.writer(peer, true);
      if (out === undefined) return true;
      this.counters.sent++;
      out.begin();
      out.u8(i === all.length - 1 ? Message.WholeParts : Message.SideParts);
      out.u8(entry.db);
      out.latin1(entry.key);
      writeParts(out, parts);
      out.bytes(change);
      return out.end();
    });
    if (isSent && small !== undefined) this.send(peer, entry, small);
    return isSent;
  }

  /** What differs lies in large parts: the peer is to say more of these. */
  private wantFiner(peer: number, { db, key }: RecordEntry, parts: readonly number[]): boolean {
    const out = this.transport.writer(peer, true);
    if (out === undefined) return true;
    out.begin();
    out.u8(Message.PartsDiffer);
    out.u8(db);
    out.latin1(key);
    writeParts(out, parts);
    return out.end();
  }

  private send(peer: number, entry: RecordEntry, last = lastSent(entry)): void {
    const { db, slot, key, hash } = entry;
    if (this.pieces.begin(peer, entry, last)) return void this.counters.sent++;
    const bytes = last === null ? NO_RECORD : this.sender.whole(last, hash);
    const out = this.transport.writer(peer, true);
    if (out === undefined || bytes === undefined) return;
    this.counters.sent++;
    out.begin();
    out.u8(Message.Whole);
    out.u8(db);
    out.u16(slot);
    out.latin1(key);
    out.bytes(bytes);
    out.end();
  }
}

function readHeld(body: FrameReader): Held {
  return {
    a: body.u32(),
    b: body.u32(),
    outline: readOutline(body),
    isFinest: body.left > 0 && body.u8() === 1,
  };
}
