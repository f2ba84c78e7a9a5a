import type { RecordCacheEntry, RecordStore } from '../../storage/records/index.js';
import {
  CORRUPT_RECORD,
  decodeRecord,
  encodedRecordBytes,
  encodeRecord,
  isCollectionType,
  type KeyRecord,
  recordPayloadBytes,
  type WriterIdInternTable,
} from '../../storage/values/index.js';
import { type Ballot, readBallot, writeBallot } from '../paxos/index.js';
import { isHugeRecord, unlessPageUnreadable } from '../replication/index.js';
import { mayKeyBelongToShard } from '../ring/index.js';
import { type FrameReader, type FrameWriter, PeerMessageType, type Transport } from '../rpc/index.js';
import {
  type RecordDots,
  readRecordDots,
  recordDigestA,
  recordDigestB,
  writeRecordDots,
} from '../versions/index.js';
import type { AcceptorVote } from './acceptor/acceptor.js';
import {
  decodeProposal,
  type EncodedProposal,
  encodeProposal,
  encodeRebasedProposal,
  type Proposal,
  proposalHasChanges,
  type RebuildRecordCallback,
} from './proposal.js';

/**
 * An acceptor's reply to a prepare request: its vote, its pending proposals, and its record of each requested
 * key where that differs from the requester's.
 *
 * The vote `damaged` is sent only in reply to a recovery read (`damaged-key-recovery.ts`), and means that the
 * acceptor's record is lost for good. `lacks` is never sent: the receiver uses it for a brief yes with a
 * proposal that changes a record which the receiver does not have.
 */
export interface PrepareReply {
  readonly vote: AcceptorVote['vote'] | 'damaged';
  readonly promised: Ballot;
  readonly proposals: readonly Proposal[];
  readonly records: readonly PrepareReplyRecord[];
  /**
   * For each collection whose contents the reply omits, its dots (version ids), by the index of its key.
   * Their places in `records` hold null.
   */
  readonly dots?: ReadonlyMap<number, RecordDots>;
  /**
   * Further pending proposals, still encoded because the receiver lacks the base records of their changes.
   */
  readonly changes?: readonly EncodedProposal[];
}

/**
 * A replica's record of a requested key. Undefined means that it equals the requester's. CORRUPT means that
 * it is damaged, so the replica does not count for that key.
 */
export type PrepareReplyRecord = KeyRecord | null | undefined | typeof CORRUPT_RECORD;

/** A vote is sent as its index in these lists, so their order must not change. */
const VOTES = ['yes', 'no', 'none', 'lacks'] as const;
const ANSWERS: readonly PrepareReply['vote'][] = ['yes', 'no', 'none', 'damaged'];
/** Wire tags for the form in which a reply reports a record. */
const SAME = 0;
const OTHER = 1;
const DAMAGED = 2;
const DOTS = 3;

/**
 * Collections of up to this many bytes are sent whole, even if the requester asked only for the dots of
 * collections. Sending the dots would save little, and may cost two more round trips.
 */
const SHORT_COLLECTION = 512;

/** A key in a prepare request, with the two digests of the requester's record. */
export interface PrepareRequestKey {
  readonly db: number;
  readonly key: string;
  readonly a: number;
  readonly b: number;
}

/**
 * A Paxos prepare request. The sender supplies keys with their records; the receiver gets keys with digests.
 */
export interface PrepareRequest<Key = KeyHeld> {
  readonly request: number;
  readonly slot: number;
  readonly ballot: Ballot;
  readonly keys: readonly Key[];
  /**
   * If set, requests a brief reply, which has only the dots of collections and holds proposals as changes.
   * The value is the first ballot round of the requester's tenure. The reply omits the requester's own
   * proposals from that round on.
   */
  readonly since?: number;
}

export type PrepareMessage = PrepareRequest<PrepareRequestKey> & { readonly epoch: number };

export interface AcceptMessage extends Omit<PrepareMessage, 'keys' | 'since'> {
  /**
   * Undefined if the proposal contains changes whose base records must be found first (`proposal-bases.ts`).
   */
  readonly proposal: Proposal | undefined;
  /** The encoded proposal as received. The buffer is valid only while the message is being handled. */
  readonly bytes: Buffer;
}

/** A key with the requester's record: a cache entry, or a copy of one taken when the request began. */
type KeyHeld = Pick<RecordCacheEntry, 'db' | 'key' | 'record'>;
/** The acceptor's record of a requested key: a cache entry, or a recent copy of one. */
type KeyTold = Pick<RecordCacheEntry, 'record' | 'hash'>;

type Differing = Buffer | KeyRecord | undefined | typeof CORRUPT_RECORD;

/**
 * Encodes and decodes the Paxos messages of registers. `sendPrepare` and `sendAccept` return false if the
 * peer is unreachable or the message is too long. A `read...` method returns undefined if the message is
 * malformed.
 */
export class PaxosMessageCodec {
  constructor(
    private readonly transport: Transport,
    private readonly store: RecordStore,
  ) {}

  sendPrepare(peer: number, epoch: number, { request, slot, ballot, keys, since }: PrepareRequest): boolean {
    const { writers } = this.store;
    const out = this.begin(peer, PeerMessageType.Prepare);
    if (out === undefined) return false;
    out.u32(request);
    out.u32(epoch);
    out.u16(slot);
    writeBallot(out, ballot);
    out.u32(keys.length);
    for (const { db, key, record } of keys) {
      out.u8(db);
      out.latin1(key);
      out.u32(recordDigestA(record ?? null, writers));
      out.u32(recordDigestB(record ?? null, writers));
    }
    if (since !== undefined) out.f64(since);
    return out.end();
  }

  readPrepare(body: FrameReader): PrepareMessage | undefined {
    const request = body.u32();
    const epoch = body.u32();
    const slot = body.u16();
    const ballot = readBallot(body);
    const count = body.u32();
    const keys: PrepareRequestKey[] = [];
    for (let i = 0; i < count && body.ok; i++)
      keys.push({ db: body.u8(), key: body.latin1(), a: body.u32(), b: body.u32() });
    const brief = body.ok && body.left > 0 ? { since: body.f64() } : undefined;
    const isWhole = body.finished && keys.every(({ key }) => mayKeyBelongToShard(slot, key));
    return isWhole && ballot !== undefined ? { request, epoch, slot, ballot, keys, ...brief } : undefined;
  }

  /**
   * Replies to a prepare request with the pending proposals and, for a yes, with the records that differ from
   * the requester's or are damaged. A brief reply does not grow with the size of collections: it carries only
   * their dots, and proposals as changes.
   */
  sendPromise(
    peer: number,
    request: number,
    { vote, promised }: Pick<PrepareReply, 'vote' | 'promised'>,
    proposals: readonly Proposal[],
    keys: readonly PrepareRequestKey[],
    entries: readonly KeyTold[],
    isBrief = false,
  ): void {
    const { store } = this;
    const encode = (proposal: Proposal): EncodedProposal => ({
      ballot: proposal.ballot,
      bytes: isBrief
        ? encodeProposal(proposal, store.writers, true)
        : encodeRebasedProposal(proposal, store).bytes,
    });
    // Finish encoding before the frame's buffer is requested.
    const encoded = proposals.flatMap((proposal) => unlessPageUnreadable(() => encode(proposal)) ?? []);
    const records = entries.map((entry, i) => this.differing(entry, keys[i], isBrief));
    // If a page cannot be read, abstain. Reporting the record as damaged would make a recovery treat it as
    // lost for good.
    if (encoded.length < proposals.length || records.includes(null))
      return this.sendPromise(peer, request, { vote: 'none', promised }, [], [], []);
    const out = this.begin(peer, PeerMessageType.Promise);
    if (out === undefined) return;
    out.u32(request);
    out.u8(ANSWERS.indexOf(vote));
    writeBallot(out, promised);
    writeProposals(out, encoded);
    out.u32(records.length);
    for (const record of records) this.writeRecord(out, record as Differing);
    out.end();
  }

  /**
   * Decodes the reply to a prepare request for `entries`, starting after the request number. Pass `rebuild`
   * if the reply may be brief.
   */
  readPromise(
    body: FrameReader,
    slot: number,
    entries: readonly RecordCacheEntry[],
    rebuild?: RebuildRecordCallback,
  ): PrepareReply | undefined {
    const vote = ANSWERS[body.u8()];
    const promised = readBallot(body);
    const changes: EncodedProposal[] = [];
    const proposals = readProposals(body, slot, this.store.writers, rebuild && changes, rebuild);
    const dots = new Map<number, RecordDots>();
    const records = this.readRecords(body, entries, rebuild && dots);
    if (vote === undefined || promised === undefined || proposals === undefined || records === undefined)
      return undefined;
    if (!body.finished || (vote === 'yes' && records.length !== entries.length)) return undefined;
    const answer = { vote, promised, proposals, records, ...(dots.size > 0 && { dots }) };
    return changes.length === 0 ? answer : { ...answer, vote: vote === 'yes' ? 'lacks' : vote, changes };
  }

  sendAccept(peer: number, id: number, epoch: number, { slot, ballot }: Proposal, bytes: Buffer): boolean {
    const out = this.begin(peer, PeerMessageType.Accept);
    if (out === undefined) return false;
    out.u32(id);
    out.u32(epoch);
    out.u16(slot);
    writeBallot(out, ballot);
    out.sharedBytes(bytes);
    return out.end();
  }

  readAccept(body: FrameReader): AcceptMessage | undefined {
    const request = body.u32();
    const epoch = body.u32();
    const slot = body.u16();
    const ballot = readBallot(body);
    const bytes = body.bytes(body.left);
    if (!body.ok || ballot === undefined) return undefined;
    if (proposalHasChanges(bytes)) return { request, epoch, slot, ballot, proposal: undefined, bytes };
    const proposal = decodeProposal(bytes, slot, ballot, this.store.writers);
    return proposal && { request, epoch, slot, ballot, proposal, bytes };
  }

  sendVote(peer: number, request: number, { vote, promised }: AcceptorVote): void {
    const out = this.begin(peer, PeerMessageType.Accepted);
    if (out === undefined) return;
    out.u32(request);
    out.u8(VOTES.indexOf(vote));
    writeBallot(out, promised);
    out.end();
  }

  /** Decodes a vote, starting after the request number. */
  readVote(body: FrameReader): AcceptorVote | undefined {
    const vote = VOTES[body.u8()];
    const promised = readBallot(body);
    return body.finished && vote !== undefined && promised !== undefined ? { vote, promised } : undefined;
  }

  /**
   * Without `epoch`, sends `Settled`, which says that the proposal was chosen. With `epoch`, sends
   * `LeaderVote`, which says only that the leader has voted for the proposal.
   */
  sendSettled(peer: number, { slot, ballot }: Proposal, epoch?: number, isPatient = false): void {
    const out = this.begin(
      peer,
      epoch === undefined ? PeerMessageType.Settled : PeerMessageType.LeaderVote,
      isPatient,
    );
    if (out === undefined) return;
    if (epoch !== undefined) out.u32(epoch);
    out.u16(slot);
    writeBallot(out, ballot);
    out.end();
  }

  /** Decodes a `Settled` message, or the part of a `LeaderVote` after its epoch. */
  readSettled(body: FrameReader): { slot: number; ballot: Ballot } | undefined {
    const slot = body.u16();
    const ballot = readBallot(body);
    return body.finished && ballot !== undefined ? { slot, ballot } : undefined;
  }

  private begin(peer: number, type: number, isPatient = false): FrameWriter | undefined {
    const out = this.transport.writer(peer, true, isPatient);
    out?.begin();
    out?.u8(type);
    return out;
  }

  /**
   * Decides how to report a record to a requester whose record has the digests `a` and `b`. Returns:
   * - undefined if the records are equal;
   * - the encoded record if they differ, or an empty buffer if this node has none;
   * - the record itself if only its dots are to be sent;
   * - CORRUPT if the record is damaged, and null if one of its pages cannot be read.
   */
  private differing(
    { record, hash }: KeyTold,
    { a, b }: PrepareRequestKey,
    isBrief: boolean,
  ): Differing | null {
    const { writers } = this.store;
    if (record === undefined) return CORRUPT_RECORD;
    if (recordDigestA(record, writers) === a && recordDigestB(record, writers) === b) return undefined;
    if (record === null) return Buffer.alloc(0);
    if (isHugeRecord(record)) return record;
    if (
      isBrief &&
      recordPayloadBytes(record) > SHORT_COLLECTION &&
      record.siblings.some(({ type }) => isCollectionType(type))
    )
      return record;
    const bytes = Buffer.allocUnsafe(encodedRecordBytes(record));
    return unlessPageUnreadable(() => encodeRecord(record, hash, writers, bytes)) === undefined
      ? null
      : bytes;
  }

  private writeRecord(out: FrameWriter, record: Differing): void {
    if (record === undefined) out.u8(SAME);
    else if (record === CORRUPT_RECORD) out.u8(DAMAGED);
    else if (Buffer.isBuffer(record)) {
      out.u8(OTHER);
      out.u32(record.length);
      out.bytes(record, 0, record.length);
    } else {
      out.u8(DOTS);
      out.u16(record.siblings.length);
      writeRecordDots(out, record, this.store.writers);
    }
  }

  private readRecords(
    body: FrameReader,
    entries: readonly RecordCacheEntry[],
    dots: Map<number, RecordDots> | undefined,
  ): PrepareReplyRecord[] | undefined {
    const { writers } = this.store;
    const count = body.u32();
    const records: PrepareReplyRecord[] = [];
    if (count > entries.length) return undefined;
    for (let i = 0; i < count; i++) {
      const form = body.u8();
      if (form === SAME) records.push(undefined);
      else if (form === DAMAGED) records.push(CORRUPT_RECORD);
      else if (form === OTHER) {
        const bytes = body.bytes(body.u32());
        if (!body.ok) return undefined;
        const record =
          bytes.length === 0 ? null : decodeRecord(entries[i].hash, writers, bytes, 0, bytes.length);
        if (record === CORRUPT_RECORD) return undefined;
        records.push(record);
      } else if (form === DOTS && dots !== undefined) {
        const told = readRecordDots(body, writers, body.u16());
        if (told === undefined) return undefined;
        dots.set(i, told);
        records.push(null);
      } else return undefined;
    }
    return records;
  }
}

export function writeProposals(out: FrameWriter, proposals: readonly EncodedProposal[]): void {
  out.u16(proposals.length);
  for (const { ballot, bytes } of proposals) {
    writeBallot(out, ballot);
    out.u32(bytes.length);
    out.bytes(bytes, 0, bytes.length);
  }
}

/**
 * Decodes a list of proposals. Proposals whose base records this node lacks are added to `changes` undecoded;
 * without that list they count as malformed.
 */
export function readProposals(
  body: FrameReader,
  slot: number,
  writers: WriterIdInternTable,
  changes?: EncodedProposal[],
  rebuild?: RebuildRecordCallback,
): Proposal[] | undefined {
  const proposals: Proposal[] = [];
  for (let left = body.u16(); left > 0; left--) {
    const ballot = readBallot(body);
    const bytes = body.bytes(body.u32());
    const proposal = ballot && decodeProposal(bytes, slot, ballot, writers, rebuild);
    if (proposal !== undefined) proposals.push(proposal);
    else if (ballot !== undefined && changes !== undefined && proposalHasChanges(bytes))
      changes.push({ ballot, bytes: Buffer.from(bytes) });
    else return undefined;
  }
  return proposals;
}
