import { largeOf, loadStubs, type RecordStore } from '../../../storage/records/index.js';
import type { ElementTree, Place } from '../../../storage/values/index.js';
import type { Clock } from '../../environment.js';
import type { Request } from '../operation.js';

/** More requests than these wait for the next read, so that other clients are served in between. */
const MOST_AT_ONCE = 128;

/** The way to an element, on which some page is not in memory. */
export interface ColdPath {
  readonly tree: ElementTree;
  readonly place: Place;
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

  /** undefined: there is nothing to load, or the cache has room for all pages so far. */
  pathOf(request: Request): ColdPath | undefined {
    const { element, keys } = request;
    if (element === undefined || keys.count !== 1 || !this.store.bodies.cache.isFull) return undefined;
    const { db, key } = keys.at(0);
    const elements = largeOf(this.store.peek(db, key)?.record ?? null)?.collection.elements;
    if (elements === undefined) return undefined;
    const place = elements.placeOf(element);
    return elements.tree.firstStubFor(place) && { tree: elements.tree, place };
  }

  /** `done` comes in a later turn. */
  load({ tree, place }: ColdPath, done: () => void): void {
    this.waiting.push({ tree, place, done, readsLeft: tree.root.height + 1 });
    if (this.isBusy) return;
    this.isBusy = true;
    this.clock.defer(this.readSome);
  }

  private readonly readSome = (): void => {
    const some = this.waiting.splice(0, MOST_AT_ONCE);
    const stubs = new Set(some.flatMap(({ tree, place }) => tree.firstStubFor(place) ?? []));
    loadStubs(this.store.bodies, [...stubs], () => {
      const ready: Waiting[] = [];
      const again: Waiting[] = [];
      for (const one of some)
        (--one.readsLeft > 0 && one.tree.firstStubFor(one.place) ? again : ready).push(one);
      this.waiting.unshift(...again);
      // The disk works while these run.
      this.isBusy = this.waiting.length > 0;
      if (this.isBusy) this.readSome();
      for (const { done } of ready) done();
    });
  };
}
