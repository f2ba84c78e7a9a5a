/** A client counts as behind once it has this many bytes of unread replies. */
export const BEHIND_BYTES = 1024 * 1024;
/**
 * If a client that is behind reads nothing for this many ticks, its commands resume, unless the shared budget
 * is used up. The client may be writing its whole pipeline before it reads.
 */
const PATIENCE_TICKS = 20;
/**
 * A client that is behind and has read nothing for this many ticks is disconnected if the shared budget for
 * unread replies is used up.
 */
const LAST_TICKS = 400;

/** The part of a connection that `SlowReaders` uses. */
export interface Reader {
  /** Makes the connection call `holds` again, to see whether its commands may resume. */
  wake(): void;
  closeUnread(): void;
}

interface Backlog {
  bytes: number;
  /** The ticks since the client last read something. */
  ticks: number;
}

/**
 * Limits the memory of replies that clients have not read yet. A client's commands wait while it is behind
 * but still reading. `client-output-buffer-limit` limits the client that is furthest behind, and all others
 * share one budget.
 */
export class SlowReaders {
  private readonly behind = new Map<Reader, Backlog>();
  private bytes = 0;
  /** The bytes of the largest backlog. Between two ticks it may be slightly out of date. */
  private largest = 0;

  constructor(private readonly maxBytes: () => number) {}

  /** Whether the shared budget is used up, so that commands that may have long replies must wait. */
  get areFull(): boolean {
    return this.behind.size > 1 && this.bytes - this.largest >= this.maxBytes();
  }

  /**
   * Whether no further long reply should be built yet: the budget is used up, or clients that are still
   * reading have half as much left to read. The client that is furthest behind does not count, so that one
   * client cannot hold up the others.
   */
  get areBusy(): boolean {
    if (this.behind.size < 2) return false;
    let bytes = 0;
    for (const backlog of this.behind.values()) if (backlog.ticks < PATIENCE_TICKS) bytes += backlog.bytes;
    return bytes - this.largest >= this.maxBytes() / 2 || this.areFull;
  }

  /** Records that the client has `bytes` of unread replies. `hasRead` means that it has just read some. */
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
