import { CollectionElement, type ElementDifference } from '../collections/element.js';
import { LargeElements } from '../collections/large-elements.js';
import { iterateElementDifferences } from '../collections/lazy-differences.js';
import type { Dot } from '../context.js';
import { moduleTypeHasNamedElements, moduleTypeSpecOf } from '../kinds.js';
import { withPooledBuffer } from '../spare-buffers.js';
import { STRING, type StringLikeType } from '../version-type.js';

/**
 * Size limits for chunked strings, which tests lower. The chunk sizes are part of the disk and wire
 * formats.
 */
export const STRING_CHUNK_LIMITS = {
  bytes: 4096,
  /** A string of more than this many bytes is converted into chunks. */
  above: 512 * 1024,
  /** So is a shorter one that one command pads with more zeros than this, because chunks leave zeros out. */
  abovePadding: 64 * 1024,
  /** So is a shorter one of more bytes than this when a write keeps most of it, as `SETBIT` does. */
  aboveKept: 8192,
  /** A value of named elements is paged above this many bytes, because most writes change few elements. */
  elementsAbove: 1024,
};

/**
 * The longest chunked string. Its length is stored in five bytes, which hold no more. With the smallest
 * chunks, a chunk's index has the same limit.
 */
export const MAX_CHUNKED_STRING_BYTES = 2 ** 40 - 1;
/**
 * A value of more than `above` bytes does not fit into a JavaScript string. A data folder needs the format
 * `folderFormat` to hold one.
 */
export const HUGE_STRING_THRESHOLD = { above: 512 << 20, folderFormat: 11 } as const;

/** Returns the length above which a value of this type is converted into chunks. */
export function maxUnchunkedBytes(type: StringLikeType): number {
  return moduleTypeHasNamedElements(type)
    ? STRING_CHUNK_LIMITS.elementsAbove
    : (moduleTypeSpecOf(type)?.chunks ?? STRING_CHUNK_LIMITS).above;
}

/** An edit that overwrites a string with `bytes`, starting at `offset`. */
export type RangeWrite = readonly [offset: number, bytes: string];

/**
 * The first byte of an element's name gives its kind. A u32 follows: the string's length, or a chunk's index.
 * A length of 4 GB or more has five bytes. Frozen.
 */
const LENGTH = 0;
const CHUNK = 1;
/** A read keeps at most this many chunks in memory at a time. */
const CHUNKS_AT_ONCE = 256;
const ZEROS = Buffer.alloc(STRING_CHUNK_LIMITS.bytes).latin1Slice();
/** A reused buffer in which a chunk is patched. */
const SCRATCH = Buffer.alloc(STRING_CHUNK_LIMITS.bytes);

/**
 * A long string, as a tree of chunks in the order of their offsets. It shares pages, journals and transfers
 * with large collections, but it is one value: concurrent versions do not merge chunk by chunk.
 *
 * Missing chunks, and the bytes that a short chunk lacks, are zeros. The first element has the length in its
 * name, which the root of the tree knows without a read.
 */
export class ChunkedString {
  constructor(
    readonly elements: LargeElements,
    readonly type: StringLikeType,
  ) {}

  static of(text: string, dot: Dot, type: StringLikeType = STRING): ChunkedString {
    const empty = LargeElements.inOrder([makeStringChunkElement(nameOf(LENGTH, 0), '', dot)], true);
    return new ChunkedString(empty, type).patched([[0, text]], text.length, dot);
  }

  get length(): number {
    return numberIn(this.elements.tree.root.first.name);
  }

  /** The memory that a write of this string needs for chunks that are only computed, and not stored. */
  get unstoredBytes(): number {
    return 0;
  }

  /** Whether the stored chunks are shorter than the string, because so many of zeros are left out. */
  get isSparse(): boolean {
    return (
      !moduleTypeHasNamedElements(this.type) && this.unstoredBytes === 0 && this.elements.bytes < this.length
    );
  }

  /** Yields the indexes of the chunks that are not all zeros. */
  *storedChunks(): Generator<number> {
    const { tree, size } = this.elements;
    for (let at = 1; at < size; at += CHUNKS_AT_ONCE)
      for (const { name } of tree.slice(at, Math.min(size, at + CHUNKS_AT_ONCE))) yield numberIn(name);
  }

  /** Returns a sparse string with the same bytes, which shares no page with this one. */
  copiedAs(dot: Dot): ChunkedString {
    const patches = this.storedChunks().map((i): RangeWrite => [i * this.chunkBytes, this.chunk(i)]);
    return ChunkedString.of('', dot, this.type).patched(patches, this.length, dot);
  }

  /**
   * Works like `String.slice`, for non-negative offsets. Throws `UnreadablePage` if a page cannot be read.
   */
  slice(start: number, upTo: number): string {
    const end = Math.min(upTo, this.length);
    if (end <= start) return '';
    const first = this.indexAt(start);
    if (first === this.indexAt(end - 1)) {
      const within = start - first * this.chunkBytes;
      return this.chunk(first)
        .slice(within, within + end - start)
        .padEnd(end - start, '\0');
    }
    return withPooledBuffer(end - start, (out) => {
      this.copyTo(out, start, end);
      return out.latin1Slice();
    });
  }

  /** Like `slice`, but writes the bytes to the start of `out`. The range must lie within the string. */
  copyTo(out: Buffer, start: number, end: number): void {
    out.fill(0, 0, end - start);
    const { tree } = this.elements;
    const to = this.countBefore(this.indexAt(end - 1) + 1);
    for (let at = this.countBefore(this.indexAt(start)); at < to; at += CHUNKS_AT_ONCE)
      for (const { name, payload } of tree.slice(at, Math.min(to, at + CHUNKS_AT_ONCE))) {
        const offset = numberIn(name) * this.chunkBytes - start;
        const within = Math.max(0, offset);
        out.latin1Write(offset < 0 ? payload.slice(-offset) : payload, within, end - start - within);
      }
  }

  /**
   * Returns a new string with the patches applied in order, padded with zeros to the length `least`. Changed
   * chunks get the writer and HLC of `dot`.
   */
  patched(patches: Iterable<RangeWrite>, least: number, dot: Dot): ChunkedString {
    return this.changed(this.patching(patches, least, dot));
  }

  private changed(differences: readonly ElementDifference[]): ChunkedString {
    return new ChunkedString(this.elements.withDifferences(differences), this.type);
  }

  private patching(patches: Iterable<RangeWrite>, least: number, dot: Dot): ElementDifference[] {
    const length = Math.max(least, this.length);
    const chunks = new Map<number, string>();
    for (const [offset, bytes] of patches)
      for (let at = 0; at < bytes.length;) {
        const index = this.indexAt(offset + at);
        const within = offset + at - index * this.chunkBytes;
        const part = bytes.slice(at, at + this.chunkBytes - within);
        const before = part.length === this.chunkBytes ? '' : (chunks.get(index) ?? this.chunk(index));
        chunks.set(index, patchedChunk(before, within, part));
        at += part.length;
      }
    const differences = this.resizing(length, dot);
    for (const [index, chunk] of chunks) this.setChunk(index, chunk, dot, differences);
    return differences;
  }

  /** Returns `text` as a string that shares the unchanged chunks of this one. */
  replacedBy(text: string, dot: Dot): ChunkedString {
    const { chunkBytes } = this;
    const differences = this.resizing(text.length, dot);
    for (let at = 0, end = Math.max(text.length, this.length); at < end; at += chunkBytes) {
      const [index, part] = [at / chunkBytes, text.slice(at, at + chunkBytes)];
      if (part !== this.chunk(index)) this.setChunk(index, patchedChunk('', 0, part), dot, differences);
    }
    return this.changed(differences);
  }

  /** Returns the string for a new version with this dot. */
  writtenAs(_dot: Dot): ChunkedString {
    return new ChunkedString(this.elements.copy(), this.type);
  }

  /** Yields the indexes of the chunks in which the strings may differ. Pages that they share are not read. */
  *chunksApartFrom({ elements }: ChunkedString): Iterable<number> {
    for (const difference of iterateElementDifferences(this.elements, elements))
      if (difference?.name.charCodeAt(0) === CHUNK) yield numberIn(difference.name);
  }

  private resizing(length: number, dot: Dot): ElementDifference[] {
    if (length === this.length) return [];
    return [{ name: nameOf(LENGTH, this.length), element: undefined }, written(LENGTH, length, '', dot)];
  }

  private setChunk(index: number, chunk: string, dot: Dot, differences: ElementDifference[]): void {
    if (chunk !== '') differences.push(written(CHUNK, index, chunk, dot));
    else if (this.chunk(index) !== '') differences.push({ name: nameOf(CHUNK, index), element: undefined });
  }

  get chunkBytes(): number {
    return (moduleTypeSpecOf(this.type)?.chunks ?? STRING_CHUNK_LIMITS).bytes;
  }

  private indexAt(offset: number): number {
    return Math.floor(offset / this.chunkBytes);
  }

  private chunk(index: number): string {
    return this.elements.get(nameOf(CHUNK, index))?.payload ?? '';
  }

  private countBefore(index: number): number {
    return this.elements.tree.countBefore(this.elements.placeOf(nameOf(CHUNK, index)));
  }
}

/** Applies the patches to a short string in order, and pads the result with zeros to the length `least`. */
export function applyRangeWrites(text: string, patches: readonly RangeWrite[], least: number): string {
  if (patches.length === 1 && patches[0][0] === text.length)
    return (text + patches[0][1]).padEnd(least, '\0');
  const out = Buffer.alloc(Math.max(least, text.length));
  out.latin1Write(text);
  for (const [offset, bytes] of patches) out.latin1Write(bytes, offset);
  return out.latin1Slice();
}

/**
 * Writes `part` into the chunk at offset `within`. Returns '' if the chunk is all zeros. The result is a
 * copy, so it does not keep a long argument in memory.
 */
function patchedChunk(before: string, within: number, part: string): string {
  if (before !== '') SCRATCH.latin1Write(before);
  if (before.length < within) SCRATCH.fill(0, before.length, within);
  const length = Math.max(before.length, within + SCRATCH.latin1Write(part, within));
  const chunk = SCRATCH.latin1Slice(0, length);
  return chunk === ZEROS.slice(0, length) ? '' : chunk;
}

function nameOf(kind: number, number: number): string {
  if (number >= 2 ** 32)
    return String.fromCharCode(kind, number / 2 ** 32) + nameOf(kind, number >>> 0).slice(1);
  return String.fromCharCode(
    kind,
    number >>> 24,
    (number >>> 16) & 0xff,
    (number >>> 8) & 0xff,
    number & 0xff,
  );
}

function numberIn(name: string): number {
  let number = 0;
  for (let i = 1; i < name.length; i++) number = number * 256 + name.charCodeAt(i);
  return number;
}

export function makeStringChunkElement(
  name: string,
  payload: string,
  { writer, hlc }: Dot,
): CollectionElement {
  return new CollectionElement(name, 0, writer, hlc, STRING, 0, payload);
}

function written(kind: number, number: number, payload: string, dot: Dot): ElementDifference {
  const name = nameOf(kind, number);
  return { name, element: makeStringChunkElement(name, payload, dot) };
}
