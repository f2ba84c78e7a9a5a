import type { LongWork } from '../../cluster/long-work.js';
import { largeOf, loadPaths, type RecordStore } from '../../storage/records/index.js';
import type { LargeElements } from '../../storage/values/index.js';
import type { CommandCall } from './command-call.js';

/** More reads than these wait for the next batch, so that other clients are served in between. */
const MOST_AT_ONCE = 128;

interface Waiting {
  readonly call: CommandCall;
  readonly elements: LargeElements;
}

/**
 * Gathers the reads of single elements whose pages are not cached, and loads those pages together: a page takes several times as long by itself. Each
 * read then runs as usual, on whatever its key holds by then.
 */
export class ColdReads {
  private readonly waiting: Waiting[] = [];

  constructor(
    private readonly store: () => RecordStore,
    private readonly work: Pick<LongWork, 'soon'>,
    private readonly start: (call: CommandCall) => void,
  ) {}

  /** True: the call is started later. */
  delays(call: CommandCall): boolean {
    // A step keeps its place in its connection's order only by starting at once.
    if (call.row.spec.readsElement !== true || call.serial) return false;
    const store = this.store();
    if (!store.bodies.cache.isFull) return false;
    const { db, key } = call.keys.at(0);
    const elements = largeOf(store.peek(db, key)?.record ?? null)?.collection.elements;
    if (elements?.tree.firstStubFor(elements.placeOf(call.argv[2])) === undefined) return false;
    if (this.waiting.push({ call, elements }) === 1) this.work.soon(this.flush);
    return true;
  }

  private readonly flush = (): void => {
    const some = this.waiting.splice(0, MOST_AT_ONCE);
    if (this.waiting.length > 0) this.work.soon(this.flush);
    const paths = some.map(({ call, elements }) => ({
      tree: elements.tree,
      key: elements.placeOf(call.argv[2]),
    }));
    loadPaths(this.store().bodies, paths);
    for (const { call } of some) this.start(call);
  };
}
