import { encodedBytes, encodeRecord, type KeyRecord } from './record.js';
import { Slices } from './slices.js';
import type { WriterTable } from './writers.js';

/** `Slices` lends buffers up to this length. */
const EXACT_BYTES = 1024;
const USUAL_BYTES = 64 * 1024;
/** A buffer for a huge value is not kept: the next value that needs as much may come in a month. */
const KEPT_BYTES = 4 * 1024 * 1024;
const NOTHING = Buffer.alloc(0);

/** Reused buffers in which records are encoded on their way out: by the group commit for the disk, and by `RecordSender` for peers. */
export class RecordScratch {
  private readonly exact = new Slices();
  private large: Buffer = NOTHING;

  constructor(private readonly writers: WriterTable) {}

  /** Valid until the next call. */
  encode(record: KeyRecord, keyHash: number): Buffer {
    const bytes = encodedBytes(record);
    if (bytes > EXACT_BYTES) {
      const buffer = this.atLeast(bytes);
      return buffer.subarray(0, encodeRecord(record, keyHash, this.writers, buffer));
    }
    const whole = this.exact.blank(bytes);
    encodeRecord(record, keyHash, this.writers, whole);
    return whole;
  }

  private atLeast(bytes: number): Buffer {
    if (bytes > KEPT_BYTES) return Buffer.allocUnsafeSlow(bytes);
    if (bytes > this.large.length) this.large = Buffer.allocUnsafeSlow(Math.max(bytes, USUAL_BYTES));
    return this.large;
  }
}
