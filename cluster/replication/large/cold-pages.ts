import {
  prefetchPages,
  prefetchPagesBlocking,
  type RecordStore,
  soleLargeVersionOf,
} from '../../../storage/records/index.js';
import {
  type BTreeNode,
  type CollectionElement,
  type ElementSortKey,
  type ElementTree,
  isSameTreeNode,
  type KeyRecord,
} from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import type { CoordinatorRequest } from '../operation.js';
import type { CollectionChange } from './collection-change.js';

/**
 * One disk read loads the pages for about this many elements. Further requests wait for the next read, so
 * that other clients are served in between.
 */
const MOST_AT_ONCE = 128;

type Stub = BTreeNode<ElementSortKey, CollectionElement>;

/** Elements of one collection, at least one of which needs a page that is not in memory. */
export interface UncachedElements {
  readonly tree: ElementTree;
  readonly places: readonly ElementSortKey[];
}

interface Waiting extends UncachedElements {
  readonly done: () => void;
  /**
   * How many more disk reads are made for this request, at first one per tree level. If a page is still
   * missing after that, the request reads it itself.
   */
  readsLeft: number;
}

/**
 * Prefetches the pages of the elements that requests name, many in one asynchronous read. Loading them on
 * demand takes several times as long. This is only an optimisation: a request runs on whatever its key holds
 * by then.
 */
export class RequestPagePrefetcher {
  private readonly waiting: Waiting[] = [];
  private isBusy = false;

  constructor(
    private readonly store: RecordStore,
    private readonly clock: Pick<Clock, 'defer'>,
  ) {}

  /** Returns the elements to prefetch for the request, or undefined if there is nothing to load. */
  pathOf(request: CoordinatorRequest): UncachedElements | undefined {
    const { keys } = request;
    if (keys.count !== 1) return undefined;
    const names = request.elementNames;
    if (names === undefined) return undefined;
    const { db, key } = keys.at(0);
    return coldPath(this.store.peek(db, key)?.record ?? null, names);
  }

  /** Loads the pages, and calls `done` in a later turn of the event loop. */
  load({ tree, places }: UncachedElements, done: () => void): void {
    this.waiting.push({ tree, places, done, readsLeft: tree.root.height + 1 });
    if (this.isBusy) return;
    this.isBusy = true;
    this.clock.defer(this.readSome);
  }

  private readonly readSome = (): void => {
    let count = 0;
    for (let room = MOST_AT_ONCE; room > 0 && count < this.waiting.length; count++)
      room -= this.waiting[count].places.length;
    const some = this.waiting.splice(0, count);
    prefetchPages(this.store.bodies, stubsOn(some), () => {
      const ready: Waiting[] = [];
      const again: Waiting[] = [];
      for (const one of some) (--one.readsLeft > 0 && isCold(one) ? again : ready).push(one);
      this.waiting.unshift(...again);
      // Start the next disk read first, so that it overlaps with running the requests that are ready.
      this.isBusy = this.waiting.length > 0;
      if (this.isBusy) this.readSome();
      for (const { done } of ready) done();
    });
  };
}

/**
 * Prefetches the pages for the changes of a proposal, up to a bounded number of elements, before they are
 * applied one by one. The read is synchronous, so that the next proposal, which builds on this one, cannot
 * overtake it.
 */
export class ProposalPagePrefetcher {
  private readsBefore = 0;

  constructor(private readonly store: RecordStore) {}

  /** Does nothing unless pages were read from the disk since the last call. */
  load(changes: readonly { db: number; key: string; change: Pick<CollectionChange, 'differences'> }[]): void {
    const { store } = this;
    const { reads } = store.bodies.cache.counters;
    if (reads === this.readsBefore) return;
    this.readsBefore = reads;
    const paths: UncachedElements[] = [];
    let room = 2 * MOST_AT_ONCE;
    for (const { db, key, change } of changes) {
      const { differences } = change;
      if (differences.length > room) continue;
      room -= differences.length;
      const path = coldPath(
        store.peek(db, key)?.record ?? null,
        differences.map(({ name }) => name),
      );
      if (path !== undefined) paths.push(path);
    }
    for (let left = Math.max(0, ...paths.map(({ tree }) => tree.root.height + 1)); left > 0; left--)
      prefetchPagesBlocking(store.bodies, stubsOn(paths));
  }
}

function coldPath(record: KeyRecord | null, names: readonly string[]): UncachedElements | undefined {
  const elements = soleLargeVersionOf(record)?.collection.elements;
  if (elements === undefined) return undefined;
  const path = { tree: elements.tree, places: names.map((name) => elements.placeOf(name)) };
  return isCold(path) ? path : undefined;
}

function isCold({ tree, places }: UncachedElements): boolean {
  return places.some((place) => tree.firstStubFor(place) !== undefined);
}

/** Returns the first unloaded tree node (stub) on the path to each element, without duplicates. */
function stubsOn(paths: readonly UncachedElements[]): Stub[] {
  const stubs: Stub[] = [];
  const byPage = new Map<number, Stub>();
  for (const { tree, places } of paths)
    for (const place of places) {
      const stub = tree.firstStubFor(place);
      if (stub === undefined) continue;
      // Detect duplicates by page number, not by stub: a packed branch creates a new stub for each search,
      // and later finds the loaded leaf by its page.
      const known = byPage.get(stub.page);
      if (known !== undefined && isSameTreeNode(known, stub)) continue;
      byPage.set(stub.page, stub);
      stubs.push(stub);
    }
  return stubs;
}
