import {
  allocateRowWithRoomForCrc,
  type RecordCacheEntry,
  type RecordStore,
} from '../../storage/records/index.js';
import {
  CORRUPT_RECORD,
  decodeRecord,
  encodedRecordBytes,
  encodeRecord,
  fnv1a,
  type KeyRecord,
  makeRecord,
  NON_HIDING_TOMBSTONE_PAYLOAD,
  releaseBuffer,
  ScratchBuffers,
  SingleVersionRecord,
  seenHlcInRecord,
  TOMBSTONE,
  WRITER_ID_BYTES,
  type WriterIdInternTable,
} from '../../storage/values/index.js';
import type { Ballot } from '../paxos/index.js';
import {
  type CollectionChange,
  decodeCollectionChange,
  encodeChangeOnOneVersion,
  encodeProposedChange,
  hasBaseVersionForChange,
  isHugeRecord,
  isTooLargeForOneMessage,
} from '../replication/index.js';
import { mayKeyBelongToShard, slotOf } from '../ring/index.js';

export type DbAndKey = Pick<ProposedKeyWrite, 'db' | 'key'>;

/** The new record that a proposal gives to one key. */
export interface ProposedKeyWrite {
  readonly db: number;
  readonly key: string;
  readonly record: KeyRecord;
  /**
   * `writer` and `hlc` are the dot that the proposal adds to the record. A data row that has seen this dot
   * proves that the proposal was chosen.
   */
  readonly writer: number;
  readonly hlc: number;
  /**
   * The earlier record that the new record builds on. A replica that has this base needs only the
   * difference. Undefined if the record must be sent whole.
   */
  readonly base?: KeyRecord | undefined;
  /**
   * Set if the value moves here from another key of the proposal, as in `RENAME`. `base` is then that key's
   * record.
   */
  readonly source?: DbAndKey | undefined;
  /**
   * The key's cache entry, set only on the leader that made the proposal. It is valid only while it is
   * pinned.
   */
  readonly entry?: RecordCacheEntry;
}

/**
 * The value of one Paxos round: new records for some keys of one register. They are accepted together or not
 * at all.
 */
export interface Proposal {
  /** The register's first slot (`Leader.register`). The keys may be in any of its slots. */
  readonly slot: number;
  readonly ballot: Ballot;
  readonly keys: readonly ProposedKeyWrite[];
}

/** A proposal without its records. */
export type ProposalWithoutRecords = Omit<Proposal, 'keys'> & { readonly keys: readonly DbAndKey[] };

/** Whether two proposals write the same versions, regardless of their ballots. */
export function sameProposal(a: Proposal, b: Proposal): boolean {
  if (a.keys.length !== b.keys.length) return false;
  return a.keys.every(({ db, key, writer, hlc }, i) => {
    const other = b.keys[i];
    return other.hlc === hlc && other.writer === writer && other.key === key && other.db === db;
  });
}

/** Pins the cache entries of the keys and returns them in the same order. */
export function pinKeys(store: RecordStore, keys: readonly DbAndKey[]): RecordCacheEntry[] {
  return keys.map(({ db, key }) => store.pin(db, slotOf(key), key));
}

/** The assumed speed of a slow network link, in bytes per ms (10 Mbit/s). */
const SLOW_WIRE = 1250;

/**
 * How long the proposal takes to cross a slow link, in ms. One replica may receive it this much later than
 * another. `encodedLength` is 0 if it is not known. The estimate alone misses elements that are replaced.
 */
export function proposalTransferMs({ keys }: Proposal, encodedLength: number): number {
  const estimate = keys.reduce((bytes, key) => bytes + estimateProposedKeyBytes(key), 0);
  return Math.max(estimate, encodedLength) / SLOW_WIRE;
}

/**
 * Estimates the bytes sent for this key: the whole record, or only its growth if it has a base. A value
 * whose base is stored whole counts whole, because it is written to the disk again.
 */
export function estimateProposedKeyBytes({ record, base }: ProposedKeyWrite): number {
  const bytes = encodedRecordBytes(record);
  return base === undefined || base instanceof SingleVersionRecord
    ? bytes
    : Math.max(0, bytes - encodedRecordBytes(base));
}

const COUNT_BYTES = 4;
const KEY_HEAD_BYTES = 1 + 4 + WRITER_ID_BYTES + 8 + 4;
/** Flag in a key's length field: the bytes that follow are a change to a base record, not a whole record. */
const IS_CHANGE = 0x80000000;
/**
 * Flag in a key's length field: the change applies to another key's record. That other key precedes the
 * change as u8 db, u32 length, key.
 */
const HAS_SOURCE = 0x40000000;
const LENGTH = HAS_SOURCE - 1;

/**
 * Encodes a proposal as a u32 count of keys, then for each key: u8 db, u32 length, key, 18 bytes writer, f64
 * hlc, u32 length, record.
 *
 * Records carry their own checksums. The slot and ballot are stored outside, in the row's key or in the
 * message. With `withChanges`, a record that has a base is encoded as the change to that base
 * (`replication/large/collection-change.ts`). Throws `UnreadablePage`.
 */
export function encodeProposal(
  { keys }: Proposal,
  writers: WriterIdInternTable,
  withChanges = false,
): Buffer {
  const changes = keys.map(({ base, record, key }) =>
    withChanges && base ? encodeProposedChange(base, record, fnv1a(key), writers) : undefined,
  );
  return encodeKeys(keys, changes, writers);
}

/**
 * Encodes the proposal for a reader that may lack its base records: a peer, or this node after a restart.
 * Only huge records are encoded as changes, and these build on the current data rows, which a peer can fetch.
 * If the key holds nothing to build on, the record is encoded whole where possible. Throws `UnreadablePage`.
 */
export function encodeRebasedProposal(
  proposal: Proposal,
  store: RecordStore,
): { proposal: Proposal; bytes: Buffer } {
  const { writers } = store;
  const changes: (Buffer | undefined)[] = [];
  const keys = proposal.keys.map((proposed, i) => {
    const one = isHugeRecord(proposed.record) ? withoutFlushed(proposed, store) : proposed;
    const { db, key, record } = one;
    if (!isHugeRecord(record)) return one;
    const own = store.peek(db, key)?.record;
    const source = own != null && hasBaseVersionForChange(own, record) ? undefined : one.source;
    const present = source === undefined ? own : store.peek(source.db, source.key)?.record;
    const fallback = present === undefined || isTooLargeForOneMessage(record) ? one.base : undefined;
    const base = present != null && hasBaseVersionForChange(present, record) ? present : fallback;
    changes[i] = base && encodeChangeOnOneVersion(base, record, fnv1a(key), writers);
    return base === undefined ? one : { ...one, base, source };
  });
  return { proposal: { ...proposal, keys }, bytes: encodeKeys(keys, changes, writers) };
}

/** Leaves out what a flush has removed. If that is everything, a tombstone keeps the proposal's dot. */
function withoutFlushed(one: ProposedKeyWrite, store: RecordStore): ProposedKeyWrite {
  const { db, key, record, writer, hlc } = one;
  const left = store.admit(db, record);
  if (left === record) return one;
  const gone = { writer, hlc, type: TOMBSTONE, expireAt: 0, payload: NON_HIDING_TOMBSTONE_PAYLOAD } as const;
  return { db, key, writer, hlc, record: left ?? makeRecord(record.context, [gone]) };
}

/**
 * A proposal in its wire form. A proposal that contains changes stays encoded until their base records are
 * available.
 */
export interface EncodedProposal {
  readonly ballot: Ballot;
  readonly bytes: Buffer;
}

function encodeKeys(
  keys: readonly ProposedKeyWrite[],
  changes: readonly (Buffer | undefined)[],
  writers: WriterIdInternTable,
): Buffer {
  let bytes = COUNT_BYTES;
  keys.forEach(({ key, record, source }, i) => {
    if (source !== undefined && changes[i] !== undefined) bytes += sourceBytes(source);
    bytes += KEY_HEAD_BYTES + key.length + (changes[i]?.length ?? encodedRecordBytes(record));
  });
  const out = allocateRowWithRoomForCrc(bytes);
  let at = out.writeUInt32BE(keys.length, 0);
  keys.forEach(({ db, key, record, writer, hlc, entry, source }, i) => {
    out[at++] = db;
    at = out.writeUInt32BE(key.length, at);
    at += out.latin1Write(key, at);
    out.set(writers.bytes(writer), at);
    at = out.writeDoubleBE(hlc, at + WRITER_ID_BYTES);
    const change = changes[i];
    if (change !== undefined) {
      at = out.writeUInt32BE(IS_CHANGE + change.length + (source ? HAS_SOURCE + sourceBytes(source) : 0), at);
      if (source !== undefined) {
        at = out.writeUInt32BE(source.key.length, out.writeUInt8(source.db, at));
        at += out.latin1Write(source.key, at);
      }
      at += change.copy(out, at);
      releaseBuffer(change);
      return;
    }
    const length = encodedRecordBytes(record);
    at = out.writeUInt32BE(length, at);
    at = encodeRecord(record, entry?.hash ?? fnv1a(key), writers, out, at);
  });
  return out;
}

function sourceBytes({ key }: DbAndKey): number {
  return 5 + key.length;
}

/**
 * Reads the source key that precedes the change at offset `at`. `length` is the length field with its flags.
 * Returns undefined if the change has no source.
 */
function sourceAt(bytes: Buffer, at: number, length: number): DbAndKey | undefined {
  if (length < IS_CHANGE + HAS_SOURCE + 5 || at + 5 > bytes.length) return undefined;
  const end = Math.min(bytes.length, at + 5 + bytes.readUInt32BE(at + 1));
  return { db: bytes[at], key: bytes.latin1Slice(at + 5, end) };
}

const records = new ScratchBuffers();

/**
 * Calls `visit` with the undecoded bytes of each record in the encoded proposal at offset `start`, or with
 * undefined for a change. Each buffer is valid only during its call.
 */
export function forEachEncodedRecordOfProposal(
  bytes: Buffer,
  start: number,
  visit: (index: number, record?: Buffer) => void,
): void {
  for (let i = 0, at = start + COUNT_BYTES; at < bytes.length; i++) {
    const head = at + KEY_HEAD_BYTES + bytes.readUInt32BE(at + 1);
    const length = bytes.readUInt32BE(head - 4);
    at = head + (length & LENGTH);
    visit(i, length >= IS_CHANGE ? undefined : records.of(bytes, head, at));
  }
}

/** Rebuilds a key's record from a change. Returns undefined if the base record is not available. */
export type RebuildRecordCallback = (
  key: Omit<ProposedKeyWrite, 'record'>,
  change: CollectionChange,
) => (Pick<ProposedKeyWrite, 'record' | 'base' | 'source'> & { readonly hlc?: number }) | undefined;

/**
 * Lists the keys that the encoded proposal holds only as changes, and their source keys. Their records must
 * be loaded before it is decoded.
 */
export function keysNeedingBaseRecords(bytes: Buffer): DbAndKey[] {
  const found: DbAndKey[] = [];
  for (let at = COUNT_BYTES; at + KEY_HEAD_BYTES <= bytes.length;) {
    const keyEnd = at + 5 + bytes.readUInt32BE(at + 1);
    const head = keyEnd + WRITER_ID_BYTES + 12;
    if (head > bytes.length) break;
    const length = bytes.readUInt32BE(head - 4);
    if (length >= IS_CHANGE) found.push({ db: bytes[at], key: bytes.latin1Slice(at + 5, keyEnd) });
    const source = sourceAt(bytes, head, length);
    if (source !== undefined) found.push(source);
    at = head + (length & LENGTH);
  }
  return found;
}

/** Whether the encoded proposal holds any key only as a change. */
export function proposalHasChanges(bytes: Buffer): boolean {
  return keysNeedingBaseRecords(bytes).length > 0;
}

/** A key of a proposal whose record has yet to be built from its base. */
export interface ProposedChange extends Omit<ProposedKeyWrite, 'record'> {
  readonly change: CollectionChange;
}

export type ParsedProposalKey = ProposedKeyWrite | ProposedChange;

/**
 * Returns undefined if the bytes are malformed, a key belongs to another slot, or `rebuild` cannot apply a
 * change.
 */
export function decodeProposal(
  bytes: Buffer,
  slot: number,
  ballot: Ballot,
  writers: WriterIdInternTable,
  rebuild: RebuildRecordCallback = () => undefined,
): Proposal | undefined {
  const keys = parseProposalKeys(bytes, slot, writers)?.map((one) => rebuildProposedKey(one, rebuild));
  return keys?.every((one) => one !== undefined) ? { slot, ballot, keys } : undefined;
}

/** Returns undefined if the key has a change that `rebuild` cannot apply. */
export function rebuildProposedKey(
  parsed: ParsedProposalKey,
  rebuild: RebuildRecordCallback,
): ProposedKeyWrite | undefined {
  if (!('change' in parsed)) return parsed;
  const found = rebuild(parsed, parsed.change);
  if (found === undefined) return undefined;
  const { db, key, writer } = parsed;
  const { record, hlc = parsed.hlc, base, source } = found;
  return { db, key, record, writer, hlc, base, source };
}

/** Returns undefined if the bytes are malformed, or a key belongs to another slot. */
export function parseProposalKeys(
  bytes: Buffer,
  slot: number,
  writers: WriterIdInternTable,
): ParsedProposalKey[] | undefined {
  if (bytes.length < COUNT_BYTES) return undefined;
  const count = bytes.readUInt32BE(0);
  const keys: ParsedProposalKey[] = [];
  let at = COUNT_BYTES;
  for (let i = 0; i < count; i++) {
    if (at + KEY_HEAD_BYTES > bytes.length) return undefined;
    const db = bytes[at];
    const keyEnd = at + 5 + bytes.readUInt32BE(at + 1);
    const head = keyEnd + WRITER_ID_BYTES + 12;
    if (head > bytes.length) return undefined;
    const key = bytes.latin1Slice(at + 5, keyEnd);
    const writer = writers.indexAt(bytes, keyEnd);
    const hlc = bytes.readDoubleBE(keyEnd + WRITER_ID_BYTES);
    const length = bytes.readUInt32BE(head - 4);
    const end = head + (length & LENGTH);
    if (end > bytes.length || !mayKeyBelongToShard(slot, key) || !(hlc > 0)) return undefined;
    const hash = fnv1a(key);
    if (length >= IS_CHANGE) {
      const source = sourceAt(bytes, head, length);
      const change = decodeCollectionChange(
        bytes.subarray(head + (source ? sourceBytes(source) : 0), end),
        hash,
        writers,
      );
      if (change === undefined) return undefined;
      keys.push({ db, key, writer, hlc, source, change });
    } else {
      const record = decodeRecord(hash, writers, bytes, head, end);
      // The record must contain the proposal's dot. Otherwise no replica could ever tell whether the proposal
      // was chosen.
      if (record === CORRUPT_RECORD || seenHlcInRecord(record, writer) !== hlc) return undefined;
      keys.push({ db, key, record, writer, hlc });
    }
    at = end;
  }
  return at === bytes.length && count > 0 ? keys : undefined;
}
