import type { Done, WriteBatch } from '../../engine/index.js';

/** Rows that go with every commit until one succeeds. They start no commit, so a full disk is left alone. */
export class OwedRows {
  /** The values, by the identity of their key. */
  private readonly rows = new Map<Buffer, Buffer>();

  add(key: Buffer, value: Buffer): void {
    this.rows.set(key, value);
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
