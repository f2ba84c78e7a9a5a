/**
 * A connection counts as an upload while it buffers more than this many bytes of commands that have not
 * started.
 */
const UPLOAD_BYTES = 256 * 1024;
/**
 * An upload that may be read counts as stalled if it grows by less than `UPLOAD_BYTES` within this many
 * ticks.
 */
const PATIENCE_TICKS = 10;
/**
 * A client that has stopped sending half-way through a long command is disconnected after this many ticks, if
 * the uploads exceed `stalledBytes` and another upload cannot be read.
 */
const LAST_TICKS = 400;

/** The part of a connection that `Uploads` uses. */
export interface Uploader {
  /**
   * True while the connection's next command waits for this node, and not for the client or for a blocking
   * command. The upload then does not count as stalled.
   */
  readonly waitsForNode: boolean;
  /** Makes the connection call `mayRead` again, to see whether it may resume reading. */
  wake(): void;
  closeStalled(): void;
}

export interface UploadLimits {
  /** The byte budget that all uploads except the oldest share. */
  sharedBytes(): number;
  /**
   * The most bytes that all uploads together may hold for a stalled upload to leave the queue with its
   * buffered data. Above that, it stays in the queue and may be disconnected (`LAST_TICKS`).
   */
  stalledBytes(): number;
  /** Whether a running long command is using the memory that the oldest upload would get. */
  isTaken(): boolean;
}

interface Upload {
  bytes: number;
  /** The value of `bytes` when the upload last made progress. `ticks` counts the ticks since then. */
  checkedBytes: number;
  ticks: number;
}

/**
 * Limits the memory of long commands and transactions that are still being received. These uploads share a
 * budget. Only the oldest is read beyond it, and only while no long command runs. A client that stalls loses
 * its place in the queue, so that it cannot keep other clients waiting.
 */
export class Uploads {
  /** The queue of uploads, oldest first. */
  private readonly open = new Map<Uploader, Upload>();
  private bytes = 0;
  /** The bytes held by each stalled upload that has lost its place in the queue. */
  private readonly stalled = new Map<Uploader, number>();

  constructor(private readonly limits: UploadLimits) {}

  /**
   * Records that input has arrived, and that the connection buffers `bytes` of commands that have not
   * started.
   */
  note(uploader: Uploader, bytes: number): void {
    if (bytes <= UPLOAD_BYTES) return this.end(uploader);
    let upload = this.open.get(uploader);
    if (upload === undefined) {
      upload = { bytes: 0, checkedBytes: bytes, ticks: 0 };
      this.open.set(uploader, upload);
      this.stalled.delete(uploader);
    }
    this.bytes += bytes - upload.bytes;
    upload.bytes = bytes;
  }

  /** Like `note`, for when no input has arrived. A stalled upload does not rejoin the queue. */
  update(uploader: Uploader, bytes: number): void {
    if (this.has(uploader) || bytes <= UPLOAD_BYTES) this.note(uploader, bytes);
  }

  has(uploader: Uploader): boolean {
    return this.open.size > 0 && this.open.has(uploader);
  }

  mayRead(uploader: Uploader): boolean {
    if (!this.has(uploader)) return true;
    const [[oldest, { bytes }]] = this.open;
    if (this.limits.isTaken()) return this.bytes < this.limits.sharedBytes();
    return uploader === oldest || this.bytes - bytes < this.limits.sharedBytes();
  }

  end(uploader: Uploader): void {
    if (this.stalled.size > 0) this.stalled.delete(uploader);
    const upload = this.open.size === 0 ? undefined : this.open.get(uploader);
    if (upload === undefined) return;
    const wasFull = this.bytes >= this.limits.sharedBytes();
    this.open.delete(uploader);
    this.bytes -= upload.bytes;
    if (wasFull) for (const other of this.open.keys()) if (this.mayRead(other)) other.wake();
  }

  /**
   * Detects stalled uploads. Their time is counted in ticks and not in ms, because a busy node reads nothing
   * between two ticks.
   */
  tick(): void {
    for (const [uploader, upload] of this.open) {
      const isExcused = uploader.waitsForNode || !this.mayRead(uploader);
      if (isExcused || upload.bytes - upload.checkedBytes >= UPLOAD_BYTES) {
        upload.checkedBytes = upload.bytes;
        upload.ticks = 0;
      } else if (++upload.ticks >= PATIENCE_TICKS) this.stall(uploader, upload);
      // Wake an upload that may read but has not: a long command may have ended, or the budget may have been
      // raised.
      else if (upload.ticks === 1) uploader.wake();
    }
  }

  private stall(uploader: Uploader, { bytes, ticks }: Upload): void {
    let all = this.bytes;
    for (const stalled of this.stalled.values()) all += stalled;
    if (all <= this.limits.stalledBytes()) {
      this.end(uploader);
      this.stalled.set(uploader, bytes);
    } else if (ticks >= LAST_TICKS && [...this.open.keys()].some((other) => !this.mayRead(other))) {
      this.end(uploader);
      uploader.closeStalled();
    }
  }
}
