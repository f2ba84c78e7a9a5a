import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import {
  CORRUPT,
  decodeRecord,
  encodedBytes,
  encodeRecord,
  fnv1a,
  type KeyRecord,
  Slices,
  seenOf,
  WRITER_BYTES,
  type WriterTable,
} from '../../storage/values/index.js';
import {
  type CollectionChange,
  canBuildOn,
  decodeChange,
  encodeChange,
  encodeOnVersion,
  isHuge,
  isNeverWhole,
} from '../replication/index.js';
import { mayBeIn, slotOf } from '../ring/index.js';
import type { Ballot } from './ballot.js';

export type KeyName = Pick<ProposalKey, 'db' | 'key'>;

/** One key's new record, as a round of its slot's register proposes it. */
export interface ProposalKey {
  readonly db: number;
  readonly key: string;
  readonly record: KeyRecord;
  /** The dot that is new in it: whoever has seen this knows that the proposal was chosen. */
  readonly writer: number;
  readonly hlc: number;
  /** Of a large collection: the record that it was made from. Who has that needs only what has changed. */
  readonly base?: KeyRecord | undefined;
  /** The other key of this proposal whose record `base` is: its value moves to this one. */
  readonly source?: KeyName | undefined;
  /** Set by the leader that made it. It is the key's entry only while it is pinned. */
  readonly entry?: RecordEntry;
}

/** What one round proposes: whole records of keys of one slot, accepted all or none. */
export interface Proposal {
  readonly slot: number;
  readonly ballot: Ballot;
  readonly keys: readonly ProposalKey[];
}

/** The same content, whatever ballots it was proposed under. */
export function sameProposal(a: Proposal, b: Proposal): boolean {
  if (a.keys.length !== b.keys.length) return false;
  return a.keys.every(({ db, key, writer, hlc }, i) => {
    const other = b.keys[i];
    return other.hlc === hlc && other.writer === writer && other.key === key && other.db === db;
  });
}

/** The entries of these keys, in their order, pinned. */
export function pinKeys(store: RecordStore, keys: readonly KeyName[]): RecordEntry[] {
  return keys.map(({ db, key }) => store.pin(db, slotOf(key), key));
}

/** What a slow wire carries, bytes per ms: 10 Mbit/s. */
const SLOW_WIRE = 1250;

/** For so much longer, ms, may one replica wait for a large proposal that another has got. */
export function travelMs({ keys }: Proposal): number {
  return keys.reduce((bytes, key) => bytes + bytesToSend(key), 0) / SLOW_WIRE;
}

/** Of one that was made from another, about. */
export function bytesToSend({ record, base }: ProposalKey): number {
  const bytes = encodedBytes(record);
  return base === undefined ? bytes : Math.max(0, bytes - encodedBytes(base));
}

const COUNT_BYTES = 4;
const KEY_HEAD_BYTES = 1 + 4 + WRITER_BYTES + 8 + 4;
/** Added to the length of a change, which stands in the place of a record. */
const IS_CHANGE = 0x80000000;
/** Added as well if the change builds on another key, which then comes first: u8 db, u32 length, key. */
const HAS_SOURCE = 0x40000000;
const LENGTH = HAS_SOURCE - 1;

/**
 *     u32 keys, then of each: u8 db, u32 length, key, 18 bytes writer, f64 hlc, u32 length, record
 *
 * Records carry checksums of their own; slot and ballot stand beside the proposal, in the row's key or in the message. `withChanges`: of a record that
 * has a base only the change to it (`replication/large/collection-change.ts`). Throws `UnreadablePage`.
 */
export function encodeProposal({ keys }: Proposal, writers: WriterTable, withChanges = false): Buffer {
  const changes = keys.map(({ base, record, key }) =>
    withChanges && base !== undefined ? encodeChange(base, record, fnv1a(key), writers) : undefined,
  );
  return encodeKeys(keys, changes, writers);
}

/**
 * The proposal for a reader that may lack what it was made from: a peer, or this node after a restart. Only huge records travel as changes, and these
 * build on what the data rows have now, which a peer can fetch. Where the key holds nothing to build on, the record goes whole if it can. Throws
 * `UnreadablePage`.
 */
export function rebased(proposal: Proposal, store: RecordStore): { proposal: Proposal; bytes: Buffer } {
  const { writers } = store;
  const changes: (Buffer | undefined)[] = [];
  const keys = proposal.keys.map((one, i) => {
    const { db, key, record } = one;
    if (!isHuge(record)) return one;
    const own = store.peek(db, key)?.record;
    const source = own != null && canBuildOn(own, record) ? undefined : one.source;
    const present = source === undefined ? own : store.peek(source.db, source.key)?.record;
    const fallback = present === undefined || isNeverWhole(record) ? one.base : undefined;
    const base = present != null && canBuildOn(present, record) ? present : fallback;
    changes[i] = base && encodeOnVersion(base, record, fnv1a(key), writers);
    return base === undefined ? one : { ...one, base, source };
  });
  return { proposal: { ...proposal, keys }, bytes: encodeKeys(keys, changes, writers) };
}

/** A proposal as it travels. One that has changes stays so until their bases are there. */
export interface EncodedProposal {
  readonly ballot: Ballot;
  readonly bytes: Buffer;
}

function encodeKeys(
  keys: readonly ProposalKey[],
  changes: readonly (Buffer | undefined)[],
  writers: WriterTable,
): Buffer {
  let bytes = COUNT_BYTES;
  keys.forEach(({ key, record, source }, i) => {
    if (source !== undefined && changes[i] !== undefined) bytes += sourceBytes(source);
    bytes += KEY_HEAD_BYTES + key.length + (changes[i]?.length ?? encodedBytes(record));
  });
  const out = Buffer.allocUnsafe(bytes);
  let at = out.writeUInt32BE(keys.length, 0);
  keys.forEach(({ db, key, record, writer, hlc, entry, source }, i) => {
    out[at++] = db;
    at = out.writeUInt32BE(key.length, at);
    at += out.latin1Write(key, at);
    out.set(writers.bytes(writer), at);
    at = out.writeDoubleBE(hlc, at + WRITER_BYTES);
    const change = changes[i];
    if (change !== undefined) {
      at = out.writeUInt32BE(IS_CHANGE + change.length + (source ? HAS_SOURCE + sourceBytes(source) : 0), at);
      if (source !== undefined) {
        at = out.writeUInt32BE(source.key.length, out.writeUInt8(source.db, at));
        at += out.latin1Write(source.key, at);
      }
      at += change.copy(out, at);
      return;
    }
    const length = encodedBytes(record);
    at = out.writeUInt32BE(length, at);
    at = encodeRecord(record, entry?.hash ?? fnv1a(key), writers, out, at);
  });
  return out;
}

function sourceBytes({ key }: KeyName): number {
  return 5 + key.length;
}

/** The key in front of a change at `at`, whose length and flags are `length`. */
function sourceAt(bytes: Buffer, at: number, length: number): KeyName | undefined {
  if (length < IS_CHANGE + HAS_SOURCE + 5 || at + 5 > bytes.length) return undefined;
  const end = Math.min(bytes.length, at + 5 + bytes.readUInt32BE(at + 1));
  return { db: bytes[at], key: bytes.latin1Slice(at + 5, end) };
}

const records = new Slices();

/** Visits the whole records in an encoded proposal that begins at `start`, without decoding them. A buffer is valid during its visit. */
export function eachEncoded(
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

/** Makes the record of a key from a change; undefined: what it builds on is not there. */
export type Rebuild = (
  key: Omit<ProposalKey, 'record'>,
  change: CollectionChange,
) => (Partial<ProposalKey> & Pick<ProposalKey, 'record'>) | undefined;

/** The keys of which it holds only a change, and the sources of these: their records have to be there when it is decoded. */
export function changedKeys(bytes: Buffer): KeyName[] {
  const found: KeyName[] = [];
  for (let at = COUNT_BYTES; at + KEY_HEAD_BYTES <= bytes.length; ) {
    const keyEnd = at + 5 + bytes.readUInt32BE(at + 1);
    const head = keyEnd + WRITER_BYTES + 12;
    if (head > bytes.length) break;
    const length = bytes.readUInt32BE(head - 4);
    if (length >= IS_CHANGE) found.push({ db: bytes[at], key: bytes.latin1Slice(at + 5, keyEnd) });
    const source = sourceAt(bytes, head, length);
    if (source !== undefined) found.push(source);
    at = head + (length & LENGTH);
  }
  return found;
}

/** undefined: it is garbled, not of this slot, or has a change that `rebuild` cannot apply. */
export function decodeProposal(
  bytes: Buffer,
  slot: number,
  ballot: Ballot,
  writers: WriterTable,
  rebuild: Rebuild = () => undefined,
): Proposal | undefined {
  if (bytes.length < COUNT_BYTES) return undefined;
  const count = bytes.readUInt32BE(0);
  const keys: ProposalKey[] = [];
  let at = COUNT_BYTES;
  for (let i = 0; i < count; i++) {
    if (at + KEY_HEAD_BYTES > bytes.length) return undefined;
    const db = bytes[at];
    const keyEnd = at + 5 + bytes.readUInt32BE(at + 1);
    const head = keyEnd + WRITER_BYTES + 12;
    if (head > bytes.length) return undefined;
    const key = bytes.latin1Slice(at + 5, keyEnd);
    const writer = writers.indexAt(bytes, keyEnd);
    const hlc = bytes.readDoubleBE(keyEnd + WRITER_BYTES);
    const length = bytes.readUInt32BE(head - 4);
    const end = head + (length & LENGTH);
    if (end > bytes.length || !mayBeIn(slot, key) || !(hlc > 0)) return undefined;
    const hash = fnv1a(key);
    if (length >= IS_CHANGE) {
      const source = sourceAt(bytes, head, length);
      const change = decodeChange(
        bytes.subarray(head + (source ? sourceBytes(source) : 0), end),
        hash,
        writers,
      );
      const found = change && rebuild({ db, key, writer, hlc, source }, change);
      if (found === undefined) return undefined;
      keys.push({ db, key, writer, hlc, ...found });
    } else {
      const record = decodeRecord(hash, writers, bytes, head, end);
      // Nobody would ever know what came of a dot that its own record has not.
      if (record === CORRUPT || seenOf(record, writer) !== hlc) return undefined;
      keys.push({ db, key, record, writer, hlc });
    }
    at = end;
  }
  return at === bytes.length && count > 0 ? { slot, ballot, keys } : undefined;
}
