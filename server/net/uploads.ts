/** A connection that holds more than this of commands that have not started is an upload. */
const UPLOAD_BYTES = 256 * 1024;
/** An upload that is being read loses its place unless it brings `UPLOAD_BYTES` within this many ticks. */
const PATIENCE_TICKS = 10;

/** A connection, as `Uploads` sees it. */
export interface Uploader {
  /** The connection is not read until this node has worked off other commands. */
  readonly waitsForNode: boolean;
  /** Has the connection ask `mayRead` again. */
  wake(): void;
}

interface Upload {
  bytes: number;
  /** `bytes` when the upload last showed progress, and the ticks since. */
  checkedBytes: number;
  ticks: number;
}

/**
 * Bounds the memory of long commands between their first byte and their start. The oldest upload is always read, and
 * the others share a budget. A client that stalls loses its place, so that it cannot keep other clients waiting.
 */
export class Uploads {
  /** Oldest first. */
  private readonly open = new Map<Uploader, Upload>();
  private bytes = 0;

  constructor(private readonly maxBytes: () => number) {}

  /** The connection holds this many bytes of commands that have not started. */
  note(uploader: Uploader, bytes: number): void {
    if (bytes <= UPLOAD_BYTES) return this.end(uploader);
    let upload = this.open.get(uploader);
    if (upload === undefined) {
      upload = { bytes: 0, checkedBytes: bytes, ticks: 0 };
      this.open.set(uploader, upload);
    }
    this.bytes += bytes - upload.bytes;
    upload.bytes = bytes;
  }

  /** Like `note` when no bytes have arrived: an upload that has lost its place does not get another. */
  update(uploader: Uploader, bytes: number): void {
    if (this.has(uploader)) this.note(uploader, bytes);
  }

  has(uploader: Uploader): boolean {
    return this.open.size > 0 && this.open.has(uploader);
  }

  mayRead(uploader: Uploader): boolean {
    if (!this.has(uploader)) return true;
    const [[oldest, { bytes }]] = this.open;
    return uploader === oldest || this.bytes - bytes < this.maxBytes();
  }

  end(uploader: Uploader): void {
    const upload = this.open.size === 0 ? undefined : this.open.get(uploader);
    if (upload === undefined) return;
    const wasFull = this.bytes >= this.maxBytes();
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
      } else if (++upload.ticks >= PATIENCE_TICKS) this.end(uploader);
      // The budget is a setting, which may have been raised.
      else if (upload.ticks === 1) uploader.wake();
    }
  }
}
