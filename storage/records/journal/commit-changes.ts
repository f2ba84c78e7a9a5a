import {
  type Difference,
  type Element,
  type LargeElements,
  type Node,
  type Place,
  type Unsaved,
  unsavedWith,
} from '../../values/index.js';
import type { TreeFile } from '../page-file.js';

type Leaf = Node<Place, Element>;

/** A commit with fewer new nodes mostly changes an end of a queue or stream, where decoded leaves are quicker. */
const MANY_NODES = 10;

/** What a commit changes in the tree by name. */
export interface CommitChanges {
  readonly differences: readonly Difference[];
  /** For each difference, the element that was there before. */
  readonly replaced: readonly (Element | undefined)[];
  /** The cached leaves that the later version no longer has. */
  readonly retired: readonly Leaf[];
  /** Of the later version. */
  readonly unsaved: Unsaved;
  /** The page bytes of the nodes that the commit brings. */
  readonly madeBytes: number;
  /** The later version does not descend from the logged one, and may name pages that are freed. */
  readonly hasOtherPages: boolean;
}

/**
 * Compares a version with the one that is in the log, and releases its changed leaves. A leaf is released only if the logged version needs the page of
 * its patch too, which shows that the last checkpoint has that page.
 */
export function commitChanges(
  file: TreeFile<Place, Element>,
  logged: LargeElements,
  before: Unsaved,
  later: LargeElements,
): CommitChanges {
  const gone: Leaf[] = [];
  const made: Leaf[] = [];
  const replaced: (Element | undefined)[] = [];
  // A stub needs its sums.
  void later.sum;
  const differences = logged.differencesTo(
    later,
    (node, isOfLater) => (isOfLater ? made : gone).push(node),
    replaced,
  );
  const retired = gone.filter(({ height, home }) => height === 0 && home !== undefined);
  const pages = new Set(retired.map(({ page }) => page));
  const rest = unsavedWith(before, gone, file.format, -1);
  let hasOtherPages = false;
  for (const node of made) {
    const { patch } = node;
    if (patch?.home.body === file.body && pages.has(patch.page)) file.release(node);
    else if (node.home === undefined) {
      node.patch = undefined;
      if (made.length >= MANY_NODES) file.pack(node);
    } else hasOtherPages = true;
  }
  const unsaved = unsavedWith(rest, made, file.format);
  return {
    differences,
    replaced,
    retired,
    unsaved,
    madeBytes: unsaved.pageBytes - rest.pageBytes,
    hasOtherPages,
  };
}
