import type { OutputLimit } from '../../settings/config/index.js';

/**
 * The replies that a client has yet to get count against its limit once it has read nothing for this many
 * seconds. The kernel takes more only after about a megabyte, so a slow reader seems to pause: one at 20 KB a
 * second for nearly this long.
 */
const DEAF_SECONDS = 60;

/**
 * Whether a client exceeds its limit, if it has read nothing for `silentSeconds` and is owed `bytes`. Most of
 * these bytes are still on the disk, so a client that reads may be owed any number.
 */
export function isOwedTooMuch(
  { hard, soft, seconds }: OutputLimit,
  bytes: number,
  silentSeconds: number,
): boolean {
  if (silentSeconds < DEAF_SECONDS) return false;
  return (hard > 0 && bytes > hard) || (soft > 0 && bytes > soft && silentSeconds > seconds);
}

/** Applies `client-output-buffer-limit` to one client, to detect that it reads too slowly. */
export class UnreadOutput {
  /** The size of the last write that was made while the unread output was within the hard limit. */
  private lastInTime = 0;
  /**
   * The time in ms since which the unread output has exceeded the soft limit, or undefined if it does not.
   */
  private softSince: number | undefined;

  /**
   * Whether the client has exceeded its output limit, after `written` bytes were added to its `unread` bytes.
   */
  exceeds({ hard, soft, seconds }: OutputLimit, unread: number, written: number, nowMs: number): boolean {
    if (soft === 0 || unread <= soft) this.softSince = undefined;
    else this.softSince ??= nowMs;
    if (this.softSince !== undefined && nowMs - this.softSince > seconds * 1000) return true;
    // Do not count the last write that began within the limit, so that a single reply may be longer than the
    // limit.
    if (unread <= hard) this.lastInTime = written;
    return hard > 0 && unread > hard + this.lastInTime;
  }
}
