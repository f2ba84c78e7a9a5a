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
import { type PageFile, type RowSink, TreeFile, type TreeWrite } from './page-file.js';

/** Tests make them smaller, so that checkpoints are frequent. */
export const JOURNAL = {
  /** A journal may have as many changes as half the collection has elements, within these bounds, and so many rows. */
  leastChanges: 64,
  mostChanges: 50_000,
  mostRows: 4096,
  /** Beyond that it may have a change and a row for so much memory that a checkpoint would have to write: that spreads its cost. */
  bytesPerChange: 128,
  bytesPerRow: 400,
  /** A load applies about so many changes in one turn. */
  replayedAtOnce: 256,
  /** A commit writes at least so many bytes of a checkpoint that is under way: some hundred pages. */
  sliceBytes: 256 * 1024,
};
/** A body with no more rows never has a checkpoint under way, so none of its rows lies beyond `Pages.next`. */
export const FEW_ROWS = 64;
/** A node takes about so many times the bytes of its page in memory. */
const MEMORY_PER_BYTE = 2;
/** A checkpoint proceeds so many times as fast as commits change nodes. */
const SLICE_FACTOR = 2;
/** A sorted set's tree by score follows after so many changes. Beyond the cache each may read four pages, and the node waits for them. */
const UNRANKED_CHANGES = { cached: 1024, cold: 128 };
/** About the memory of an element in a packed leaf beside its bytes. */
const PACKED_OVERHEAD = 28;
/** About the memory of that tree, for each member and for the pages that one change touches, bytes. */
const RANKED_BYTES = 60;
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

/** The new pages of one version of the collection. */
interface Checkpoint {
  readonly elements: LargeElements;
  readonly scores: ScoreTree | undefined;
  readonly names: TreeWrite;
  readonly ranks: TreeWrite;
  /** Its first page. The journal goes on below it. */
  readonly start: number;
  /** What later commits have changed, by name. To find it again at the end would read their pages once more. */
  readonly since: Map<string, Difference>;
}

/**
 * A second body in the same file. It begins with the pages of the last checkpoint, and writes its own to later rows. So a copy that changes much costs
 * what it changes. Nothing is freed until a record names it. After a crash later rows overwrite its rows.
 */
export interface Fork {
  readonly body: PagedBody;
  /** The rows that are of no use once it has taken over. */
  readonly freed: number[];
  /** `ended`: the next commit of the key takes it over or frees it. `lost`: its rows are freed. */
  state: 'open' | 'ended' | 'lost';
}

const NO_PAGES: Pages = { root: 0, scoreRoot: 0, journal: 1, next: 1 };
const NO_JOURNAL: Journal = { changes: 0, bytes: 0, unsavedBytes: 0 };
const NO_ROWS: readonly number[] = [];

/**
 * A large collection on the disk: the pages of its tree at the last *checkpoint*, and a *journal* with a row for each commit since. A commit writes
 * only its differences. A checkpoint writes the changed nodes as new pages, and frees the pages they replace and the journal.
 *
 * A long checkpoint is written in *slices*, one with each commit, to rows ahead of the journal. Only the last commit names them. After a crash later rows
 * overwrite them.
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
  /** The node stops: a checkpoint is written whole. */
  isClosing = false;
  /** The last one since its checkpoint. */
  fork: Fork | undefined = undefined;
  /** Of a fork that is taking over: see `Fork.freed`. */
  private inherited = NO_ROWS;
  /** Rows up to here were a fork's, and versions in memory may still name them. */
  reserved = 0;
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
  private underWay: Checkpoint | undefined = undefined;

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

  /** The memory of all its elements: a little less than `unsavedBytes` when every node has changed. */
  get wholeBytes(): number {
    const { size = 0, bytes = 0 } = this.logged ?? {};
    return bytes + size * PACKED_OVERHEAD + (this.savedScores?.size ?? 0) * RANKED_BYTES;
  }

  /** Further commits have to follow, with or without changes. */
  get isCheckpointing(): boolean {
    return this.underWay !== undefined;
  }

  /** Reads every page of the last checkpoint, and yields the bytes of each item. */
  *readAll(): Iterable<number> {
    const { saved, savedScores } = this;
    for (const element of saved?.tree ?? []) yield BY_PLACE.weigh(element);
    for (const member of savedScores ?? []) yield BY_SCORE.weigh(member);
  }

  /** The rows that a load needs, in the order for `replay`. `from`: so many are done. */
  static rowsOf(
    { root, scoreRoot, journal, next }: Pages,
    from = 0,
    most = Number.POSITIVE_INFINITY,
  ): number[] {
    const roots = scoreRoot === 0 ? [root] : [root, scoreRoot];
    const rows = roots.slice(from);
    const first = journal + Math.max(0, from - roots.length);
    for (let row = first; row < Math.min(next, first + most); row++) rows.push(row);
    return rows;
  }

  /** The elements of a body on the disk, from the values of all `rowsOf`; undefined: one is damaged. Throws `UnreadablePage`. */
  open(pages: Pages, values: readonly (Buffer | undefined)[]): LargeElements | undefined {
    return this.replay(pages, 0, values, Number.POSITIVE_INFINITY) === undefined ? undefined : this.opened();
  }

  /** A step of a load. It takes the values of `rowsOf` from `from` on, up to about `most` changes, and returns how many; undefined: one is damaged. */
  replay(
    pages: Pages,
    from: number,
    values: readonly (Buffer | undefined)[],
    most = JOURNAL.replayedAtOnce,
  ): number | undefined {
    const roots = pages.scoreRoot === 0 ? 1 : 2;
    if (from === 0 && !this.openRoots(pages, values)) return undefined;
    const last = new Map<string, Difference>();
    let { changes, bytes } = this.journal;
    let at = from === 0 ? roots : 0;
    for (const limit = changes + most; at < values.length && changes < limit; at++) {
      const row = this.file.reader(pages.journal + from + at - roots, values[at]);
      if (row === undefined) return undefined;
      const differences = readJournal(row, this.areByName);
      for (const one of differences) last.set(one.name, one);
      changes += differences.length;
      bytes += values[at]!.length;
    }
    this.logged = this.logged!.withDifferences(last.values());
    this.journal = { changes, bytes, unsavedBytes: 0 };
    if (roots === 2 && from > 0) this.rank(this.logged, changes);
    return at;
  }

  /** The elements, once all rows are replayed. */
  opened(): LargeElements {
    const elements = this.logged!;
    this.logged = elements.copy();
    this.journal = { ...this.journal, unsavedBytes: unsavedBytesIn(elements.tree.root, this.format) };
    // Commands may change the object that they get.
    return elements === this.saved ? elements.copy() : elements;
  }

  /** Writes what has changed to the journal. A checkpoint begins if the nodes without a page would take more than `mostUnsaved` bytes. */
  write(sink: RowSink, elements: LargeElements, isScored: boolean, mostUnsaved: number): BodyWrite {
    elements.home = this;
    this.idleTicks = 0;
    const { logged, journal } = this;
    if (logged === undefined || this.isInDoubt || this.inherited.length > 0)
      return this.checkpoint(sink, elements, isScored);
    let made = 0;
    let gone = 0;
    // A version that does not descend from the logged one may name pages that are freed.
    let hasOtherPages = false;
    const differences = logged.differencesTo(elements, (node, isOfLater) => {
      if (node.home !== undefined) hasOtherPages ||= isOfLater;
      else if (isOfLater) made += memoryOfUnsaved(node, this.format);
      else gone += memoryOfUnsaved(node, this.format);
    });
    if (hasOtherPages || (isScored && this.savedScores === undefined))
      return this.checkpoint(sink, elements, isScored);
    if (this.fork !== undefined || this.reserved > this.pages.next) {
      // The journal cannot go on: the rows behind it are the fork's.
      const stays = this.fork?.state === 'open' && differences.length === 0 && !this.isClosing;
      return stays ? this.append(sink, elements, [], journal) : this.checkpoint(sink, elements, isScored);
    }
    if (this.underWay !== undefined) for (const one of differences) this.underWay.since.set(one.name, one);
    const unsavedBytes = journal.unsavedBytes + made - gone;
    const next = { changes: journal.changes + differences.length, bytes: journal.bytes, unsavedBytes };
    const slice = Math.max(JOURNAL.sliceBytes, (SLICE_FACTOR * made) / MEMORY_PER_BYTE);
    try {
      const isDue = this.isCheckpointing || this.isDue(next, elements) || this.memoryOf(next) > mostUnsaved;
      const ended = isDue ? this.goOn(sink, elements, isScored, next, slice) : undefined;
      if (ended !== undefined) return ended;
      const isCached = elements.size * RANKED_BYTES * MEMORY_PER_BYTE < this.file.disk.cache.limit();
      if (isScored && next.changes - this.rankedAt >= UNRANKED_CHANGES[isCached ? 'cached' : 'cold'])
        this.rank(elements, next.changes);
    } catch (error) {
      // The journal needs no other page, and the damage has been reported.
      if (!(error instanceof UnreadablePage)) throw error;
      this.underWay = undefined;
    }
    return this.append(sink, elements, differences, next);
  }

  /** In one commit. The pages of a checkpoint that is under way, or of a fork, are freed with it. */
  checkpoint(sink: RowSink, elements: LargeElements, isScored: boolean): BodyWrite {
    if (this.fork !== undefined) this.fork.state = 'lost';
    // A mark is named by the journal's first row, which therefore has to move on.
    const checkpoint = this.plan(elements, isScored, this.unusedRow + Math.min(1, this.inherited.length));
    return this.end(sink, checkpoint, putSlice(sink, checkpoint, Number.POSITIVE_INFINITY));
  }

  /** While none of its writes is under way. undefined: it cannot have one. */
  newFork(): Fork | undefined {
    const { saved, pages, unusedRow: start } = this;
    if (saved === undefined || this.isInDoubt || this.fork !== undefined || pages.next <= FEW_ROWS) return;
    const body = new PagedBody(this.file, this.areByName);
    const elements = new LargeElements(saved.tree, this.areByName);
    elements.home = body;
    body.checkpointed({ ...pages, journal: start, next: start }, elements, this.savedScores);
    body.isCurrent = false;
    this.underWay = undefined;
    const freed = Array.from({ length: start - pages.journal }, (_, i) => pages.journal + i);
    this.fork = { body, freed, state: 'open' };
    return this.fork;
  }

  /** The body that goes on with elements whose home is in this file: this one, or its fork in its place. */
  successor(home: PagedBody): PagedBody {
    const { fork } = this;
    if (fork?.body !== home || fork.state === 'lost') return this;
    this.isCurrent = false;
    home.isCurrent = true;
    home.inherited = fork.freed;
    return home;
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

  private get unusedRow(): number {
    return Math.max(this.reserved, this.underWay?.ranks.next ?? this.pages.next);
  }

  private openRoots(pages: Pages, values: readonly (Buffer | undefined)[]): boolean {
    const isScored = pages.scoreRoot !== 0;
    const root = this.byName.root(pages.root, values[0]);
    const scoreRoot = isScored ? this.byScore.root(pages.scoreRoot, values[1]) : undefined;
    if (root === undefined || (isScored && scoreRoot === undefined)) return false;
    const elements = new LargeElements(new SortedTree(root, BY_PLACE), this.areByName);
    elements.home = this;
    this.checkpointed(pages, elements, scoreRoot && new SortedTree(scoreRoot, BY_SCORE));
    return true;
  }

  /** Begins a checkpoint, or writes a slice of it. undefined: it is still under way. */
  private goOn(
    sink: RowSink,
    elements: LargeElements,
    isScored: boolean,
    journal: Journal,
    slice: number,
  ): BodyWrite | undefined {
    const { next } = this.pages;
    const memory = this.memoryOf(journal);
    const isShort = !this.isCheckpointing && (memory <= slice * MEMORY_PER_BYTE || next <= FEW_ROWS);
    if (isShort || this.isClosing) return this.checkpoint(sink, elements, isScored);
    // A row of the journal for each slice, were the pages as long as their nodes.
    this.underWay ??= this.plan(elements, isScored, next + 1 + Math.ceil(memory / JOURNAL.sliceBytes));
    const { underWay } = this;
    const most = next < underWay.start ? slice : Number.POSITIVE_INFINITY;
    const bytes = putSlice(sink, underWay, most);
    return bytes < most ? this.end(sink, underWay, bytes, elements) : undefined;
  }

  private plan(elements: LargeElements, isScored: boolean, start: number): Checkpoint {
    const scores = isScored ? elements.scoresFrom(this.ranked) : undefined;
    const names = this.byName.plan(this.saved?.tree.root, elements.tree.root, start);
    const ranks = this.byScore.plan(this.savedScores?.root, scores?.root, names.next);
    // The root's sums are in no page, and its stub needs them.
    void elements.sum;
    return { elements: elements.copy(), scores, names, ranks, start, since: new Map() };
  }

  /** Names the checkpoint, whose pages are handed over. What has changed up to `later` begins its journal. */
  private end(sink: RowSink, checkpoint: Checkpoint, bytes: number, later?: LargeElements): BodyWrite {
    const { elements, scores, names, ranks, start } = checkpoint;
    const written = later?.copy();
    const changes = [...checkpoint.since.values()];
    const rowBytes = this.putJournal(sink, ranks.next, changes);
    const next = ranks.next + Math.min(1, changes.length);
    const pages = { root: names.root, scoreRoot: ranks.root, journal: ranks.next, next };
    const freed = names.freed.concat(ranks.freed, this.inherited);
    for (let row = this.pages.journal; row < start; row++) freed.push(row);
    const logged = (): void => {
      names.logged();
      ranks.logged();
      this.checkpointed(pages, elements, scores);
      if (written !== undefined) {
        this.logged = written;
        const unsavedBytes = unsavedBytesIn(written.tree.root, this.format);
        this.journal = { changes: changes.length, bytes: rowBytes, unsavedBytes };
      }
      const { cache } = this.file.disk;
      cache.counters.checkpoints++;
      cache.trim();
    };
    return { pages, bytes: bytes + rowBytes, freed, logged };
  }

  /** Returns its bytes. No differences take no row. */
  private putJournal(sink: RowSink, row: number, differences: readonly Difference[]): number {
    return differences.length === 0
      ? 0
      : this.file.put(sink, row, (out) => writeJournal(differences, out)).length;
  }

  private append(
    sink: RowSink,
    elements: LargeElements,
    differences: readonly Difference[],
    journal: Journal,
  ): BodyWrite {
    const { next } = this.pages;
    const bytes = this.putJournal(sink, next, differences);
    const pages = bytes === 0 ? this.pages : { ...this.pages, next: next + 1 };
    const written = elements.copy();
    const logged = (): void => {
      this.pages = pages;
      this.logged = written;
      this.journal = { ...journal, bytes: journal.bytes + bytes };
    };
    return { pages, bytes, freed: NO_ROWS, logged };
  }

  private isDue(journal: Journal, elements: LargeElements): boolean {
    const { changes, bytes } = journal;
    const memory = this.memoryOf(journal);
    const most = Math.min(JOURNAL.mostChanges, Math.max(JOURNAL.leastChanges, elements.size / 2));
    if (changes > Math.max(most, memory / JOURNAL.bytesPerChange)) return true;
    const rows = this.pages.next - this.pages.journal;
    if (rows >= Math.max(JOURNAL.mostRows, memory / JOURNAL.bytesPerRow)) return true;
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
    this.underWay = undefined;
    this.fork = undefined;
    this.inherited = NO_ROWS;
  }
}

/** Hands over pages up to about `most` bytes, and returns their bytes: fewer only if none is left. */
function putSlice(sink: RowSink, { names, ranks }: Checkpoint, most: number): number {
  let bytes = 0;
  while (bytes < most) {
    const page = names.put(sink) || ranks.put(sink);
    if (page === 0) break;
    bytes += page;
  }
  return bytes;
}
