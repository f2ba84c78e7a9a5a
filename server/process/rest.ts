import type { RecordStore } from '../../storage/records/index.js';

/**
 * A node rests after so many seconds in a row with fewer look-ups of keys. Probes and monitoring make some.
 */
const QUIET_SECONDS = 20;
const QUIET_LOOKUPS = 50;
/** It gives memory back once the heap has grown by so much since it last did. */
const GROWN_BYTES = 128 << 20;
/** With more in the cache a collection would take so long that peers might miss the node. */
const MOST_CACHED_BYTES = 32 << 20;
/** Entries that are looked at in one turn, which takes about 10 ms. */
const PACKED_AT_ONCE = 5000;

interface RestHost {
  readonly store: Pick<RecordStore, 'cache' | 'cachedBytes' | 'counters' | 'rows'>;
  /** The row cache's bound; 0: records are to stay where they are. */
  rowBytes(): number;
  heapBytes(): number;
  collect(): void;
  later(run: () => void): void;
}

/**
 * Gives memory back while nobody uses the node. Short records move into the row cache, where they take less
 * than half, and then the garbage is collected: V8 does that only while objects are made.
 */
export class Rest {
  private lookups = 0;
  private quietSeconds = 0;
  private leastBytes: number;

  constructor(private readonly host: RestHost) {
    this.leastBytes = host.heapBytes();
  }

  everySecond(): void {
    const { store, heapBytes } = this.host;
    this.quietSeconds = this.isUsed ? 0 : this.quietSeconds + 1;
    this.lookups = store.counters.lookups;
    this.leastBytes = Math.min(this.leastBytes, heapBytes());
    if (this.quietSeconds === QUIET_SECONDS && heapBytes() > this.leastBytes + GROWN_BYTES)
      this.pack(store.cache.size);
  }

  private get isUsed(): boolean {
    return this.host.store.counters.lookups - this.lookups >= QUIET_LOOKUPS;
  }

  private pack(left: number): void {
    const { store, rowBytes, heapBytes, collect, later } = this.host;
    if (this.quietSeconds < QUIET_SECONDS || this.isUsed) return;
    if (left > 0 && store.rows.bytes + store.cachedBytes / 2 < rowBytes()) {
      store.cache.pack(Math.min(left, PACKED_AT_ONCE));
      return later(() => this.pack(left - PACKED_AT_ONCE));
    }
    if (store.cachedBytes <= MOST_CACHED_BYTES) collect();
    this.leastBytes = heapBytes();
  }
}
