import type { Done } from '../engine/index.js';
import {
  type Difference,
  type Element,
  LargeElements,
  liesByName,
  type PagedType,
  type Ranked,
  SORTED_SET,
  scoreTreeOf,
  withRanked,
} from '../values/index.js';
import { checked } from './checked-row.js';
import { type DataKey, dataKey, droppedKey, forkKey } from './key-layout.js';
import type { PageFile } from './page-file.js';
import type { Fork, PagedBody } from './paged-body.js';
import { markValue } from './reclaimer.js';
import type { RecordStore } from './record-store.js';

/** How a large collection goes from node to node (`cluster/replication/large`). Tests make them smaller. */
export const PIECES = {
  /** About the size of a piece: as much of a collection as one turn of the event loop reads or writes. */
  bytes: 256 * 1024,
  /** Members of a sorted set that are staged together. Each rewrites a page, and so many take some 50 ms. */
  scattered: 512,
  /** Ranges in one question. Each costs both nodes a page or two. */
  ranges: 128,
  /** A range that differs is split into at most so many, until it has no more than `fine` elements. */
  splits: 16,
  fine: 16,
  /** The differences of a copy may take so much memory. Beyond it they are staged. */
  unsavedBytes: 32 << 20,
  /** A fork remembers the rows that it frees, up to so many. Beyond them the whole collection is staged. */
  forkedRows: 1 << 21,
  /** With nothing to build on, a copy is staged once so much has come. */
  newBytes: 2 << 20,
  /** A node alone stages a collection that a command makes out of more elements or bytes. */
  storedAtOnce: 10_000,
  storedBytes: 4 << 20,
  /** A longer collection is never sent in one message or written into one row, even where there is no other way. */
  mostWholeBytes: 32 << 20,
};

/**
 * A large collection that comes in pieces, written as they come, so that it never is in memory whole. Until a record names the body it is marked as
 * one to be dropped, so a crash leaves nothing behind for good. Or it is a `Fork` of the body that the key has, which gets a mark of its own.
 */
export class StagedBody {
  /** All that were added. A record that holds them, put before or right after `end`, takes the body over. */
  elements: LargeElements;
  private readonly paged: PagedBody;

  constructor(
    private readonly store: RecordStore,
    private readonly key: DataKey,
    private readonly type: PagedType,
    /** It serves only as long as the key's record stays the same. */
    readonly fork?: Fork,
  ) {
    this.paged = fork?.body ?? store.bodies.create(key, liesByName(type));
    this.elements = this.paged.saved?.copy() ?? LargeElements.inOrder([], liesByName(type));
    this.elements.home = this.paged;
  }

  /** A fork of the body that these elements of the key's record lie in; undefined: it cannot have one. Only in a callback of `whenSettled`. */
  static forkOf(store: RecordStore, key: DataKey, { home }: LargeElements): Fork | undefined {
    const paged = store.peek(key.db, key.key)?.body?.paged;
    return paged === home ? paged?.newFork() : undefined;
  }

  /**
   * One call at a time, with one element at least. After an error only `end` may follow. `ranks`: of a sorted set whose members are known by score
   * too, the next of those, with every call. Both trees then grow at their ends, and agree once all is added.
   */
  add(some: readonly Element[], done: Done, ranks?: Ranked[]): void {
    this.change(
      some.map((element) => ({ name: element.name, element })),
      done,
      ranks,
    );
  }

  /** The same for elements that come, change or go. */
  change(differences: readonly Difference[], done: Done, ranks?: Ranked[]): void {
    const { store, paged, fork } = this;
    if (fork?.state === 'lost') return done(new Error('the collection has changed'));
    const sink = { put: (key: Buffer, value: Buffer): void => store.putFirst(key, value) };
    if (paged.saved === undefined) sink.put(droppedKey(paged.file.prefix), markValue());
    let logged: (() => void) | undefined;
    try {
      this.elements = this.elements.withDifferences(differences);
      if (ranks !== undefined)
        this.elements.rankBy(withRanked(paged.saved?.scores ?? scoreTreeOf([]), [], ranks), paged.saved);
      // A tree without elements has no page.
      if (this.elements.size > 0) {
        const write = paged.checkpoint(sink, this.elements, this.type === SORTED_SET);
        // Without rows no commit would follow.
        if (write.bytes > 0 || write.freed.length > 0)
          logged = fork === undefined ? store.bodies.free(sink, paged, write) : write.logged;
        if (fork !== undefined) {
          if (logged !== undefined) markFork(store, paged.file);
          for (const row of write.freed) fork.freed.push(row);
          store.bodies.reserve(paged.file, write.pages.next);
        }
      }
    } catch (error) {
      return done(error as Error);
    }
    if (logged === undefined) return done(null);
    store.whenOver(store.currentSeq, (error) => {
      if (error === null) logged();
      done(error);
    });
  }

  /** Nothing more is added. The rows are dropped unless a record takes them over. */
  end(): void {
    const { store, key, fork } = this;
    if (fork === undefined) return store.bodies.abandon(this.paged);
    if (fork.state === 'open') fork.state = 'ended';
    const entry = store.peek(key.db, key.key);
    if (entry?.body?.paged?.fork === fork) store.upkeep.rest(entry);
  }
}

/** Notes on the disk that a fork writes rows into this file. It must be called for each commit that carries such rows. See `indexes/fork-rows.ts`. */
function markFork(store: RecordStore, { prefix, key }: PageFile): void {
  store.putFirst(forkKey(prefix), checked(dataKey(key.slot, key.db, key.hash, key.key)));
  store.bodies.reclaimer.hasForkMarks = true;
}
