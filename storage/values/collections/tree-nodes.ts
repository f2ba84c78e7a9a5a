/** One item, or one child of a branch, has taken the place of another since the node `before`. */
interface Exchange<K, E extends K> {
  readonly before: Node<K, E>;
  readonly gone: readonly E[] | Node<K, E>;
  readonly come: readonly E[] | Node<K, E>;
}

/** Where saved nodes are read from. */
export interface PageSource<K, E extends K> {
  /** The number of the body. Within a body a page number names one content for ever. */
  readonly body: number;
  /** Fills these stubs before it returns, and may make stubs of any other saved nodes. Throws `UnreadablePage`. */
  load(stubs: readonly Node<K, E>[]): void;
  /** The cached leaf that has this page. */
  cachedLeaf(page: number): Node<K, E> | undefined;
  /** The node has become a stub. */
  unloaded(node: Node<K, E>): void;
}

/** A page is damaged or gone, or the disk does not give it. Trees are immutable, so the code that touched it has changed none. */
export class UnreadablePage extends Error {
  constructor(
    message: string,
    /** Otherwise the disk may give it another time. */
    readonly isDamage: boolean,
  ) {
    super(message);
  }
}

/** Makes a changed leaf out of the page that it came from. */
export interface Patch<K, E extends K> {
  readonly home: PageSource<K, E>;
  readonly page: number;
  /** Splices, in the order in which they were made. Only `PackedItems` reads them. */
  readonly edits: string;
  /** The writers that the page and the edits name by their place. */
  readonly named: readonly number[];
}

/** The items of a leaf as the bytes of a page. Each call decodes only the items that it returns. */
export interface PackedItems<K, E extends K> {
  readonly length: number;
  /** See `Children.hint`. */
  hint: number;
  /** About the memory that the items take, bytes. */
  readonly memory: number;
  keyAt(index: number): K;
  at(index: number): E;
  slice(start?: number, end?: number): E[];
  toSpliced(index: number, removed: number, item?: E): PackedItems<K, E>;
  /** The patch with the splice that has made `spliced` out of these items; undefined: it would be too long. */
  patchFor(
    spliced: PackedItems<K, E>,
    index: number,
    removed: number,
    before: Patch<K, E>,
  ): Patch<K, E> | undefined;
  /** Other items in the same form, unless they are too long for it. */
  pack(items: readonly E[], weight: number): Items<K, E>;
  /** How many items at the start, and how many further ones at the end, are known to be the same in both. */
  sharedEnds(other: PackedItems<K, E>): readonly [start: number, end: number];
}

export type Items<K, E extends K> = readonly E[] | PackedItems<K, E>;

/** The stubs of a branch's leaves as the bytes of its page. All branches that were made from that page share them. */
export interface PackedStubs<K, E extends K> {
  readonly body: number;
  /** About the memory that the stubs take, bytes. */
  readonly memory: number;
  readonly sizes: readonly number[];
  keyAt(place: number): K;
  /** See `Children.pageAt`. */
  pageAt(place: number, body: number): number;
  /** The cached leaf, or else a new stub. */
  nodeAt(place: number): Node<K, E>;
  /** The same, and from now on always this object. */
  pin(place: number): Node<K, E>;
}

/** A child, or its place among the packed stubs of its branch. */
export type Slot<K, E extends K> = Node<K, E> | number;

/** Stubs that are read together: at most so many, and about so many bytes. */
const PAGES_AT_ONCE = 256;
const BYTES_AT_ONCE = 1 << 20;
const MOST_EXCHANGES = 8;
const NONE: readonly never[] = [];

/**
 * A leaf or a branch. Its content never changes, but it need not be in memory: a node that is saved as a page may become a *stub*, which keeps
 * only its size, first key and sums. `itemsIn` and `childrenIn` read the page again, as a page fault does. A changed leaf
 * may become a stub too, once it is *released*: its patch then stands for it.
 */
export class Node<K, E extends K> {
  measured: unknown = undefined;
  signed: unknown = undefined;
  /** What is measured of the node follows from that of an older one; undefined: it does not, or is known. */
  exchange: Exchange<K, E> | undefined = undefined;
  /** Set once the page is in the log, or the leaf is released. */
  home: PageSource<K, E> | undefined = undefined;
  page = 0;
  /** Of a leaf that is not saved, and differs little from one that was. */
  patch: Patch<K, E> | undefined = undefined;
  /** Used since the eviction clock came by. */
  isHot = true;

  constructor(
    /** 0: a leaf. */
    readonly height: number,
    /** Items in and below it. */
    readonly size: number,
    /** The bytes of a leaf's items; 0 in a branch. */
    readonly weight: number,
    public first: K,
    /** undefined: it is a stub. */
    public parts: Items<K, E> | Children<K, E> | undefined,
  ) {}

  /** Of a saved or released node. */
  unload(): void {
    this.parts = undefined;
    this.home!.unloaded(this);
  }
}

/** The children of a branch. They stay usable when the branch becomes a stub. */
export class Children<K, E extends K> {
  constructor(
    readonly slots: readonly Slot<K, E>[],
    /** The size of each child, so that counting touches no child. */
    readonly sizes: readonly number[],
    readonly packed?: PackedStubs<K, E>,
    /** Where the last search ended. A command looks for the same key several times, and each packed key that it compares has to be decoded. */
    public hint = 0,
  ) {}

  static of<K, E extends K>(slots: readonly Slot<K, E>[], packed?: PackedStubs<K, E>): Children<K, E> {
    const sizes = slots.map((slot) => (typeof slot === 'number' ? packed!.sizes[slot] : slot.size));
    return new Children(slots, sizes, packed);
  }

  get length(): number {
    return this.slots.length;
  }

  /** Two calls may return different objects for a saved leaf: compare them with `isShared`. */
  at(index: number): Node<K, E> {
    return this.nodeOf(this.slots[index]);
  }

  nodeOf(slot: Slot<K, E>): Node<K, E> {
    return typeof slot === 'number' ? this.packed!.nodeAt(slot) : slot;
  }

  /** The child as an object that all versions of the branch share, so that all of them see it get another page. */
  pin(index: number): Node<K, E> {
    const slot = this.slots[index];
    return typeof slot === 'number' ? this.packed!.pin(slot) : slot;
  }

  /** The child's first key. */
  keyAt(index: number): K {
    const slot = this.slots[index];
    return typeof slot === 'number' ? this.packed!.keyAt(slot) : slot.first;
  }

  /** The child's page in this body; 0: it has none there. */
  pageAt(index: number, body: number): number {
    const slot = this.slots[index];
    return typeof slot === 'number' ? this.packed!.pageAt(slot, body) : pageIn(slot, body);
  }

  slice(start = 0, end = this.length): Node<K, E>[] {
    return this.slots.slice(start, end).map((slot) => this.nodeOf(slot));
  }

  /** `isShared` for a child of each, without decoding them. */
  shares(index: number, other: Children<K, E>, otherIndex: number): boolean {
    const [a, b] = [this.slots[index], other.slots[otherIndex]];
    if (typeof a !== 'number' && typeof b !== 'number') return isShared(a, b);
    if (a === b && this.packed === other.packed) return true;
    const { body } = (typeof a === 'number' ? this : other).packed!;
    const page = this.pageAt(index, body);
    return page !== 0 && page === other.pageAt(otherIndex, body);
  }
}

export function isPacked<K, E extends K>(items: Items<K, E>): items is PackedItems<K, E> {
  return !Array.isArray(items);
}

export function itemsIn<K, E extends K>(leaf: Node<K, E>): Items<K, E> {
  return partsOf(leaf) as Items<K, E>;
}

export function childrenIn<K, E extends K>(branch: Node<K, E>): Children<K, E> {
  return partsOf(branch) as Children<K, E>;
}

function partsOf<K, E extends K>(node: Node<K, E>): Node<K, E>['parts'] {
  if (node.parts === undefined) node.home!.load([node]);
  node.isHot = true;
  return node.parts;
}

/** All items of a leaf, decoded. */
export function itemsOf<K, E extends K>(leaf: Node<K, E>): readonly E[] {
  const items = itemsIn(leaf);
  return isPacked(items) ? items.slice() : items;
}

/** All children of a branch, decoded. */
export function childrenOf<K, E extends K>(branch: Node<K, E>): readonly Node<K, E>[] {
  const children = childrenIn(branch);
  return children.packed === undefined ? (children.slots as readonly Node<K, E>[]) : children.slice();
}

export function keyIn<K, E extends K>(items: Items<K, E>, index: number): K {
  return isPacked(items) ? items.keyAt(index) : items[index];
}

/** If the node at `start` is a stub, reads it together with some of the stubs up to `end`. */
export function readAhead<K, E extends K>(nodes: readonly Node<K, E>[], start: number, end: number): void {
  const { parts, home } = nodes[start];
  if (parts !== undefined) return;
  const stubs: Node<K, E>[] = [];
  for (let i = start, bytes = 0; i < end && stubs.length < PAGES_AT_ONCE && bytes < BYTES_AT_ONCE; i++) {
    const node = nodes[i];
    if (node.parts !== undefined || node.home !== home) continue;
    stubs.push(node);
    bytes += node.weight;
  }
  home!.load(stubs);
}

/** Whether both are the same node. A branch that was read again has new objects for its children. */
export function isShared<K, E extends K>(a: Node<K, E>, b: Node<K, E>): boolean {
  return a === b || (a.page === b.page && isSaved(a) && isSaved(b) && a.home!.body === b.home!.body);
}

/** Whether the node's page holds exactly its content. */
export function isSaved<K, E extends K>({ home, patch }: Node<K, E>): boolean {
  return home !== undefined && patch === undefined;
}

/** The node's page in this body; 0: it has none there. */
export function pageIn<K, E extends K>({ home, page, patch }: Node<K, E>, body: number): number {
  return home?.body === body && patch === undefined ? page : 0;
}

export function leaf<K, E extends K>(
  items: Items<K, E>,
  weight: number,
  first = keyIn(items, 0),
): Node<K, E> {
  return new Node<K, E>(0, items.length, weight, first, items);
}

/** The leaf `node`, which has these items, with a splice. It has a patch if `node` has a page or a patch. */
export function splicedLeaf<K, E extends K>(
  node: Node<K, E>,
  items: Items<K, E>,
  at: number,
  removed: number,
  weight: number,
  item?: E,
): Node<K, E> {
  if (!isPacked(items)) {
    const all = item === undefined ? items.toSpliced(at, removed) : items.toSpliced(at, removed, item);
    return leaf(all, weight, at > 0 ? node.first : undefined);
  }
  const spliced = items.toSpliced(at, removed, item);
  const next = leaf(spliced, weight, at > 0 ? node.first : undefined);
  const { home, page } = node;
  const before = node.patch ?? (home && { home, page, edits: '', named: NONE });
  next.patch = before && items.patchFor(spliced, at, removed, before);
  return next;
}

export function branch<K, E extends K>(
  height: number,
  children: Children<K, E>,
  first = children.keyAt(0),
): Node<K, E> {
  let size = 0;
  for (const one of children.sizes) size += one;
  return new Node(height, size, 0, first, children);
}

/** The branch `node`, which has these children, with `come` in the place of its child `gone`. */
export function withChild<K, E extends K>(
  node: Node<K, E>,
  { slots, sizes, packed }: Children<K, E>,
  at: number,
  gone: Node<K, E>,
  come: Node<K, E>,
): Node<K, E> {
  const nextSizes = come.size === gone.size ? sizes : withPart(sizes, at, come.size);
  const children = new Children(withPart(slots, at, come), nextSizes, packed, at);
  const size = node.size - gone.size + come.size;
  const next = new Node(node.height, size, 0, at === 0 ? come.first : node.first, children);
  if (node.measured !== undefined) next.exchange = { before: node, gone, come };
  return next;
}

/** Notes that `next` is the leaf `node` with `come` in the place of `gone`. A node that nobody has measured is let go of. */
export function withItem<K, E extends K>(
  node: Node<K, E>,
  next: Node<K, E>,
  gone: E | undefined,
  come?: E,
): Node<K, E> {
  if (isNearMeasured(node))
    next.exchange = {
      before: node,
      gone: gone === undefined ? NONE : [gone],
      come: come === undefined ? NONE : [come],
    };
  return next;
}

/** A few exchanges in a row are quicker to follow than a leaf is to measure. */
function isNearMeasured<K, E extends K>(node: Node<K, E>): boolean {
  let one: Node<K, E> | undefined = node;
  for (let left = MOST_EXCHANGES; left > 0 && one !== undefined; left--, one = one.exchange?.before)
    if (one.measured !== undefined) return true;
  return false;
}

function withPart<T>(parts: readonly T[], at: number, part: T): readonly T[] {
  const all = parts.slice();
  all[at] = part;
  return all;
}
