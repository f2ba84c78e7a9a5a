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
  NOTHING_UNSAVED,
  type Node,
  type PageFormat,
  type Pages,
  type Place,
  type Ranked,
  readJournal,
  type ScoreTree,
  SortedTree,
  UnreadablePage,
  type Unsaved,
  unsavedIn,
  writeJournal,
} from '../values/index.js';
import { commitChanges } from './journal/commit-changes.js';
import { isLong, isShort, JOURNAL, type Journal, NO_JOURNAL, sliceFor } from './journal/journal-bounds.js';
import { ScoreUpkeep } from './journal/score-upkeep.js';
import { type PageFile, type RowSink, TreeFile, type TreeWrite } from './page-file.js';

/** A body with no more rows never has a checkpoint under way, so none of its rows lies beyond `Pages.next`. */
export const FEW_ROWS = 64;
/** A sorted set's tree by score follows after so many changes. Beyond the cache each may read two pages, and the node waits for them. */
const UNRANKED_CHANGES = 256;
/** A load applies so many changes before it releases their leaves. */
const RELEASED_AT_ONCE = 1024;
const PAGE_BYTES = 4096;

/** A write of a body, as it was handed to the disk. */
export interface BodyWrite {
  readonly pages: Pages;
  /** Written, and about as many as were read for that. A group commit bounds the work of one turn by them. */
  readonly bytes: number;
  /** Of a checkpoint: the rows that are of no use after it. */
  readonly freed: readonly number[];
  /** The rows are in the log. Until then the body is as it was. */
  logged(): void;
}

/** The new pages of one version of the collection. */
interface Checkpoint {
  readonly elements: LargeElements;
  readonly scores: ScoreTree | undefined;
  readonly names: TreeWrite<Place, Element>;
  readonly ranks: TreeWrite<Ranked, Ranked>;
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
const NO_ROWS: readonly number[] = [];

/**
 * A large collection on the disk: the pages of its tree at the last *checkpoint*, and a *journal* with a row for each commit since. A commit writes
 * only its differences. A checkpoint writes the changed nodes as new pages, and frees the pages they replace and the journal.
 *
 * A long checkpoint is written in *slices*, one with each commit, to rows ahead of the journal. Only the last commit names them. After a crash later rows
 * overwrite them.
 *
 * Invariant: the pages that the collection's stubs and patches name belong to the last checkpoint. So every other row may be freed.
 */
export class PagedBody implements Home {
  saved: LargeElements | undefined = undefined;
  pages = NO_PAGES;
  round = 0;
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
  private ranks: ScoreUpkeep | undefined = undefined;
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
    return this.unsavedOf(this.journal).memory;
  }

  /** About the bytes that a checkpoint would write now, and that a load would read to replay the journal. */
  get changedBytes(): number {
    return this.unsavedOf(this.journal).pageBytes;
  }

  ranked(): LargeElements | undefined {
    const latest = this.ranks?.catchUp();
    latest?.rankBy(this.ranks!.tree, this.saved);
    return latest;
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
    const all = [...last.values()];
    // Changed leaves stay in memory until they are released, and one row may change very many.
    for (let done = 0; done < all.length; done += RELEASED_AT_ONCE) {
      const before = this.logged!;
      const later = before.withDifferences(all.slice(done, done + RELEASED_AT_ONCE));
      const { differences, replaced, unsaved } = commitChanges(
        this.byName,
        before,
        this.journal.unsaved,
        later,
      );
      this.logged = later;
      this.journal = { changes, bytes, unsaved };
      this.ranks?.follow(later, replaced, differences);
      if (from > 0) this.ranks?.catchUp();
    }
    return at;
  }

  /** The elements, once all rows are replayed. */
  opened(): LargeElements {
    const elements = this.logged!;
    this.logged = elements.copy();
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
    const changes = commitChanges(this.byName, logged, journal.unsaved, elements);
    const { differences, unsaved, hasOtherPages } = changes;
    if (hasOtherPages || (isScored && this.savedScores === undefined))
      return this.checkpoint(sink, elements, isScored);
    if (this.fork !== undefined || this.reserved > this.pages.next) {
      // The journal cannot go on: the rows behind it are the fork's.
      const stays = this.fork?.state === 'open' && differences.length === 0 && !this.isClosing;
      return stays ? this.append(sink, elements, [], journal) : this.checkpoint(sink, elements, isScored);
    }
    if (this.underWay !== undefined) for (const one of differences) this.underWay.since.set(one.name, one);
    const next = { changes: journal.changes + differences.length, bytes: journal.bytes, unsaved };
    const { ranks, pages } = this;
    const { counters } = this.file.disk.cache;
    const { pagesRead } = counters;
    ranks?.follow(elements, changes.replaced, differences);
    try {
      // During a checkpoint the ranking has to descend from the one that is being written.
      if (!this.isCheckpointing && elements.isBeingRanked) ranks?.adopt(elements, elements.scores);
      else if (ranks !== undefined && ranks.waiting >= UNRANKED_CHANGES) ranks.catchUp();
      const { memory } = this.unsavedOf(next);
      const isDue =
        this.isCheckpointing ||
        memory > mostUnsaved ||
        isLong({ ...next, unsaved: journal.unsaved }, pages.next - pages.journal, memory, elements);
      const ended = isDue
        ? this.goOn(sink, elements, isScored, next, sliceFor(changes.madeBytes))
        : undefined;
      if (ended !== undefined) return ended;
    } catch (error) {
      // The journal needs no other page, and the damage has been reported.
      if (!(error instanceof UnreadablePage)) throw error;
      this.underWay = undefined;
    }
    this.round++;
    const write = this.append(sink, elements, differences, next, changes.retired);
    return { ...write, bytes: write.bytes + (counters.pagesRead - pagesRead) * PAGE_BYTES };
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
    for (const tree of [this.saved?.tree, this.logged?.tree]) if (tree) this.byName.unload(tree.root);
    for (const tree of [this.savedScores, this.ranks?.tree]) if (tree) this.byScore.unload(tree.root);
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
    const { pageBytes } = this.unsavedOf(journal);
    const isAtOnce = !this.isCheckpointing && (isShort(pageBytes) || next <= FEW_ROWS);
    if (isAtOnce || this.isClosing) return this.checkpoint(sink, elements, isScored);
    if (this.underWay === undefined) {
      // A row of the journal for each slice, and as many to spare.
      this.underWay = this.plan(elements, isScored, next + 1 + 2 * Math.ceil(pageBytes / JOURNAL.sliceBytes));
      if (isScored) this.ranks!.adopt(elements, this.underWay.scores!);
    }
    const { underWay } = this;
    const most = next < underWay.start ? slice : Number.POSITIVE_INFINITY;
    const bytes = putSlice(sink, underWay, most);
    return bytes < most ? this.end(sink, underWay, bytes, elements) : undefined;
  }

  private plan(elements: LargeElements, isScored: boolean, start: number): Checkpoint {
    const scores = isScored ? elements.scores : undefined;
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
    const upkeep = written && scores && this.ranks!.copy();
    if (written !== undefined) names.keep(written.tree.root);
    if (upkeep !== undefined) ranks.keep(upkeep.tree.root);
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
        this.journal = {
          changes: changes.length,
          bytes: rowBytes,
          unsaved: unsavedIn(written.tree.root, this.format),
        };
        this.ranks = upkeep;
        upkeep?.recount();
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
    retired: readonly Node<Place, Element>[] = [],
  ): BodyWrite {
    const { next } = this.pages;
    const bytes = this.putJournal(sink, next, differences);
    const pages = bytes === 0 ? this.pages : { ...this.pages, next: next + 1 };
    const written = elements.copy();
    const logged = (): void => {
      this.pages = pages;
      this.logged = written;
      this.journal = { ...journal, bytes: journal.bytes + bytes };
      for (const leaf of retired) this.file.disk.cache.retire(leaf);
    };
    return { pages, bytes, freed: NO_ROWS, logged };
  }

  /** Of both trees. */
  private unsavedOf({ unsaved }: Journal): Unsaved {
    const { memory, pageBytes } = this.ranks?.unsaved ?? NOTHING_UNSAVED;
    return { memory: unsaved.memory + memory, pageBytes: unsaved.pageBytes + pageBytes };
  }

  private checkpointed(pages: Pages, elements: LargeElements, scores: ScoreTree | undefined): void {
    this.pages = pages;
    this.saved = elements.copy();
    this.saved.rankBy(scores, this.saved);
    this.savedScores = scores;
    this.logged = this.saved;
    this.journal = NO_JOURNAL;
    this.ranks = scores && new ScoreUpkeep(this.byScore, this.saved, scores);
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
