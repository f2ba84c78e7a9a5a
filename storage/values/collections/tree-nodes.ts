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

/** Stubs that are read together: at most so many, and about so many bytes. */
const PAGES_AT_ONCE = 256;
const BYTES_AT_ONCE = 1 << 20;
const NONE: readonly never[] = [];

/**
 * A leaf or a branch. Its content never changes, but it need not be in memory: a node that is saved as a page may become a *stub*, which keeps
 * only its size, first key and sums. `itemsOf` and `childrenOf` read the page again, as a page fault does.
 */
export class Node<K, E extends K> {
  measured: unknown = undefined;
  signed: unknown = undefined;
  /** What is measured of the node follows from that of an older one; undefined: it does not, or is known. */
  exchange: Exchange<K, E> | undefined = undefined;
  /** Set once the page is in the log. */
  home: PageSource<K, E> | undefined = undefined;
  page = 0;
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
    public parts: readonly E[] | readonly Node<K, E>[] | undefined,
    /** The first key and the size of each child: to look at the children themselves takes most of the time in a tree that no cache holds. */
    public firsts: readonly K[] = NONE,
    public sizes: readonly number[] = NONE,
  ) {}

  /** Of a saved node. */
  unload(): void {
    this.parts = undefined;
    this.firsts = NONE;
    this.sizes = NONE;
  }
}

export function itemsOf<K, E extends K>(leaf: Node<K, E>): readonly E[] {
  if (leaf.parts === undefined) leaf.home!.load([leaf]);
  leaf.isHot = true;
  return leaf.parts as readonly E[];
}

/** The branch's `firsts` and `sizes` are there from this call until another node is read. */
export function childrenOf<K, E extends K>(branch: Node<K, E>): readonly Node<K, E>[] {
  if (branch.parts === undefined) branch.home!.load([branch]);
  branch.isHot = true;
  return branch.parts as readonly Node<K, E>[];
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
  return a === b || (a.page === b.page && a.home !== undefined && a.home.body === b.home?.body);
}

export function leaf<K, E extends K>(items: readonly E[], weight: number): Node<K, E> {
  return new Node<K, E>(0, items.length, weight, items[0], items);
}

export function branch<K, E extends K>(children: readonly Node<K, E>[]): Node<K, E> {
  return branchOf(children, children.map(firstOf), children.map(sizeOf));
}

export function firstOf<K, E extends K>({ first }: Node<K, E>): K {
  return first;
}

export function sizeOf<K, E extends K>({ size }: Node<K, E>): number {
  return size;
}

function branchOf<K, E extends K>(
  children: readonly Node<K, E>[],
  firsts: readonly K[],
  sizes: readonly number[],
): Node<K, E> {
  let size = 0;
  for (const one of sizes) size += one;
  return new Node(children[0].height + 1, size, 0, firsts[0], children, firsts, sizes);
}

/** The branch with another child in the place of one. */
export function withChild<K, E extends K>(node: Node<K, E>, at: number, child: Node<K, E>): Node<K, E> {
  const children = childrenOf(node);
  const gone = children[at];
  const firsts = child.first === node.firsts[at] ? node.firsts : withPart(node.firsts, at, child.first);
  const sizes = child.size === gone.size ? node.sizes : withPart(node.sizes, at, child.size);
  const next = branchOf(withPart(children, at, child), firsts, sizes);
  if (node.measured !== undefined) next.exchange = { before: node, gone, come: child };
  return next;
}

/** Notes that `next` is the leaf `node` with `come` in the place of `gone`. A node that nobody has measured is let go of. */
export function withItem<K, E extends K>(
  node: Node<K, E>,
  next: Node<K, E>,
  gone: E | undefined,
  come?: E,
): Node<K, E> {
  if (node.measured !== undefined)
    next.exchange = {
      before: node,
      gone: gone === undefined ? NONE : [gone],
      come: come === undefined ? NONE : [come],
    };
  return next;
}

function withPart<T>(parts: readonly T[], at: number, part: T): readonly T[] {
  const all = parts.slice();
  all[at] = part;
  return all;
}
