import {
  largeOf,
  PIECES,
  type RecordEntry,
  type RecordStore,
  StagedBody,
} from '../../../storage/records/index.js';
import { collectionVersion, type KeyRecord, makeRecord } from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import { Message, type PeerCall, PeerCalls } from '../../rpc/index.js';
import { type CollectionChange, encodeDifferences, NO_BASE } from './collection-change.js';
import { pieceOf } from './ranges.js';
import { ifReadable } from './readable.js';

/**
 * The most collections sent at once, to all peers together. A further request is ignored, and its peer asks again
 * later.
 */
const MOST_AT_ONCE = 64;
/** A transfer is dropped when its next piece is not requested within this time. */
const GIVEN_UP_MS = 30_000;

/** Each piece is a call, which the peer answers by asking for the next. */
interface Sending extends PeerCall {
  readonly entry: Pick<RecordEntry, 'db' | 'key' | 'hash'>;
  /** The record at the time of the first piece. Later changes are sent separately. */
  readonly record: KeyRecord;
  /** Ends the hold on its pages. */
  readonly release: () => void;
}

/** Sends large collections piece by piece, each when it is asked for. */
export class SentPieces {
  readonly open: PeerCalls<Sending>;

  constructor(private readonly context: NodeContext) {
    this.open = new PeerCalls(context.requests, ({ release }) => release());
  }

  /** Returns false if the record fits into one message. */
  begin(peer: number, { db, key, hash }: RecordEntry, record: KeyRecord | null): boolean {
    const version = largeOf(record);
    if (version === undefined || version.bytes <= PIECES.bytes) return false;
    if (this.open.size >= MOST_AT_ONCE) return true;
    const release = this.context.store.bodies.hold(record);
    this.send(peer, this.open.add({ peer, entry: { db, key, hash }, record: record!, release }), 0);
    return true;
  }

  /** Sends the piece that starts at element `from`, unless the transfer was dropped. */
  send(peer: number, number: number, from: number): void {
    const sending = this.open.get(peer, number);
    if (sending === undefined) return;
    sending.deadline = this.context.clock.elapsed() + GIVEN_UP_MS;
    const { entry, record } = sending;
    const { elements } = largeOf(record)!.collection;
    const { tree } = elements;
    const some = ifReadable(() => pieceOf(elements, from, tree.size, PIECES.bytes));
    if (some === undefined || from + some.length >= tree.size) this.open.take(peer, number)!.release();
    if (some === undefined) return;
    const differences = some.map((element) => ({ name: element.name, element }));
    const change = encodeDifferences(NO_BASE, record, differences, entry.hash, this.context.store.writers);
    const out = this.context.transport.writer(peer, true);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.Piece);
    out.u8(entry.db);
    out.latin1(entry.key);
    out.u32(number);
    out.u32(from);
    out.u32(tree.size);
    out.bytes(change);
    out.end();
  }
}

/** The pieces of a large collection received so far. They go to the disk at once. */
export class ReceivedPieces {
  count = 0;
  private staged: StagedBody | undefined;
  private head!: CollectionChange;

  constructor(
    private readonly store: RecordStore,
    private readonly entry: RecordEntry,
    /** The sender's number for this transfer. */
    readonly number: number,
  ) {}

  /** Calls `next` once the piece is written. If the disk refuses it, the transfer stalls and is given up. */
  add(piece: CollectionChange, next: () => void): void {
    this.head = piece;
    const some = piece.differences.flatMap(({ element }) => element ?? []);
    this.count += some.length;
    this.staged ??= new StagedBody(this.store, this.entry, piece.type);
    this.staged.add(some, (error) => {
      if (error === null) next();
    });
  }

  /** After the last piece: passes the whole record to `put`. */
  end(put: (record: KeyRecord) => void): void {
    const { type, expireAt, context, collectionContext } = this.head;
    const collection = { context: collectionContext, elements: this.staged!.elements };
    const version = collectionVersion(this.head, type, expireAt, collection, this.store.writers);
    this.abandon();
    put(makeRecord(context, [version]));
  }

  abandon(): void {
    this.staged?.end();
    this.staged = undefined;
  }
}
