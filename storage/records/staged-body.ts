import type { Done } from '../engine/index.js';
import { type CollectionType, type Element, LargeElements, liesByName, SORTED_SET } from '../values/index.js';
import { type DataKey, droppedKey } from './key-layout.js';
import type { PagedBody } from './paged-body.js';
import { markValue } from './reclaimer.js';
import type { RecordStore } from './record-store.js';

/**
 * A large collection that comes in pieces, written as they come, so that it never is in memory whole. Until a record names the body it is marked as
 * one to be dropped, so a crash leaves nothing behind for good.
 */
export class StagedBody {
  /** All that were added. A record that holds them, put before or right after `end`, takes the body over. */
  elements: LargeElements;
  private readonly paged: PagedBody;

  constructor(
    private readonly store: RecordStore,
    key: DataKey,
    private readonly type: CollectionType,
  ) {
    this.elements = LargeElements.inOrder([], liesByName(type));
    this.paged = store.bodies.create(key, liesByName(type));
    this.elements.home = this.paged;
  }

  /** One call at a time, with one element at least. After an error only `end` may follow. */
  add(some: readonly Element[], done: Done): void {
    const { store, paged } = this;
    const sink = { put: (key: Buffer, value: Buffer): void => void store.putRow(key, Buffer.from(value)) };
    if (paged.saved === undefined) sink.put(droppedKey(paged.file.prefix), markValue());
    let logged: () => void;
    try {
      this.elements = this.elements.withDifferences(some.map((element) => ({ name: element.name, element })));
      logged = store.bodies.free(
        sink,
        paged,
        paged.checkpoint(sink, this.elements, this.type === SORTED_SET),
      );
    } catch (error) {
      return done(error as Error);
    }
    store.whenOver(store.rowsSeq, (error) => {
      if (error === null) logged();
      done(error);
    });
  }

  /** Nothing more is added. The rows are dropped unless a record takes them over. */
  end(): void {
    this.store.bodies.abandon(this.paged);
  }
}
