import type { Operation } from '../../../cluster/replication/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';

/**
 * What a client with CLIENT TRACKING has read in a draft. A draft's writes all come at its end, and each
 * takes its key out of the tracking table. So a key that was read after its last write has to be remembered
 * after them.
 */
export class DraftReads {
  private readonly reads: { readonly place: number; readonly record: KeyRecord | null }[] = [];
  private readonly last: number[] = [];

  constructor(
    private readonly operation: Operation,
    private readonly remember: (key: string, slot: number) => void,
  ) {}

  /** The key at that place of the operation was read just now. */
  add(place: number): void {
    this.reads.push({ place, record: this.operation.record(place) });
  }

  /**
   * The draft is complete. What it has changed since it was read is remembered now, so that its writes
   * invalidate it.
   */
  beforeWrites(): void {
    for (const { place, record } of this.reads) {
      if (record === this.operation.record(place)) this.last.push(place);
      else this.rememberAt(place);
    }
  }

  afterWrites(): void {
    for (const place of this.last) this.rememberAt(place);
  }

  private rememberAt(place: number): void {
    const { key, slot } = this.operation.places[place];
    this.remember(key, slot);
  }
}
