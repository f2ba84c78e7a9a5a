import { HlcWallTimeConverter } from './hlc-time.js';

/**
 * The length of a writer id. A writer is one incarnation of one node: a 16-byte node id and a 2-byte
 * incarnation. A node takes a new incarnation after every unclean stop. It may have lost unsynced writes of
 * its own, and a higher clock under the same id would claim to have seen them (the bug riak_kv#679).
 *
 * In memory a writer is a small, process-local number from `WriterIdInternTable`. The disk and the wire
 * always carry the 18 bytes.
 */
export const WRITER_ID_BYTES = 18;

export class WriterIdInternTable {
  /**
   * Says when the writers issued their readings. Every merge needs it beside their ids, to judge expiries.
   */
  readonly timeScale = new HlcWallTimeConverter();
  private readonly ids: string[] = [];
  private readonly rawIds: Buffer[] = [];
  private readonly indexes = new Map<string, number>();
  /** Two 32-bit hashes of each writer's id. They are the same on every node, so digests can be compared. */
  readonly hashA: number[] = [];
  readonly hashB: number[] = [];

  /** Returns the local number of a writer id (18 latin1 bytes). An unknown id gets the next free number. */
  index(id: string): number {
    const known = this.indexes.get(id);
    if (known !== undefined) return known;
    if (id.length !== WRITER_ID_BYTES)
      throw new Error(`a writer id has ${WRITER_ID_BYTES} bytes, not ${id.length}`);
    const index = this.ids.length;
    this.ids.push(id);
    // `Buffer.from` would keep a slab of Node's pool in memory for each writer.
    this.rawIds.push(Buffer.alloc(WRITER_ID_BYTES, id, 'latin1'));
    this.indexes.set(id, index);
    this.hashA.push(fnv1a(id, 0x811c9dc5));
    this.hashB.push(fnv1a(id, 0x01000193));
    return index;
  }

  /** Whether this writer id (18 latin1 bytes) already has a local number. */
  has(id: string): boolean {
    return this.indexes.has(id);
  }

  /**
   * Returns the local number of the writer id at `offset` in `bytes`. It avoids allocating a string for the
   * first few writers.
   */
  indexAt(bytes: Buffer, offset: number): number {
    const { rawIds } = this;
    for (let i = 0; i < rawIds.length && i < SCAN_LIMIT; i++) {
      if (equalsAt(rawIds[i], bytes, offset)) return i;
    }
    return this.index(bytes.latin1Slice(offset, offset + WRITER_ID_BYTES));
  }

  id(index: number): string {
    return this.ids[index];
  }

  /** Returns the writer's 18-byte id, as stored on disk. */
  bytes(index: number): Buffer {
    return this.rawIds[index];
  }

  /** Compares two writers by their ids, so that the order is the same on every node. */
  compare(a: number, b: number): number {
    if (a === b) return 0;
    return this.ids[a] < this.ids[b] ? -1 : 1;
  }
}

/**
 * Flag in the first byte of a writer's incarnation. It marks a writer whose versions come from linearizable
 * (Paxos) writes.
 */
export const PAXOS_WRITER_FLAG = 0x80;

/** The byte offset of the incarnation in a writer id. */
export const WRITER_ID_INCARNATION_OFFSET = 16;

export function isPaxosWriter(writers: WriterIdInternTable, writer: number): boolean {
  return (writers.id(writer).charCodeAt(WRITER_ID_INCARNATION_OFFSET) & PAXOS_WRITER_FLAG) !== 0;
}

/** `indexAt` compares bytes with at most this many writers, and then uses a Map lookup. */
const SCAN_LIMIT = 8;

function equalsAt(id: Uint8Array, bytes: Buffer, offset: number): boolean {
  // Compare from the end, because the incarnations of one node share their first 16 bytes.
  for (let i = WRITER_ID_BYTES - 1; i >= 0; i--) {
    if (id[i] !== bytes[offset + i]) return false;
  }
  return true;
}

/**
 * 32-bit FNV-1a of a latin1 string, finished with murmur3's avalanche. It hashes keys, element names and
 * writer ids, among others. Frozen: its results are stored on disk and compared between nodes. The
 * `murmurhash` package would cost 1.2 µs a key.
 */
export function fnv1a(text: string, seed = 0x811c9dc5): number {
  let h = seed | 0;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Formats a writer id for display: the node id in 32 hex digits, a dash, and the incarnation. */
export function formatWriterId(id: string): string {
  const bytes = Buffer.from(id, 'latin1');
  return `${bytes.toString('hex', 0, 16)}-${bytes.readUInt16BE(16)}`;
}

/** Builds a writer id from a node id (32 hex digits) and an incarnation (0..65535). */
export function makeWriterId(nodeId: string, incarnation: number): string {
  const bytes = Buffer.alloc(WRITER_ID_BYTES);
  bytes.write(nodeId, 0, 16, 'hex');
  bytes.writeUInt16BE(incarnation, 16);
  return bytes.latin1Slice();
}

/** A 32-bit hash of an HLC, for digests and signatures. Frozen. */
export function hashOfHlc(seed: number, hlc: number): number {
  // `| 0` takes the low 32 bits. `%` gives the same bits, but dividing doubles would nearly double the cost
  // of a digest.
  let h = Math.imul(seed ^ (hlc | 0), 0xcc9e2d51);
  h = Math.imul((h ^ (h >>> 15)) + Math.floor(hlc / 4294967296), 0x1b873593);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
