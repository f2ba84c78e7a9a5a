import type { DroppedLog } from './dropped-log.js';
import type { LogFile } from './log-file.js';
import {
  FRAME_HEADER_BYTES,
  frameLength,
  highestSyncMark,
  parseFrame,
  type ReadFrame,
  seqBefore,
} from './log-frame.js';

const AHEAD_BYTES = 1 << 20;
/** The size of the blocks in which a file system allocates space. */
const PAGE_BYTES = 4096;
/** The size of a sector, which a disk writes completely or not at all. */
const SECTOR_BYTES = 512;

/** Reads the frames of one log file in order, and stops at the first incomplete or damaged one. */
export class LogReader {
  /**
   * The number of the frame that precedes this file's first. It is Infinity for a file without frames, which
   * then sorts last.
   */
  readonly after: number;
  /** The highest frame number read so far, or -1. */
  last = -1;
  private at = 0;
  private window: Buffer = Buffer.alloc(0);
  private windowAt = 0;

  constructor(private readonly file: LogFile) {
    const first = this.next();
    this.after = first === undefined ? Number.POSITIVE_INFINITY : seqBefore(first);
    this.at = 0;
  }

  get isEmpty(): boolean {
    return this.after === Number.POSITIVE_INFINITY;
  }

  next(): ReadFrame | undefined {
    const length = this.nextLength();
    if (length === undefined || this.at + length > this.file.size) return undefined;
    const frame = parseFrame(this.read(length));
    if (frame === undefined) return undefined;
    this.at += length;
    this.last = Math.max(this.last, frame.seq);
    return frame;
  }

  /**
   * Classifies the bytes after the last valid frame, or returns null if they are all zeros. A frame counts as
   * a torn write if it is cut short, ends in zeros, or has a sector of zeros and is not known to have been
   * synced. Anything else is damage.
   */
  rest(): DroppedLog | null {
    const left = this.file.size - this.at;
    if (this.isZeroFrom(this.at)) return null;
    const length = this.nextLength() ?? 0;
    const lastPage = Math.floor((this.at + length - 1) / PAGE_BYTES) * PAGE_BYTES;
    const isTorn =
      left < FRAME_HEADER_BYTES ||
      length > left ||
      this.isZeroFrom(Math.max(this.at, lastPage)) ||
      (this.hasBlankSector(Math.max(length, FRAME_HEADER_BYTES)) && !this.wasSynced);
    return isTorn ? { ...this.lost('truncated'), isTornTail: true } : this.lost('checksum mismatch');
  }

  /**
   * Describes as lost everything from the read position to the end of the file, and the `before` bytes that
   * precede that position.
   */
  lost(reason: string, before = 0): DroppedLog {
    return { bytes: this.file.size - this.at + before, reason, isTornTail: false };
  }

  private nextLength(): number | undefined {
    const header = this.read(FRAME_HEADER_BYTES);
    return header.length < FRAME_HEADER_BYTES ? undefined : frameLength(header);
  }

  /**
   * Whether the next `length` bytes include a sector of zeros. Sectors written over preallocated zeros reach
   * the disk in any order, so a torn frame may lack one in its middle.
   */
  private hasBlankSector(length: number): boolean {
    for (let at = this.at; at < this.at + length; ) {
      const bytes = SECTOR_BYTES - (at % SECTOR_BYTES);
      if (this.file.read(at, bytes).every((byte) => byte === 0)) return true;
      at += bytes;
    }
    return false;
  }

  /**
   * Whether a later sync mark (an empty frame that records a sync) covers the next frame. If so, that frame
   * was once complete, and has been damaged since.
   */
  private get wasSynced(): boolean {
    for (let at = this.at; at < this.file.size; at += AHEAD_BYTES)
      if (highestSyncMark(this.file.read(at, AHEAD_BYTES + FRAME_HEADER_BYTES)) > this.last) return true;
    return false;
  }

  private isZeroFrom(from: number): boolean {
    for (let at = from; at < this.file.size; at += AHEAD_BYTES)
      if (this.file.read(at, AHEAD_BYTES).some((byte) => byte !== 0)) return false;
    return true;
  }

  /** Returns `length` bytes at the read position without advancing it, or fewer at the end of the file. */
  private read(length: number): Buffer {
    const end = Math.min(this.at + length, this.file.size);
    if (this.at < this.windowAt || end > this.windowAt + this.window.length) {
      this.window = this.file.read(this.at, Math.max(length, AHEAD_BYTES));
      this.windowAt = this.at;
    }
    return this.window.subarray(this.at - this.windowAt, end - this.windowAt);
  }
}
