import type { Order } from './tree-edit.js';
import { childrenOf, isShared, itemsOf, type Node, readAhead } from './tree-nodes.js';

/** Sees each node that only one of two trees has. */
export type NodeVisitor<K, E extends K> = (node: Node<K, E>, isOfLater: boolean) => void;

/** The children of some branches. */
interface Level<K, E extends K> {
  readonly nodes: readonly Node<K, E>[];
  readonly firsts: readonly K[];
}

type Pair<K, E extends K> = readonly [old: readonly Node<K, E>[], young: readonly Node<K, E>[]];

/** Places that differ whose pages are read together. */
const PAIRS_AT_ONCE = 128;

/** Finds the items in which two sorted trees differ. It touches no node that both share: each would be a miss of some cache. */
export class TreeDiff<K, E extends K> {
  /** In their order, from the first one that begins with a stub. */
  private readonly waiting: Pair<K, E>[] = [];

  constructor(
    private readonly order: Order<K, E>,
    private readonly isSame: (before: E, after: E) => boolean,
    /** Called in the items' order; undefined: there is none on that side. */
    private readonly visit: (before: E | undefined, after: E | undefined) => void,
    private readonly visitNode?: NodeVisitor<K, E>,
  ) {}

  ofRoots(old: Node<K, E>, young: Node<K, E>): void {
    if (!isShared(old, young)) this.ofNodes([old], [young]);
    this.ofWaiting();
  }

  /** Scattered changes would otherwise cost a page fault each, on every level. */
  private ofPair(old: readonly Node<K, E>[], young: readonly Node<K, E>[]): void {
    if (this.waiting.length === 0 && !beginsWithStub(old) && !beginsWithStub(young)) this.ofNodes(old, young);
    else if (this.waiting.push([old, young]) === PAIRS_AT_ONCE) this.ofWaiting();
  }

  private ofWaiting(): void {
    while (this.waiting.length > 0) {
      const pairs = this.waiting.splice(0);
      const stubs = pairs.flat().flatMap((nodes) => (beginsWithStub(nodes) ? nodes[0] : []));
      if (stubs.length > 0) readAhead(stubs, 0, stubs.length);
      for (const [old, young] of pairs) this.ofNodes(old, young);
    }
  }

  /** Nodes side by side, of one height on each side, that cover the same range. */
  private ofNodes(old: readonly Node<K, E>[], young: readonly Node<K, E>[]): void {
    const oldHeight = old.length === 0 ? 0 : old[0].height;
    const youngHeight = young.length === 0 ? 0 : young[0].height;
    if (oldHeight > youngHeight) this.ofNodes(this.below(old, false).nodes, young);
    else if (oldHeight < youngHeight) this.ofNodes(old, this.below(young, true).nodes);
    else if (oldHeight === 0 && this.waiting.length > 0) this.ofPair(old, young);
    else if (oldHeight === 0) this.ofItems(this.items(old, false), this.items(young, true));
    else this.ofLevels(this.below(old, false), this.below(young, true));
  }

  /** They are cut into runs wherever a node begins at the same place on both sides. */
  private ofLevels(oldLevel: Level<K, E>, youngLevel: Level<K, E>): void {
    const { nodes: old, firsts: oldFirsts } = oldLevel;
    const { nodes: young, firsts: youngFirsts } = youngLevel;
    let i = 0;
    let j = 0;
    while (i < old.length || j < young.length) {
      if (i < old.length && j < young.length && isShared(old[i], young[j])) {
        i++;
        j++;
        continue;
      }
      const oldStart = i;
      const youngStart = j;
      let order = this.orderAt(oldFirsts, i, youngFirsts, j);
      do {
        if (order <= 0) i++;
        if (order >= 0) j++;
        order = this.orderAt(oldFirsts, i, youngFirsts, j);
      } while (order !== 0);
      this.ofPair(old.slice(oldStart, i), young.slice(youngStart, j));
    }
  }

  private ofItems(old: readonly E[], young: readonly E[]): void {
    for (let i = 0, j = 0; i < old.length || j < young.length; ) {
      const order = this.orderAt(old, i, young, j);
      const before = order <= 0 ? old[i++] : undefined;
      const after = order >= 0 ? young[j++] : undefined;
      if (order !== 0 || (before !== after && !this.isSame(before!, after!))) this.visit(before, after);
    }
  }

  /** The end of a list comes behind every item. */
  private orderAt(old: readonly K[], i: number, young: readonly K[], j: number): number {
    if (i === old.length) return j === young.length ? 0 : 1;
    if (j === young.length) return -1;
    return old[i] === young[j] ? 0 : this.order.compare(old[i], young[j]);
  }

  private below(branches: readonly Node<K, E>[], isOfLater: boolean): Level<K, E> {
    const nodes: Node<K, E>[] = [];
    const firsts: K[] = [];
    for (const one of branches) {
      this.visitNode?.(one, isOfLater);
      const children = childrenOf(one);
      if (branches.length === 1) return { nodes: children, firsts: one.firsts };
      for (const child of children) nodes.push(child);
      for (const first of one.firsts) firsts.push(first);
    }
    return { nodes, firsts };
  }

  private items(leaves: readonly Node<K, E>[], isOfLater: boolean): readonly E[] {
    const all: E[] = [];
    for (let i = 0; i < leaves.length; i++) {
      this.visitNode?.(leaves[i], isOfLater);
      if (leaves.length === 1) return itemsOf(leaves[i]);
      readAhead(leaves, i, leaves.length);
      for (const item of itemsOf(leaves[i])) all.push(item);
    }
    return all;
  }
}

function beginsWithStub<K, E extends K>(nodes: readonly Node<K, E>[]): boolean {
  return nodes.length > 0 && nodes[0].parts === undefined;
}
