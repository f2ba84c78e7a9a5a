import type { Done, WriteBatch } from '../../engine/index.js';

/** Rows that go with every commit until one succeeds. A retry starts no commit, which spares a full disk. */
export class OwedRows {
  /** The values, by the identity of their key. */
  private readonly rows = new Map<Buffer, Buffer>();

  constructor(private readonly putRow: (key: Buffer, value: Buffer) => void) {}

  /**
   * Writes a row on which later writes rest. If its commit fails, the row goes with each further one, so the
   * log gets nothing later without it. A newer value must come with the same `key` object.
   */
  put(key: Buffer, value: Buffer): void {
    this.rows.set(key, value);
    // Owed rows go first in a batch, so this put keeps the order with an earlier deletion.
    this.putRow(key, value);
  }

  /** Whether the row has yet to reach the log. */
  has(key: Buffer): boolean {
    return this.rows.has(key);
  }

  /** Puts the rows into a commit's batch. The commit must call all of `onEnd` with its result. */
  addTo(batch: WriteBatch, onEnd: Done[]): void {
    for (const [key, value] of this.rows) {
      batch.put(key, value);
      onEnd.push((error) => {
        // A value that came while the batch was being written is still owed.
        if (error === null && this.rows.get(key) === value) this.rows.delete(key);
      });
    }
  }
}
