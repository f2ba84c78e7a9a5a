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
/** A file system makes room in these units. */
const PAGE_BYTES = 4096;
/** A disk writes this much at once, or not at all. */
const SECTOR_BYTES = 512;

/** Reads the frames of a log's file, up to the first that is not whole. */
export class LogReader {
  /** Of the last frame before this file; one without frames comes last. */
  readonly after: number;
  /** The highest number of the frames that were read. */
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

  /** What is behind the last whole frame. One whose end is not there, or zeros, was being written: nobody was told that it is safe. */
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

  /** Everything from here, and so many bytes before it. */
  lost(reason: string, before = 0): DroppedLog {
    return { bytes: this.file.size - this.at + before, reason, isTornTail: false };
  }

  private nextLength(): number | undefined {
    const header = this.read(FRAME_HEADER_BYTES);
    return header.length < FRAME_HEADER_BYTES ? undefined : frameLength(header);
  }

  /** Sectors that are written over zeros reach the disk in any order, so a torn frame may lack one in its middle. */
  private hasBlankSector(length: number): boolean {
    for (let at = this.at; at < this.at + length; ) {
      const bytes = SECTOR_BYTES - (at % SECTOR_BYTES);
      if (this.file.read(at, bytes).every((byte) => byte === 0)) return true;
      at += bytes;
    }
    return false;
  }

  /** Whether a sync mark further on covers the next frame. Then that frame was whole once. */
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

  /** Fewer at the end of the file. */
  private read(length: number): Buffer {
    const end = Math.min(this.at + length, this.file.size);
    if (this.at < this.windowAt || end > this.windowAt + this.window.length) {
      this.window = this.file.read(this.at, Math.max(length, AHEAD_BYTES));
      this.windowAt = this.at;
    }
    return this.window.subarray(this.at - this.windowAt, end - this.windowAt);
  }
}
