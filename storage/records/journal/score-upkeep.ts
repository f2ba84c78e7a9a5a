import {
  type Element,
  type LargeElements,
  NOTHING_UNSAVED,
  type Node,
  type Ranked,
  ranked,
  type ScoreTree,
  type Unsaved,
  unsavedIn,
  unsavedWith,
  withRanked,
} from '../../values/index.js';
import type { TreeFile } from '../page-file.js';

/** Changes that go into the tree together. Their leaves stay in memory meanwhile. */
const AT_ONCE = 512;
/** The memory of a change that waits, the page bytes that it may touch, and the page bytes of a member. */
const CHANGE_BYTES = 200;
const CHANGED_PAGE_BYTES = 4096;
const MEMBER_BYTES = 26;

/** A member's entry in the tree, and the entry that it has to get. */
type Move = readonly [gone: Ranked | undefined, come: Ranked | undefined];

/**
 * The tree by score of the version that a body has written last. Commits tell it their changes, which wait and then go in together. So a commit seldom
 * reads a page of this tree, and nobody compares two versions to find the changes again.
 */
export class ScoreUpkeep {
  private unsavedInTree = NOTHING_UNSAVED;

  constructor(
    private readonly file: TreeFile<Ranked, Ranked>,
    private latest: LargeElements,
    /** The ranking of `latest`, but for the moves that wait. */
    public tree: ScoreTree,
    private readonly moves = new Map<string, Move>(),
  ) {}

  get waiting(): number {
    return this.moves.size;
  }

  get unsaved(): Unsaved {
    const { memory, pageBytes } = this.unsavedInTree;
    const touched = Math.min(this.tree.size * MEMBER_BYTES, this.waiting * CHANGED_PAGE_BYTES);
    return { memory: memory + this.waiting * CHANGE_BYTES, pageBytes: pageBytes + touched };
  }

  /** `later` follows the latest version. The lists have both sides of each element that differs. */
  follow(
    later: LargeElements,
    before: readonly (Element | undefined)[],
    after: readonly { readonly element: Element | undefined }[],
  ): void {
    for (const [i, { element }] of after.entries()) {
      const old = before[i];
      const { name } = element ?? old!;
      const earlier = this.moves.get(name);
      this.moves.set(name, [earlier ? earlier[0] : old && ranked(old), element && ranked(element)]);
    }
    this.latest = later.copy();
  }

  /** Takes over a ranking of the latest version, whose pages are those of the last checkpoint. */
  adopt(latest: LargeElements, tree: ScoreTree): void {
    this.latest = latest.copy();
    this.moves.clear();
    this.use(tree);
  }

  /** Brings the tree up to date, and returns the version that it belongs to. Throws `UnreadablePage`, and loses no move then. */
  catchUp(): LargeElements {
    while (this.moves.size > 0) {
      const names: string[] = [];
      const gone: Ranked[] = [];
      const come: Ranked[] = [];
      for (const [name, [before, after]] of this.moves) {
        const hasMoved = !Object.is(before?.score, after?.score);
        if (hasMoved && before !== undefined) gone.push(before);
        if (hasMoved && after !== undefined) come.push(after);
        if (names.push(name) === AT_ONCE) break;
      }
      this.use(withRanked(this.tree, gone, come));
      for (const name of names) this.moves.delete(name);
    }
    return this.latest;
  }

  copy(): ScoreUpkeep {
    return new ScoreUpkeep(this.file, this.latest, this.tree, new Map(this.moves));
  }

  /** Some nodes of the tree have got pages. */
  recount(): void {
    this.unsavedInTree = unsavedIn(this.tree.root, this.file.format);
  }

  /** The tree descends from the last checkpoint's, so all its changed leaves may be released. */
  private use(tree: ScoreTree): void {
    const { file } = this;
    const gone: Node<Ranked, Ranked>[] = [];
    const made: Node<Ranked, Ranked>[] = [];
    this.tree.compareNodes(tree, (node, isOfLater) => (isOfLater ? made : gone).push(node));
    const rest = unsavedWith(this.unsavedInTree, gone, file.format, -1);
    for (const node of made) {
      if (node.patch !== undefined) file.release(node);
      else if (node.home === undefined) file.pack(node);
    }
    this.tree = tree;
    this.unsavedInTree = unsavedWith(rest, made, file.format);
  }
}
