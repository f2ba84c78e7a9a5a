import { PIECES } from '../../../storage/records/index.js';
import {
  type BTreeNode,
  byPlace,
  childrenOf,
  type Difference,
  Element,
  isSame,
  isShared,
  itemsOf,
  type LargeElements,
  type Place,
} from '../../../storage/values/index.js';
import { bytesOnWire } from './ranges.js';

export type DifferenceIterator = Iterator<Difference | undefined, void>;
type TreeItem = BTreeNode<Place, Element> | Element;

/**
 * Yields the differences between two versions of a collection, in order. It also yields undefined for each
 * tree node that it opens, so that the caller can pause. Nodes that both versions share are skipped.
 */
export function* lazyDifferences(
  before: LargeElements,
  later: LargeElements,
): Generator<Difference | undefined, void> {
  // Two stacks of unvisited tree nodes and elements, each with the next one on top.
  const old: TreeItem[] = before.size === 0 ? [] : [before.tree.root];
  const young: TreeItem[] = later.size === 0 ? [] : [later.tree.root];
  while (old.length + young.length > 0) {
    const [a, b] = [old.at(-1), young.at(-1)];
    const order = a === undefined ? 1 : b === undefined ? -1 : byPlace(firstIn(a), firstIn(b));
    if (order === 0 && areEqual(a!, b!)) {
      old.pop();
      young.pop();
      continue;
    }
    const oldHeight = order <= 0 ? heightOf(a!) : -1;
    const youngHeight = order >= 0 ? heightOf(b!) : -1;
    if (oldHeight >= 0 || youngHeight >= 0) {
      open(oldHeight >= youngHeight ? old : young);
      yield undefined;
      continue;
    }
    const gone = order <= 0 ? (old.pop() as Element) : undefined;
    const element = order >= 0 ? (young.pop() as Element) : undefined;
    yield { name: (element ?? gone!).name, element };
  }
}

/**
 * Takes the next differences from the iterator, until they reach `PIECES.bytes` or a bounded number of pages
 * has been opened.
 */
export function nextPiece(iterator: DifferenceIterator | undefined): {
  differences: Difference[];
  isLast: boolean;
} {
  const differences: Difference[] = [];
  for (let room = PIECES.bytes, pages = 2 * PIECES.ranges; room > 0 && pages > 0; ) {
    const next = iterator?.next();
    if (next === undefined || next.done === true) return { differences, isLast: true };
    if (next.value === undefined) pages--;
    else {
      differences.push(next.value);
      room -= bytesOnWire(next.value);
    }
  }
  return { differences, isLast: false };
}

function firstIn(item: TreeItem): Place {
  return item instanceof Element ? item : item.first;
}

function heightOf(item: TreeItem): number {
  return item instanceof Element ? -1 : item.height;
}

function areEqual(a: TreeItem, b: TreeItem): boolean {
  if (a instanceof Element) return b instanceof Element && isSame(a, b);
  return !(b instanceof Element) && isShared(a, b);
}

function open(stack: TreeItem[]): void {
  const node = stack.pop() as BTreeNode<Place, Element>;
  const inside: readonly TreeItem[] = node.height === 0 ? itemsOf(node) : childrenOf(node);
  for (let i = inside.length; i-- > 0; ) stack.push(inside[i]);
}
