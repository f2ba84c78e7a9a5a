import {
  childrenOf,
  firstOf,
  itemsOf,
  Node,
  type PageSource,
  readAhead,
  sizeOf,
} from '../collections/tree-nodes.js';
import type { PageReader, PageWriter } from './page-bytes.js';
import type { PageFormat } from './page-formats.js';

/** The memory of a node beside its parts, and of a child's place in a branch, bytes. */
const NODE_BYTES = 200;
const SLOT_BYTES = 24;

/**
 * The content of a node's page. Frozen:
 *
 *     height | size | weight | per item of a leaf: the item | or children, and per child: page | size | weight | its stub (`page-formats.ts`)
 */
export function writePage<K, E extends K>(
  node: Node<K, E>,
  format: PageFormat<K, E>,
  pageOf: (child: Node<K, E>) => number,
  out: PageWriter,
): void {
  out.count(node.height);
  out.count(node.size);
  out.count(node.weight);
  if (node.height === 0) {
    for (const item of itemsOf(node)) format.writeItem(item, out);
    return;
  }
  const children = childrenOf(node);
  out.count(children.length);
  for (const child of children) {
    out.count(pageOf(child));
    out.count(child.size);
    out.count(child.weight);
    format.writeStub(child, out);
  }
}

/** The node of a page, with stubs for its children. */
export function readPage<K, E extends K>(
  from: PageReader,
  format: PageFormat<K, E>,
  home: PageSource<K, E>,
): Node<K, E> {
  const height = from.count();
  const size = from.count();
  const weight = from.count();
  if (height === 0) {
    const items = new Array<E>(size);
    for (let i = 0; i < size; i++) items[i] = format.readItem(from);
    return new Node<K, E>(0, size, weight, format.keyOf(items[0]), items);
  }
  const children = new Array<Node<K, E>>(from.count());
  for (let i = 0; i < children.length; i++) {
    const page = from.count();
    const child = new Node<K, E>(height - 1, from.count(), from.count(), undefined as K, undefined);
    child.page = page;
    child.home = home;
    format.readStub(child, from);
    children[i] = child;
  }
  return new Node(height, size, 0, children[0].first, children, children.map(firstOf), children.map(sizeOf));
}

/** About what a node that is no stub takes in memory more than a stub, bytes. */
export function memoryOfNode<K, E extends K>(node: Node<K, E>, format: PageFormat<K, E>): number {
  if (node.height === 0) return NODE_BYTES + node.weight + node.size * format.itemOverhead;
  let bytes = NODE_BYTES;
  for (const first of node.firsts)
    bytes += SLOT_BYTES + format.childOverhead + format.keyOf(first).name.length;
  return bytes;
}

/** The same for a node without a page, more quickly. A branch shares its children with the saved one that it has replaced. */
export function memoryOfUnsaved<K, E extends K>(node: Node<K, E>, format: PageFormat<K, E>): number {
  if (node.height === 0) return memoryOfNode(node, format);
  return NODE_BYTES + node.firsts.length * (SLOT_BYTES + format.childOverhead);
}

/** Of all nodes of a tree that have no page. */
export function unsavedBytesIn<K, E extends K>(node: Node<K, E>, format: PageFormat<K, E>): number {
  if (node.home !== undefined) return 0;
  let bytes = memoryOfUnsaved(node, format);
  if (node.height > 0) for (const child of childrenOf(node)) bytes += unsavedBytesIn(child, format);
  return bytes;
}

/** What takes a body's pages from one tree to another. */
export interface PageChanges<K, E extends K> {
  /** The nodes that need a page, each behind its children. */
  readonly fresh: readonly Node<K, E>[];
  /** The nodes whose pages are of no use any more. */
  readonly freed: readonly Node<K, E>[];
}

/**
 * Compares the tree that is saved in a body with a later one, level by level, and reads no leaf. A node of the later tree keeps its page only if the
 * saved tree has that page. Any other page is of another body, or has been freed.
 */
export function pageChanges<K, E extends K>(
  saved: Node<K, E> | undefined,
  later: Node<K, E> | undefined,
  body: number,
): PageChanges<K, E> {
  const fresh: Node<K, E>[] = [];
  const freed: Node<K, E>[] = [];
  let old: Node<K, E>[] = [];
  let young: Node<K, E>[] = [];
  for (let height = Math.max(saved?.height ?? 0, later?.height ?? 0); height >= 0; height--) {
    if (saved?.height === height) old.push(saved);
    if (later?.height === height) young.push(later);
    const unused = new Map(old.map((node) => [node.page, node]));
    const unsaved = young.filter((node) => node.home?.body !== body || !unused.delete(node.page));
    for (const node of unsaved) fresh.push(node);
    for (const node of unused.values()) freed.push(node);
    old = height === 0 ? [] : below([...unused.values()]);
    young = height === 0 ? [] : below(unsaved);
  }
  return { fresh: fresh.reverse(), freed };
}

function below<K, E extends K>(branches: readonly Node<K, E>[]): Node<K, E>[] {
  const all: Node<K, E>[] = [];
  for (let i = 0; i < branches.length; i++) {
    readAhead(branches, i, branches.length);
    for (const child of childrenOf(branches[i])) all.push(child);
  }
  return all;
}
