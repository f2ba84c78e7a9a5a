import { branch, childrenOf, itemsOf, leaf, type Node, withChild, withItem } from './tree-nodes.js';

/** Tests make them smaller, so that small collections have many pages. Trees of any shape can be read. */
export const NODES = {
  /** The items of a leaf, or the children of a branch, at most. A change at a random place reads and writes a whole page, so they are few. */
  most: 32,
  /** A leaf with more bytes is split: a page is read and written whole. */
  leafBytes: 8192,
};

/** The order and the size of a tree's items. */
export interface Order<K, E extends K> {
  /** Negative: `a` comes first; 0: they are the same item, of which a tree holds one. */
  compare(a: K, b: K): number;
  /** About its bytes in a page. */
  weigh(item: E): number;
}

/** Which child of a branch with these first keys holds the key, if any does. */
export function childFor<K, E extends K>(firsts: readonly K[], key: K, order: Order<K, E>): number {
  let low = 0;
  let high = firsts.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (order.compare(firsts[middle], key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** The index of the first of the items that does not come before the key. */
export function firstFrom<K, E extends K>(items: readonly K[], key: K, order: Order<K, E>): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (order.compare(items[middle], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** One node above all these, which are of one height. */
export function rootOf<K, E extends K>(nodes: readonly Node<K, E>[]): Node<K, E> {
  let level = nodes;
  while (level.length > 1) level = grouped(level).map(branch);
  return level[0];
}

/** As few leaves as hold the items, which are in order; one at least. */
export function leavesOf<K, E extends K>(items: readonly E[], order: Order<K, E>): Node<K, E>[] {
  const leaves: Node<K, E>[] = [];
  for (const some of grouped(items)) {
    let start = 0;
    let weight = 0;
    for (let i = 0; i < some.length; i++) {
      const bytes = order.weigh(some[i]);
      if (i > start && weight + bytes > NODES.leafBytes) {
        leaves.push(leaf(some.slice(start, i), weight));
        start = i;
        weight = 0;
      }
      weight += bytes;
    }
    leaves.push(leaf(start === 0 ? some : some.slice(start), weight));
  }
  return leaves;
}

/** The node with the item, or several of its height in its place. */
export function inserted<K, E extends K>(
  node: Node<K, E>,
  item: E,
  order: Order<K, E>,
): readonly Node<K, E>[] {
  if (node.height === 0) return insertedInLeaf(node, item, order);
  const children = childrenOf(node);
  const at = childFor(node.firsts, item, order);
  const made = inserted(children[at], item, order);
  if (made.length === 1) return [withChild(node, at, made[0])];
  const all = children.toSpliced(at, 1, ...made);
  return all.length <= NODES.most ? [branch(all)] : halves(all, at).map(branch);
}

function insertedInLeaf<K, E extends K>(
  node: Node<K, E>,
  item: E,
  order: Order<K, E>,
): readonly Node<K, E>[] {
  const old = itemsOf(node);
  const at = firstFrom(old, item, order);
  const gone = at < old.length && order.compare(old[at], item) === 0 ? old[at] : undefined;
  const items = old.toSpliced(at, gone === undefined ? 0 : 1, item);
  const weight = node.weight + order.weigh(item) - (gone === undefined ? 0 : order.weigh(gone));
  if (items.length > NODES.most || (weight > NODES.leafBytes && items.length > 1))
    return halves(items, at).flatMap((half) => leavesOf(half, order));
  const next = leaf<K, E>(items, weight);
  // The branch above then keeps its list of first keys.
  if (at > 0) next.first = node.first;
  return [withItem(node, next, gone, item)];
}

/** The same with many items, which are in order. */
export function merged<K, E extends K>(
  node: Node<K, E>,
  items: readonly E[],
  order: Order<K, E>,
): readonly Node<K, E>[] {
  // That way the sums follow from those of before, and the other items are not looked at.
  if (items.length === 1) return inserted(node, items[0], order);
  if (node.height === 0) return leavesOf(mergedItems(itemsOf(node), items, order), order);
  const children = childrenOf(node);
  const { firsts } = node;
  const all: Node<K, E>[] = [];
  let kept = 0;
  for (let from = 0; from < items.length; kept++) {
    for (const at = childFor(firsts, items[from], order); kept < at; ) all.push(children[kept++]);
    const to = kept + 1 === children.length ? items.length : firstFrom(items, firsts[kept + 1], order);
    const made = merged(children[kept], items.slice(from, to), order);
    if (to - from === items.length && made.length === 1) return [withChild(node, kept, made[0])];
    for (const part of made) all.push(part);
    from = to;
  }
  while (kept < children.length) all.push(children[kept++]);
  return grouped(all).map(branch);
}

function mergedItems<K, E extends K>(
  old: readonly E[],
  young: readonly E[],
  order: Order<K, E>,
): readonly E[] {
  const all: E[] = [];
  let i = 0;
  for (const item of young) {
    while (i < old.length && order.compare(old[i], item) < 0) all.push(old[i++]);
    if (i < old.length && order.compare(old[i], item) === 0) i++;
    all.push(item);
  }
  while (i < old.length) all.push(old[i++]);
  return all;
}

/** The node without the key's item; null: nothing is left. */
export function removed<K, E extends K>(node: Node<K, E>, key: K, order: Order<K, E>): Node<K, E> | null {
  if (node.height === 0) {
    const items = itemsOf(node);
    const at = firstFrom(items, key, order);
    if (at === items.length || order.compare(items[at], key) !== 0) return node;
    if (items.length === 1) return null;
    const next = leaf<K, E>(items.toSpliced(at, 1), node.weight - order.weigh(items[at]));
    if (at > 0) next.first = node.first;
    return withItem(node, next, items[at]);
  }
  const children = childrenOf(node);
  const at = childFor(node.firsts, key, order);
  const left = removed(children[at], key, order);
  if (left === children[at]) return node;
  if (left === null) return children.length === 1 ? null : branch(children.toSpliced(at, 1));
  if (isSparse(left)) {
    if (at > 0 && haveRoom(children[at - 1], left))
      return branch(children.toSpliced(at - 1, 2, joined(children[at - 1], left)));
    if (at + 1 < children.length && haveRoom(left, children[at + 1]))
      return branch(children.toSpliced(at, 2, joined(left, children[at + 1])));
  }
  return withChild(node, at, left);
}

/** The same with many keys, which are in order. */
export function removedAll<K, E extends K>(
  node: Node<K, E>,
  keys: readonly K[],
  order: Order<K, E>,
): Node<K, E> | null {
  if (keys.length === 1) return removed(node, keys[0], order);
  if (node.height === 0) {
    let at = 0;
    const kept = itemsOf(node).filter((item) => {
      while (at < keys.length && order.compare(keys[at], item) < 0) at++;
      return at === keys.length || order.compare(keys[at], item) !== 0;
    });
    if (kept.length === node.size) return node;
    return kept.length === 0
      ? null
      : leaf(
          kept,
          kept.reduce((sum, item) => sum + order.weigh(item), 0),
        );
  }
  const children = childrenOf(node);
  const { firsts } = node;
  const all: Node<K, E>[] = [];
  let kept = 0;
  for (let from = 0; from < keys.length; kept++) {
    for (const at = childFor(firsts, keys[from], order); kept < at; ) all.push(children[kept++]);
    const to = kept + 1 === children.length ? keys.length : firstFrom(keys, firsts[kept + 1], order);
    const left = removedAll(children[kept], keys.slice(from, to), order);
    from = to;
    if (left === null) continue;
    const isJoined = all.length > 0 && isSparse(left) && haveRoom(all.at(-1)!, left);
    all.push(isJoined ? joined(all.pop()!, left) : left);
  }
  while (kept < children.length) all.push(children[kept++]);
  return all.length === 0 ? null : branch(all);
}

/** It becomes one with a neighbour where both fit into one. */
function isSparse<K, E extends K>(node: Node<K, E>): boolean {
  return widthOf(node) <= NODES.most / 4 && node.weight < NODES.leafBytes / 4;
}

/** What grows at an end leaves full nodes behind. */
function halves<T>(parts: readonly T[], changedAt: number): (readonly T[])[] {
  const { length } = parts;
  const at = changedAt >= length - 2 ? length - 1 : changedAt <= 1 ? 1 : length >> 1;
  return [parts.slice(0, at), parts.slice(at)];
}

/** As few groups as nodes need to hold all parts, of about the same size. */
function grouped<T>(parts: readonly T[]): (readonly T[])[] {
  if (parts.length <= NODES.most) return [parts.slice()];
  const count = Math.ceil(parts.length / NODES.most);
  const startOf = (i: number): number => Math.floor((i * parts.length) / count);
  return Array.from({ length: count }, (_, i) => parts.slice(startOf(i), startOf(i + 1)));
}

function widthOf<K, E extends K>(node: Node<K, E>): number {
  return node.height === 0 ? node.size : childrenOf(node).length;
}

function haveRoom<K, E extends K>(a: Node<K, E>, b: Node<K, E>): boolean {
  return widthOf(a) + widthOf(b) <= NODES.most && a.weight + b.weight <= NODES.leafBytes;
}

function joined<K, E extends K>(a: Node<K, E>, b: Node<K, E>): Node<K, E> {
  if (a.height === 0) return leaf([...itemsOf(a), ...itemsOf(b)], a.weight + b.weight);
  return branch([...childrenOf(a), ...childrenOf(b)]);
}
