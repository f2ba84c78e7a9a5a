// Leaves, and the branches right above them, stay in memory as the bytes of their pages. Decoded, they would take three to five times as much, in
// a hundred objects each that the garbage collector has to move and to mark.
import {
  Children,
  type Items,
  Node,
  type PackedItems,
  type PackedStubs,
  type PageSource,
  pageIn,
} from '../collections/tree-nodes.js';
import { PageReader, type PageWriter, SCRATCH_BYTES } from './page-bytes.js';
import type { PageFormat } from './page-formats.js';

/** Longer items gain little from being packed, and each access would copy them. */
const MOST_ITEM_BYTES = 256;
/** A changed page inherits the writers that its original names. Beyond so many it is encoded anew, which drops the unused ones. */
const INHERITED_WRITERS = 4;
/** The memory of the objects around the bytes, and of one number in an array. */
const PACKED_BYTES = 200;
const NUMBER_BYTES = 8;

/** How the pages of one tree are encoded, and where they are saved. */
export interface PageCodec<K, E extends K> extends PageSource<K, E> {
  readonly format: PageFormat<K, E>;
  readonly out: PageWriter;
}

/** Encoded entries, side by side. */
class Entries<K, E extends K> {
  constructor(
    protected readonly codec: PageCodec<K, E>,
    protected readonly bytes: string,
    /** The writers that the entries name by their place in this list. */
    readonly named: readonly number[],
    /** Where each entry begins, and where the last one ends. */
    protected readonly starts: readonly number[],
  ) {}

  get length(): number {
    return this.starts.length - 1;
  }

  /** Whether a changed page may copy entries from here. */
  get isCopyable(): boolean {
    return this.named.length <= INHERITED_WRITERS;
  }

  /** `out` has to name the same writers in the same places. */
  copy(out: PageWriter, start = 0, end = this.length): void {
    out.raw(this.bytes.slice(this.starts[start], this.starts[end]));
  }

  /** Valid until other entries are read. */
  protected readerAt(index: number): PageReader {
    return PageReader.over(this, this.bytes, this.named, this.starts[index]);
  }
}

export class PackedLeaf<K, E extends K> extends Entries<K, E> implements PackedItems<K, E> {
  /** The items of the leaf at which `from` stands. */
  static read<K, E extends K>(
    from: PageReader,
    size: number,
    weight: number,
    codec: PageCodec<K, E>,
  ): Items<K, E> {
    const { format } = codec;
    if (!isPackable(size, weight)) return Array.from({ length: size }, () => format.readItem(from));
    const first = from.at;
    const starts = new Array<number>(size + 1);
    starts[0] = 0;
    for (let i = 1; i <= size; i++) {
      format.skipItem(from);
      starts[i] = from.at - first;
    }
    return new PackedLeaf(codec, from.since(first), from.named, starts);
  }

  /** It uses `codec.out`, so no row may be under way. */
  static of<K, E extends K>(items: readonly E[], weight: number, codec: PageCodec<K, E>): Items<K, E> {
    return isPackable(items.length, weight) ? PackedLeaf.encoded(items, codec) : items;
  }

  private static encoded<K, E extends K>(items: readonly E[], codec: PageCodec<K, E>): PackedLeaf<K, E> {
    const { format, out } = codec;
    const first = out.begin();
    const starts = new Array<number>(items.length + 1);
    starts[0] = 0;
    for (let i = 0; i < items.length; i++) {
      format.writeItem(items[i], out);
      starts[i + 1] = out.at - first;
    }
    return new PackedLeaf(codec, out.since(first), out.named, starts);
  }

  get memory(): number {
    return PACKED_BYTES + this.bytes.length + this.starts.length * NUMBER_BYTES;
  }

  keyAt(index: number): K {
    return this.codec.format.readKey(this.readerAt(index));
  }

  at(index: number): E {
    return this.codec.format.readItem(this.readerAt(index));
  }

  slice(start = 0, end = this.length): E[] {
    const { format } = this.codec;
    const items = new Array<E>(Math.max(0, Math.min(end, this.length) - start));
    const from = this.readerAt(start);
    for (let i = 0; i < items.length; i++) items[i] = format.readItem(from);
    return items;
  }

  toSpliced(index: number, removed: number, item?: E): PackedLeaf<K, E> {
    const { codec, starts } = this;
    if (!this.isCopyable)
      return PackedLeaf.encoded(this.slice().toSpliced(index, removed, ...(item ? [item] : [])), codec);
    const { format, out } = codec;
    const first = out.begin();
    out.inherit(this.named);
    this.copy(out, 0, index);
    if (item !== undefined) format.writeItem(item, out);
    const shift = out.at - first - starts[index + removed];
    this.copy(out, index + removed);
    const added = item === undefined ? 0 : 1;
    const next = new Array<number>(starts.length - removed + added);
    for (let i = 0; i < next.length; i++)
      next[i] = i <= index ? starts[i] : starts[i + removed - added] + shift;
    return new PackedLeaf(codec, out.since(first), out.named, next);
  }

  pack(items: readonly E[], weight: number): Items<K, E> {
    return PackedLeaf.of(items, weight, this.codec);
  }

  sharedEnds(other: PackedLeaf<K, E>): readonly [start: number, end: number] {
    if (this.named.some((writer, place) => (other.named[place] ?? writer) !== writer)) return [0, 0];
    const most = Math.min(this.length, other.length);
    let start = 0;
    while (start < most && this.isSameAt(start, other, start)) start++;
    let end = 0;
    while (start + end < most && this.isSameAt(this.length - 1 - end, other, other.length - 1 - end)) end++;
    return [start, end];
  }

  private isSameAt(index: number, other: PackedLeaf<K, E>, otherIndex: number): boolean {
    const [own, theirs] = [this.bytes, other.bytes];
    const [start, end] = [this.starts[index], this.starts[index + 1]];
    const shift = other.starts[otherIndex] - start;
    if (other.starts[otherIndex + 1] !== end + shift) return false;
    for (let at = start; at < end; at++)
      if (own.charCodeAt(at) !== theirs.charCodeAt(at + shift)) return false;
    return true;
  }
}

function isPackable(size: number, weight: number): boolean {
  return size > 0 && weight <= size * MOST_ITEM_BYTES;
}

/** Each entry is `page | size | weight | stub`, and stands for a leaf. */
export class PackedBranch<K, E extends K> extends Entries<K, E> implements PackedStubs<K, E> {
  private pinned: Node<K, E>[] | undefined = undefined;

  private constructor(
    codec: PageCodec<K, E>,
    bytes: string,
    named: readonly number[],
    starts: readonly number[],
    readonly sizes: readonly number[],
  ) {
    super(codec, bytes, named, starts);
  }

  /** The children of the branch at which `from` stands. */
  static read<K, E extends K>(from: PageReader, height: number, codec: PageCodec<K, E>): Children<K, E> {
    const length = from.count();
    if (!PackedBranch.suits(height, from.length))
      return Children.of(Array.from({ length }, () => readChild(from, height - 1, codec)));
    const first = from.at;
    const slots = new Array<number>(length);
    const sizes = new Array<number>(length);
    const starts = new Array<number>(length + 1);
    starts[0] = 0;
    for (let i = 0; i < length; i++) {
      slots[i] = i;
      from.count();
      sizes[i] = from.count();
      from.count();
      codec.format.skipStub(from);
      starts[i + 1] = from.at - first;
    }
    return new Children(slots, sizes, new PackedBranch(codec, from.since(first), from.named, starts, sizes));
  }

  /** Higher branches are few and often searched, so they are decoded. */
  static suits(height: number, rowBytes: number): boolean {
    return height === 1 && rowBytes <= SCRATCH_BYTES;
  }

  get body(): number {
    return this.codec.body;
  }

  get memory(): number {
    return PACKED_BYTES + this.bytes.length + 2 * this.starts.length * NUMBER_BYTES;
  }

  /** A pinned leaf may have another page than its entry says. */
  isPinned(place: number): boolean {
    return this.pinned?.[place] !== undefined;
  }

  keyAt(place: number): K {
    const from = this.readerAt(place);
    for (let i = 0; i < 3; i++) from.count();
    return this.codec.format.readKey(from);
  }

  pageAt(place: number, body: number): number {
    const pinned = this.pinned?.[place];
    if (pinned !== undefined) return pageIn(pinned, body);
    return body === this.body ? this.readerAt(place).count() : 0;
  }

  nodeAt(place: number): Node<K, E> {
    const { codec } = this;
    return (
      this.pinned?.[place] ??
      codec.cachedLeaf(this.readerAt(place).count()) ??
      readChild(this.readerAt(place), 0, codec)
    );
  }

  pin(place: number): Node<K, E> {
    this.pinned ??= [];
    this.pinned[place] = this.nodeAt(place);
    return this.pinned[place];
  }
}

function readChild<K, E extends K>(from: PageReader, height: number, codec: PageCodec<K, E>): Node<K, E> {
  const page = from.count();
  const child = new Node<K, E>(height, from.count(), from.count(), undefined as K, undefined);
  child.page = page;
  child.home = codec;
  codec.format.readStub(child, from);
  return child;
}
