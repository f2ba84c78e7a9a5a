import {
  BY_PLACE,
  BY_SCORE,
  type Difference,
  type Element,
  type Home,
  IN_HASH_ORDER,
  IN_NAME_ORDER,
  IN_SCORE_ORDER,
  LargeElements,
  memoryOfUnsaved,
  type Node,
  type PageFormat,
  type Pages,
  type Place,
  type Ranked,
  readJournal,
  type ScoreTree,
  SortedTree,
  UnreadablePage,
  unsavedBytesIn,
  writeJournal,
} from '../values/index.js';
import { type PageFile, type RowSink, TreeFile } from './page-file.js';

/** Tests make them smaller, so that checkpoints are frequent. */
export const JOURNAL = {
  /** A journal may have as many changes as half the collection has elements, within these bounds. The upper one bounds the time of a cold load. */
  leastChanges: 64,
  mostChanges: 50_000,
  mostRows: 4096,
};
/** A sorted set's tree by score follows after so many changes, so that no checkpoint has long to wait for it. */
const UNRANKED_CHANGES = 1024;
/** About the memory of that tree, for each member and for the pages that one change touches, bytes. */
const RANKED_BYTES = 100;
const RANKED_CHANGE_BYTES = 4096;

/** A write of a body, as it was handed to the disk. */
export interface BodyWrite {
  readonly pages: Pages;
  readonly bytes: number;
  /** Of a checkpoint: the rows that are of no use after it. */
  readonly freed: readonly number[];
  /** The rows are in the log. Until then the body is as it was. */
  logged(): void;
}

/** What the journal holds. */
interface Journal {
  readonly changes: number;
  readonly bytes: number;
  /** The memory of the nodes by name that have no page. */
  readonly unsavedBytes: number;
}

const NO_PAGES: Pages = { root: 0, scoreRoot: 0, journal: 1, next: 1 };
const NO_JOURNAL: Journal = { changes: 0, bytes: 0, unsavedBytes: 0 };
const NO_ROWS: readonly number[] = [];

/**
 * A large collection on the disk: the pages of its tree at the last *checkpoint*, and a *journal* with a row for each commit since. A commit writes
 * only its differences. A checkpoint writes the changed nodes as new pages, and frees the pages they replace and the journal.
 *
 * Invariant: the pages that the collection's stubs name belong to the last checkpoint. So every other row may be freed.
 */
export class PagedBody implements Home {
  saved: LargeElements | undefined = undefined;
  pages = NO_PAGES;
  /** A write of it has failed, and may be on the disk all the same. The next one is a checkpoint, which overwrites what that wrote. */
  isInDoubt = false;
  /** Its rows are whole, and this object knows their state: a record may name it, also after it was dropped. */
  isCurrent = true;
  /** Ticks since its last write. */
  idleTicks = 0;
  private readonly format: PageFormat<Place, Element>;
  private readonly byName: TreeFile<Place, Element>;
  private readonly byScore: TreeFile<Ranked, Ranked>;
  private savedScores: ScoreTree | undefined = undefined;
  /** The elements of the checkpoint with the journal applied. */
  private logged: LargeElements | undefined = undefined;
  private journal = NO_JOURNAL;
  /** The last version whose tree by score was made here, and the journal's changes then. */
  private ranked: LargeElements | undefined = undefined;
  private rankedAt = 0;

  constructor(
    readonly file: PageFile,
    readonly areByName: boolean,
  ) {
    this.format = areByName ? IN_NAME_ORDER : IN_HASH_ORDER;
    this.byName = new TreeFile(file, this.format);
    this.byScore = new TreeFile(file, IN_SCORE_ORDER);
  }

  get unsavedBytes(): number {
    return this.memoryOf(this.journal);
  }

  /** The rows that `open` needs. */
  static rowsOf({ root, scoreRoot, journal, next }: Pages): number[] {
    const rows = scoreRoot === 0 ? [root] : [root, scoreRoot];
    for (let row = journal; row < next; row++) rows.push(row);
    return rows;
  }

  /** The elements of a body on the disk, from the values of `rowsOf`; undefined: one is damaged. Throws `UnreadablePage`. */
  open(pages: Pages, values: readonly (Buffer | undefined)[]): LargeElements | undefined {
    const isScored = pages.scoreRoot !== 0;
    const root = this.byName.root(pages.root, values[0]);
    const scoreRoot = isScored ? this.byScore.root(pages.scoreRoot, values[1]) : undefined;
    if (root === undefined || (isScored && scoreRoot === undefined)) return undefined;
    const elements = new LargeElements(new SortedTree(root, BY_PLACE), this.areByName);
    elements.home = this;
    this.checkpointed(pages, elements, scoreRoot && new SortedTree(scoreRoot, BY_SCORE));
    const last = new Map<string, Difference>();
    let changes = 0;
    let bytes = 0;
    for (const [i, value] of values.slice(isScored ? 2 : 1).entries()) {
      const from = this.file.reader(pages.journal + i, value);
      if (from === undefined) return undefined;
      const differences = readJournal(from, this.areByName);
      for (const one of differences) last.set(one.name, one);
      changes += differences.length;
      bytes += value!.length;
    }
    const logged = elements.withDifferences(last.values());
    this.logged = logged.copy();
    this.journal = { changes, bytes, unsavedBytes: unsavedBytesIn(logged.tree.root, this.format) };
    return logged;
  }

  /** Writes what has changed: to the journal, or as a checkpoint if the nodes without a page would take more than `mostUnsaved` bytes. */
  write(sink: RowSink, elements: LargeElements, isScored: boolean, mostUnsaved: number): BodyWrite {
    elements.home = this;
    this.idleTicks = 0;
    const { logged, journal } = this;
    if (logged === undefined || this.isInDoubt) return this.checkpoint(sink, elements, isScored);
    let { unsavedBytes } = journal;
    // A version that does not descend from the logged one may name pages that are freed.
    let hasOtherPages = false;
    const differences = logged.differencesTo(elements, (node, isOfLater) => {
      if (node.home !== undefined) hasOtherPages ||= isOfLater;
      else unsavedBytes += (isOfLater ? 1 : -1) * memoryOfUnsaved(node, this.format);
    });
    const next = { changes: journal.changes + differences.length, bytes: journal.bytes, unsavedBytes };
    if (hasOtherPages || (isScored && this.savedScores === undefined))
      return this.checkpoint(sink, elements, isScored);
    try {
      if (this.isDue(next, elements) || this.memoryOf(next) > mostUnsaved)
        return this.checkpoint(sink, elements, isScored);
      if (isScored && next.changes - this.rankedAt >= UNRANKED_CHANGES) this.rank(elements, next.changes);
    } catch (error) {
      // The journal needs no other page, and the damage has been reported.
      if (!(error instanceof UnreadablePage)) throw error;
    }
    return this.append(sink, elements, differences, next);
  }

  checkpoint(sink: RowSink, elements: LargeElements, isScored: boolean): BodyWrite {
    const scores = isScored ? elements.scoresFrom(this.ranked) : undefined;
    const { journal, next } = this.pages;
    const names = this.byName.write(sink, this.saved?.tree.root, elements.tree.root, next);
    const ranks = this.byScore.write(sink, this.savedScores?.root, scores?.root, names.next);
    const pages = { root: names.root, scoreRoot: ranks.root, journal: ranks.next, next: ranks.next };
    const freed = names.freed.concat(ranks.freed);
    for (let row = journal; row < next; row++) freed.push(row);
    // The root's sums are in no page, and its stub needs them.
    const written = elements.copy();
    void written.sum;
    const logged = (): void => {
      names.logged();
      ranks.logged();
      this.checkpointed(pages, written, scores);
      const { cache } = this.file.disk;
      cache.counters.checkpoints++;
      cache.trim();
    };
    return { pages, bytes: names.bytes + ranks.bytes, freed, logged };
  }

  /** Whether the last checkpoint has this page. */
  has<K, E extends K>(node: Node<K, E>, format: PageFormat<K, E>): boolean {
    const tree = (format === (IN_SCORE_ORDER as unknown) ? this.savedScores : this.saved?.tree) as
      | SortedTree<K, E>
      | undefined;
    return tree?.nodeFor(node.first, node.height).page === node.page;
  }

  /** Gives its pages in memory back. */
  unload(): void {
    if (this.saved !== undefined) this.byName.unload(this.saved.tree.root);
    if (this.savedScores !== undefined) this.byScore.unload(this.savedScores.root);
  }

  private append(
    sink: RowSink,
    elements: LargeElements,
    differences: readonly Difference[],
    journal: Journal,
  ): BodyWrite {
    const { next } = this.pages;
    const isSame = differences.length === 0;
    const bytes = isSame ? 0 : this.file.put(sink, next, (out) => writeJournal(differences, out));
    const pages = isSame ? this.pages : { ...this.pages, next: next + 1 };
    const written = elements.copy();
    const logged = (): void => {
      this.pages = pages;
      this.logged = written;
      this.journal = { ...journal, bytes: journal.bytes + bytes };
    };
    return { pages, bytes, freed: NO_ROWS, logged };
  }

  private isDue({ changes, bytes }: Journal, elements: LargeElements): boolean {
    const most = Math.min(JOURNAL.mostChanges, Math.max(JOURNAL.leastChanges, elements.size / 2));
    if (changes > most || this.pages.next - this.pages.journal >= JOURNAL.mostRows) return true;
    // Long values that are overwritten again and again.
    return bytes > 2 * Math.min(elements.bytes, this.journal.unsavedBytes);
  }

  private memoryOf({ changes, unsavedBytes }: Journal): number {
    const members = this.savedScores?.size ?? 0;
    return unsavedBytes + Math.min(members * RANKED_BYTES, changes * RANKED_CHANGE_BYTES);
  }

  private rank(elements: LargeElements, changes: number): void {
    this.rankedAt = changes;
    elements.scoresFrom(this.ranked);
    this.ranked = elements;
  }

  private checkpointed(pages: Pages, elements: LargeElements, scores: ScoreTree | undefined): void {
    this.pages = pages;
    this.saved = elements.copy();
    this.saved.rankBy(scores, this.saved);
    this.savedScores = scores;
    this.logged = this.saved;
    this.journal = NO_JOURNAL;
    this.ranked = undefined;
    this.rankedAt = 0;
    this.isInDoubt = false;
  }
}
