import { type NodeVisitor, TreeDiff } from './tree-diff.js';
import {
  childFor,
  eachRun,
  firstFrom,
  inserted,
  itemOf,
  leavesOf,
  merged,
  type Order,
  removed,
  removedAll,
  rootOf,
} from './tree-edit.js';
import {
  type Children,
  childrenIn,
  childrenOf,
  itemsIn,
  itemsOf,
  leaf,
  type Node,
  readAhead,
} from './tree-nodes.js';

/** So many items of a leaf are looked at before all are. */
const WITNESSES = 4;

/** What is measured of many items, or of the parts of a tree. */
export interface Measure<E, M> {
  ofItems(items: readonly E[]): M;
  join(parts: readonly M[]): M;
  /** `all` where `come` has taken the place of `gone`; undefined: that cannot be told from them. */
  exchanged(all: M, gone: M, come: M): M | undefined;
}

/** The same without `exchanged`. Nodes remember it apart. */
export type Signing<E, M> = Omit<Measure<E, M>, 'exchanged'>;

/**
 * An immutable ordered set: a B+ tree whose branches know how many items are below them. So an item is found, added, removed, counted to and
 * found by its index in O(log n), and each change makes a new tree that shares all but a few nodes with the old one. What two such trees differ in is
 * found without looking at what they share.
 *
 * Saved nodes are read when they are touched (`tree-nodes.ts`), so every method but `size` may throw `UnreadablePage`.
 *
 * The libraries there are either cannot tell an item's index, or keep an object for each item, which is what most of a large collection would be.
 */
export class SortedTree<K, E extends K> {
  constructor(
    readonly root: Node<K, E>,
    readonly order: Order<K, E>,
  ) {}

  /** Of items that are in order already. */
  static of<K, E extends K>(items: readonly E[], order: Order<K, E>): SortedTree<K, E> {
    return new SortedTree(rootOf(leavesOf(items, order)), order);
  }

  get size(): number {
    return this.root.size;
  }

  get(key: K): E | undefined {
    const { order } = this;
    const items = itemsIn(this.nodeFor(key, 0));
    return itemOf(items, firstFrom(items, key, order), key, order);
  }

  /** The node of this height that holds the key, if any does. It may be a stub. */
  nodeFor(key: K, height: number): Node<K, E> {
    let node = this.root;
    while (node.height > height) node = this.childOf(node, key);
    return node;
  }

  /** The first node on the way to the key that would have to be read. */
  firstStubFor(key: K): Node<K, E> | undefined {
    let node = this.root;
    while (node.parts !== undefined && node.height > 0) node = this.childOf(node, key);
    return node.parts === undefined ? node : undefined;
  }

  private childOf(node: Node<K, E>, key: K): Node<K, E> {
    const children = childrenIn(node);
    return children.at(childFor(children, key, this.order));
  }

  at(index: number): E | undefined {
    if (index < 0 || index >= this.size) return undefined;
    let node = this.root;
    let left = index;
    while (node.height > 0) {
      const children = childrenIn(node);
      const { sizes } = children;
      let i = 0;
      while (left >= sizes[i]) left -= sizes[i++];
      node = children.at(i);
    }
    return itemsIn(node).at(left);
  }

  /** How many items come before this place. */
  countBefore(key: K): number {
    let node = this.root;
    let count = 0;
    while (node.height > 0) {
      const children = childrenIn(node);
      const child = childFor(children, key, this.order);
      for (let i = 0; i < child; i++) count += children.sizes[i];
      node = children.at(child);
    }
    return count + firstFrom(itemsIn(node), key, this.order);
  }

  /** How many items come before the first one that `fits`; all behind that one fit too. */
  countUntil(fits: (key: K) => boolean): number {
    const order = { ...this.order, compare: (key: K): number => (fits(key) ? 1 : -1) };
    return new SortedTree(this.root, order).countBefore(this.root.first);
  }

  /** The items from one index up to another. */
  slice(start: number, end: number): E[] {
    const found: E[] = [];
    collect(this.root, Math.max(0, start), Math.min(end, this.size), found);
    return found;
  }

  *[Symbol.iterator](): Iterator<E> {
    for (const one of leavesWhere(this.root, () => true)) yield* itemsOf(one);
  }

  /** The items of all leaves but those in a node for which `mayHold` is false. These are not read. */
  where<M>(how: Measure<E, M>, mayHold: (measured: M) => boolean): Iterable<E> {
    return this.itemsIn((node) => mayHold(measured(node, how)));
  }

  /** The same by the nodes themselves, which may be stubs. */
  *itemsIn(isWanted: (node: Node<K, E>) => boolean): Iterable<E> {
    if (isWanted(this.root)) for (const one of leavesWhere(this.root, isWanted)) yield* itemsOf(one);
  }

  /** Reads the pages of these keys, which are in order, with a few reads for each level instead of one for each key. */
  fetch(keys: readonly K[]): void {
    let nodes = [this.root];
    let runs = [keys];
    while (nodes.length > 0) {
      const below: Node<K, E>[] = [];
      const runsBelow: (readonly K[])[] = [];
      for (let i = 0; i < nodes.length; i++) {
        readAhead(nodes, i, nodes.length);
        if (nodes[i].height === 0) continue;
        const children = childrenIn(nodes[i]);
        const run = runs[i];
        eachRun(children, run, this.order, (at, from, to) => {
          below.push(children.at(at));
          runsBelow.push(run.slice(from, to));
        });
      }
      nodes = below;
      runs = runsBelow;
    }
  }

  /** The same for the items at these indexes. */
  fetchAt(indexes: readonly number[]): void {
    const there = indexes.filter((index) => index < this.size);
    for (let levels = this.root.height; levels >= 0; levels--) {
      const found = there.flatMap((index) => firstStubAt(this.root, index) ?? []);
      const stubs = [...new Map(found.map((stub) => [stub.page, stub])).values()];
      for (let i = 0; i < stubs.length; i++) readAhead(stubs, i, stubs.length);
    }
  }

  /** The tree with this item, in the place of the one that is the same. */
  with(item: E): SortedTree<K, E> {
    return new SortedTree(rootOf(inserted(this.root, item, this.order)), this.order);
  }

  /** The same with many items, which are in order: each node is made once, however many of them come into it. */
  withAll(items: readonly E[]): SortedTree<K, E> {
    return new SortedTree(rootOf(merged(this.root, items, this.order)), this.order);
  }

  without(key: K): SortedTree<K, E> {
    return this.shrunkTo(removed(this.root, key, this.order));
  }

  /** The same with many keys, which are in order. */
  withoutAll(keys: readonly K[]): SortedTree<K, E> {
    return this.shrunkTo(removedAll(this.root, keys, this.order));
  }

  private shrunkTo(left: Node<K, E> | null): SortedTree<K, E> {
    if (left === this.root) return this;
    let root = left;
    while (root !== null && root.height > 0 && childrenIn(root).length === 1) root = childrenIn(root).at(0);
    return new SortedTree(root ?? leaf<K, E>([], 0), this.order);
  }

  /** What is measured of all items. Each node remembers it: so a tree is always asked with the same functions. */
  measure<M>(how: Measure<E, M>): M {
    return measured(this.root, how);
  }

  /** The same of the items from one index up to another. */
  sign<M>(start: number, end: number, how: Signing<E, M>): M {
    return signed(this.root, start, end, how);
  }

  /** Tells the nodes that only one of the two trees has. It reads no leaf. */
  compareNodes(later: SortedTree<K, E>, visitNode: NodeVisitor<K, E>): void {
    new TreeDiff(this.order, Object.is, undefined, visitNode).ofRoots(this.root, later.root);
  }

  /** Tells in their order which items differ in a later tree; undefined: there is none on that side. */
  compareWith(
    later: SortedTree<K, E>,
    isSame: (before: E, after: E) => boolean,
    visit: (before: E | undefined, after: E | undefined) => void,
    visitNode?: NodeVisitor<K, E>,
  ): void {
    new TreeDiff(this.order, isSame, visit, visitNode).ofRoots(this.root, later.root);
  }
}

export function measured<K, E extends K, M>(node: Node<K, E>, how: Measure<E, M>): M {
  if (node.measured !== undefined) return node.measured as M;
  node.measured =
    byExchange(node, how) ??
    (node.height === 0
      ? how.ofItems(itemsOf(node))
      : how.join(childrenOf(node).map((one) => measured(one, how))));
  node.exchange = undefined;
  return node.measured as M;
}

function byExchange<K, E extends K, M>(node: Node<K, E>, how: Measure<E, M>): M | undefined {
  const { exchange } = node;
  if (exchange === undefined) return undefined;
  const part = (one: readonly E[] | Node<K, E>): M =>
    'height' in one ? measured(one, how) : how.ofItems(one);
  const [all, gone, come] = [measured(exchange.before, how), part(exchange.gone), part(exchange.come)];
  const found = how.exchanged(all, gone, come);
  if (found !== undefined || node.height > 0) return found;
  // The oldest item has gone, say. Mostly its neighbours are as old, which shows when a few of them are exchanged for themselves.
  const few = how.ofItems(itemsIn(node).slice(0, WITNESSES));
  return how.exchanged(all, how.join([gone, few]), how.join([come, few]));
}

export function signed<K, E extends K, M>(node: Node<K, E>, from: number, to: number, how: Signing<E, M>): M {
  const isWhole = from <= 0 && to >= node.size;
  if (isWhole && node.signed !== undefined) return node.signed as M;
  let sum: M;
  if (node.height === 0) {
    sum = how.ofItems(isWhole ? itemsOf(node) : itemsIn(node).slice(Math.max(0, from), Math.max(0, to)));
  } else {
    const sums: M[] = [];
    let before = 0;
    for (const child of childrenOf(node)) {
      if (before < to && before + child.size > from)
        sums.push(signed(child, from - before, to - before, how));
      before += child.size;
    }
    sum = how.join(sums);
  }
  if (isWhole) node.signed = sum;
  return sum;
}

function firstStubAt<K, E extends K>(root: Node<K, E>, index: number): Node<K, E> | undefined {
  let node = root;
  for (let left = index; node.parts !== undefined && node.height > 0; ) {
    const children: Children<K, E> = childrenIn(node);
    let i = 0;
    while (left >= children.sizes[i]) left -= children.sizes[i++];
    node = children.at(i);
  }
  return node.parts === undefined ? node : undefined;
}

function* leavesWhere<K, E extends K>(
  node: Node<K, E>,
  isWanted: (node: Node<K, E>) => boolean,
): Iterable<Node<K, E>> {
  if (node.height === 0) return yield node;
  const children = childrenOf(node).filter(isWanted);
  for (let i = 0; i < children.length; i++) {
    if (node.height > 1) yield* leavesWhere(children[i], isWanted);
    else {
      readAhead(children, i, children.length);
      yield children[i];
    }
  }
}

function collect<K, E extends K>(node: Node<K, E>, start: number, end: number, found: E[]): void {
  if (start >= end) return;
  if (node.height === 0) {
    for (const item of itemsIn(node).slice(Math.max(0, start), end)) found.push(item);
    return;
  }
  const children = childrenIn(node);
  const { sizes } = children;
  let first = 0;
  let before = 0;
  while (before + sizes[first] <= start) before += sizes[first++];
  let behind = first;
  for (let at = before; at < end && behind < sizes.length; ) at += sizes[behind++];
  const wanted = children.slice(first, behind);
  for (let i = 0; i < wanted.length; before += wanted[i++].size) {
    readAhead(wanted, i, wanted.length);
    collect(wanted[i], start - before, end - before, found);
  }
}
