/** A connection that holds more than this of commands that have not started is an upload. */
const UPLOAD_BYTES = 256 * 1024;
/** An upload that is being read loses its place unless it brings `UPLOAD_BYTES` within this many ticks. */
const PATIENCE_TICKS = 10;
/** An upload that holds too much to lose its place is closed after so many ticks, if others wait for it. */
const LAST_TICKS = 400;

/** A connection, as `Uploads` sees it. */
export interface Uploader {
  /** The connection is not read until this node has worked off other commands. */
  readonly waitsForNode: boolean;
  /** Has the connection ask `mayRead` again. */
  wake(): void;
  closeStalled(): void;
}

export interface UploadLimits {
  /** For all uploads but the oldest. */
  sharedBytes(): number;
  /** A stalled upload may lose its place while all uploads together hold no more than this. */
  stalledBytes(): number;
  /** A long command has the memory that the oldest upload would take. */
  isTaken(): boolean;
}

interface Upload {
  bytes: number;
  /** `bytes` when the upload last showed progress, and the ticks since. */
  checkedBytes: number;
  ticks: number;
}

/**
 * Bounds the memory of long commands and transactions between their first byte and their start. The uploads share a budget. Only the oldest is read
 * beyond it, and only while no long command runs. A client that stalls loses its place, so that it cannot keep other clients waiting.
 */
export class Uploads {
  /** Oldest first. */
  private readonly open = new Map<Uploader, Upload>();
  private bytes = 0;
  /** The bytes of the uploads that have lost their place. */
  private readonly stalled = new Map<Uploader, number>();

  constructor(private readonly limits: UploadLimits) {}

  /** The connection holds this many bytes of commands that have not started. */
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

  /** Like `note` when no bytes have arrived: an upload that has lost its place does not get another. */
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

  /** Patience is counted in ticks, because a busy node reads nothing between two of them. */
  tick(): void {
    for (const [uploader, upload] of this.open) {
      const isExcused = uploader.waitsForNode || !this.mayRead(uploader);
      if (isExcused || upload.bytes - upload.checkedBytes >= UPLOAD_BYTES) {
        upload.checkedBytes = upload.bytes;
        upload.ticks = 0;
      } else if (++upload.ticks >= PATIENCE_TICKS) this.stall(uploader, upload);
      // A long command may have ended, or the budget may have been raised.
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
