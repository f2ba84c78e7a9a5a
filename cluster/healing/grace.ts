import type { Clock } from '../environment.js';
import type { ClusterSettings } from '../settings.js';

/** `gc-grace auto` for long contexts, ms. */
const LONG_MS = 72 * 3_600_000;
/** `gc-grace auto` for tombstones, ms. */
export const USUAL_GRACE_MS = 60_000;
/** With so many new tombstones in a second they go as soon as may be. Fewer take at most 13 MB. */
const HURRY_AT = 2000;
/** Tombstones of one key get one row of the index in such a part of the grace period, so that a busy key does not fill the disk. */
const PARTS_OF_GRACE = 8;
const LONGEST_PART_MS = 3_600_000;

/** Where what is made now goes in the index: never too soon, and in steps. */
export function tombstoneSince(nowMs: number, graceMs: number): number {
  const part = Math.max(1, Math.min(LONGEST_PART_MS, Math.floor(graceMs / PARTS_OF_GRACE)));
  return Math.ceil(nowMs / part) * part;
}

/** How long a tombstone is kept at least. All times are ms. */
export class Grace {
  private indexed = 0;
  private secondEndsAt = 0;
  private hurriedUntil = 0;

  constructor(
    private readonly settings: Pick<
      ClusterSettings,
      'gcGrace' | 'maxClockDrift' | 'requestTimeout' | 'hurryAt'
    >,
    private readonly clock: Clock,
  ) {}

  /** The operator has left it to the node. */
  get isShort(): boolean {
    return this.settings.gcGrace() === 'auto';
  }

  get isHurried(): boolean {
    return this.isShort && this.clock.elapsed() < this.hurriedUntil;
  }

  get ms(): number {
    if (!this.isShort) return this.longMs;
    return this.isHurried ? this.shortestMs : Math.max(USUAL_GRACE_MS, this.shortestMs);
  }

  /** Every clock in the cluster has passed the tombstone by then, so that any later write is newer on all nodes. */
  get longMs(): number {
    const grace = this.settings.gcGrace();
    return Math.max(grace === 'auto' ? LONG_MS : grace, 2 * this.settings.maxClockDrift());
  }

  /** Requests that began before the delete are over too. */
  private get shortestMs(): number {
    return 2 * this.settings.maxClockDrift() + this.settings.requestTimeout();
  }

  /** The time for a new row of the index. */
  index(): number {
    const elapsed = this.clock.elapsed();
    if (elapsed >= this.secondEndsAt) {
      this.secondEndsAt = elapsed + 1000;
      this.indexed = 0;
    }
    if (++this.indexed >= (this.settings.hurryAt ?? HURRY_AT)) this.hurriedUntil = elapsed + USUAL_GRACE_MS;
    return tombstoneSince(this.clock.now(), this.isShort ? this.shortestMs : this.longMs);
  }
}
