import type { OutputLimit } from '../../settings/config/index.js';

/** Tells when a client is too slow for what it is sent. */
export class UnreadOutput {
  /** Bytes that were written last when no more than the limit was unread. */
  private lastInTime = 0;
  /** Since when more than the soft limit has been unread, ms; undefined: it is not. */
  private softSince: number | undefined;

  /** `written` bytes were added to those that were `unread`. */
  exceeds({ hard, soft, seconds }: OutputLimit, unread: number, written: number, nowMs: number): boolean {
    if (soft === 0 || unread <= soft) this.softSince = undefined;
    else this.softSince ??= nowMs;
    if (this.softSince !== undefined && nowMs - this.softSince > seconds * 1000) return true;
    // One reply may be longer than the limit, and what follows it has to wait: only its client must not be slower.
    if (unread <= hard) this.lastInTime = written;
    return hard > 0 && unread > hard + this.lastInTime;
  }
}
