/** A client with this many bytes of replies to read is behind. */
export const BEHIND_BYTES = 1024 * 1024;
/** A client that reads nothing for so many ticks may be writing its whole pipeline first, so its commands go on. */
const PATIENCE_TICKS = 20;
/** A client that reads nothing for so many ticks is closed if other clients wait for the memory. */
const LAST_TICKS = 400;

/** A connection, as `SlowReaders` sees it. */
export interface Reader {
  /** Has the connection ask `holds` again. */
  wake(): void;
  closeUnread(): void;
}

interface Backlog {
  bytes: number;
  /** Since the client last read something. */
  ticks: number;
}

/**
 * Bounds the memory of replies that clients have yet to read. A client's commands wait while it is behind and reading.
 * `client-output-buffer-limit` bounds the client that is furthest behind, and all others share a budget.
 */
export class SlowReaders {
  private readonly behind = new Map<Reader, Backlog>();
  private bytes = 0;
  /** The largest backlog. Between two ticks it may be that of a moment ago. */
  private largest = 0;

  constructor(private readonly maxBytes: () => number) {}

  /** The budget is used up, so commands that may have long replies wait. */
  get areFull(): boolean {
    return this.behind.size > 1 && this.bytes - this.largest >= this.maxBytes();
  }

  /** The client has `bytes` to read. `hasRead`: it has just read some. */
  note(reader: Reader, bytes: number, hasRead: boolean): void {
    if (bytes < BEHIND_BYTES) return this.end(reader);
    const backlog = this.behind.get(reader) ?? { bytes: 0, ticks: 0 };
    this.behind.set(reader, backlog);
    this.bytes += bytes - backlog.bytes;
    this.largest = Math.max(this.largest, bytes);
    if (hasRead || bytes < backlog.bytes) backlog.ticks = 0;
    backlog.bytes = bytes;
  }

  end(reader: Reader): void {
    const backlog = this.behind.size === 0 ? undefined : this.behind.get(reader);
    if (backlog === undefined) return;
    this.behind.delete(reader);
    this.bytes -= backlog.bytes;
    this.findLargest();
  }

  /** Whether the client's next command has to wait. */
  holds(reader: Reader): boolean {
    const backlog = this.behind.size === 0 ? undefined : this.behind.get(reader);
    return backlog !== undefined && (backlog.ticks < PATIENCE_TICKS || this.areFull);
  }

  tick(): void {
    this.findLargest();
    for (const [reader, backlog] of this.behind) {
      if (++backlog.ticks < PATIENCE_TICKS) continue;
      if (!this.areFull) reader.wake();
      else if (backlog.ticks >= LAST_TICKS) {
        this.end(reader);
        reader.closeUnread();
      }
    }
  }

  private findLargest(): void {
    this.largest = 0;
    for (const { bytes } of this.behind.values()) this.largest = Math.max(this.largest, bytes);
  }
}
