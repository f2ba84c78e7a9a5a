import { largeOf, loadStubs, loadStubsNow, type RecordStore } from '../../../storage/records/index.js';
import {
  type Difference,
  type Element,
  type ElementTree,
  isShared,
  type KeyRecord,
  type Node,
  type Place,
} from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import type { Request } from '../operation.js';

/** One read takes the pages of about so many elements. Further requests wait for the next one, so that other clients are served in between. */
const MOST_AT_ONCE = 128;

type Stub = Node<Place, Element>;

/** The ways to elements of one collection, on which some page is not in memory. */
export interface ColdPath {
  readonly tree: ElementTree;
  readonly places: readonly Place[];
}

interface Waiting extends ColdPath {
  readonly done: () => void;
  /** One for each level. A page that fails, or is evicted again, is left to the request itself. */
  readsLeft: number;
}

/**
 * Loads the pages of the elements that requests name before these run: many in one read, and without blocking. A page fault takes several times as long.
 * Nothing depends on it: a request runs on whatever its key holds by then.
 */
export class ColdPages {
  private readonly waiting: Waiting[] = [];
  private isBusy = false;

  constructor(
    private readonly store: RecordStore,
    private readonly clock: Pick<Clock, 'defer'>,
  ) {}

  /** undefined: there is nothing to load. */
  pathOf(request: Request): ColdPath | undefined {
    const { keys } = request;
    if (keys.count !== 1) return undefined;
    const names = request.elementNames;
    if (names === undefined) return undefined;
    const { db, key } = keys.at(0);
    return coldPath(this.store.peek(db, key)?.record ?? null, names);
  }

  /** `done` comes in a later turn. */
  load({ tree, places }: ColdPath, done: () => void): void {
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
    loadStubs(this.store.bodies, stubsOn(some), () => {
      const ready: Waiting[] = [];
      const again: Waiting[] = [];
      for (const one of some) (--one.readsLeft > 0 && isCold(one) ? again : ready).push(one);
      this.waiting.unshift(...again);
      // The disk works while these run.
      this.isBusy = this.waiting.length > 0;
      if (this.isBusy) this.readSome();
      for (const { done } of ready) done();
    });
  };
}

/**
 * Reads the pages for the changes of a proposal together, before these are applied one by one. It blocks, so that the next proposal, which builds on
 * this one, does not overtake it.
 */
export class ColdChanges {
  private readsBefore = 0;

  constructor(private readonly store: RecordStore) {}

  /** `each` tells the changes. It is called only if pages were read since the last call, so a node with all pages cached decodes nothing twice. */
  load(
    each: (
      visit: (key: { readonly db: number; readonly key: string }, differences: readonly Difference[]) => void,
    ) => void,
  ): void {
    const { store } = this;
    const { reads } = store.bodies.cache.counters;
    if (reads === this.readsBefore) return;
    this.readsBefore = reads;
    const paths: ColdPath[] = [];
    let room = 2 * MOST_AT_ONCE;
    each(({ db, key }, differences) => {
      if (differences.length > room) return;
      room -= differences.length;
      const path = coldPath(
        store.peek(db, key)?.record ?? null,
        differences.map(({ name }) => name),
      );
      if (path !== undefined) paths.push(path);
    });
    for (let left = Math.max(0, ...paths.map(({ tree }) => tree.root.height + 1)); left > 0; left--)
      loadStubsNow(store.bodies, stubsOn(paths));
  }
}

function coldPath(record: KeyRecord | null, names: readonly string[]): ColdPath | undefined {
  const elements = largeOf(record)?.collection.elements;
  if (elements === undefined) return undefined;
  const path = { tree: elements.tree, places: names.map((name) => elements.placeOf(name)) };
  return isCold(path) ? path : undefined;
}

function isCold({ tree, places }: ColdPath): boolean {
  return places.some((place) => tree.firstStubFor(place) !== undefined);
}

/** The first stub on each way, once. */
function stubsOn(paths: readonly ColdPath[]): Stub[] {
  const stubs: Stub[] = [];
  const byPage = new Map<number, Stub>();
  for (const { tree, places } of paths)
    for (const place of places) {
      const stub = tree.firstStubFor(place);
      if (stub === undefined) continue;
      // A packed branch makes a new stub for each search, and finds the leaf by its page afterwards.
      const known = byPage.get(stub.page);
      if (known !== undefined && isShared(known, stub)) continue;
      byPage.set(stub.page, stub);
      stubs.push(stub);
    }
  return stubs;
}
