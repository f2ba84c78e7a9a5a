/** How a plain client's flush ended. */
interface Ending {
  readonly outcome: 'done' | 'in doubt' | 'refused';
  /** True if all nodes were connected from its beginning to its end, so that it has no excuse to be vague. */
  readonly reachedAll: boolean;
}

/**
 * What the flushes of database 0 say about a write, by its simulated times in ms. A flush that has reached
 * all nodes deletes exactly what was acknowledged before it, and keeps what is sent after it. Any other flush
 * goes by the clocks of the nodes that it missed, but if it has succeeded, it too keeps the later writes that
 * a majority has acknowledged.
 */
export class FlushWatch {
  /** True if every write of the run needs a majority. */
  areWritesByMajority = false;
  private underWay = 0;
  /** When the latest successful flush began. */
  private lastBeganAt = -1;
  /** The same among the flushes that have reached all nodes. */
  private exactlyBefore = -1;
  /** Writes made up to this time may be flushed. */
  private doubtfulUntil = -1;
  /** When the last flush ended, if it keeps all later writes. Otherwise Infinity. */
  private settledAt = -1;

  constructor(
    private readonly now: () => number,
    /** Largest possible difference between the nodes' clocks, in ms. */
    private readonly clocksOffMs: number,
  ) {}

  /** The time before which an acknowledged write must be gone from every node. */
  get goneBefore(): number {
    return this.exactlyBefore;
  }

  /** Records that a flush begins. Returns the function that records its end. */
  begin(): (ending: Ending) => void {
    const beganAt = this.now();
    this.underWay++;
    return ({ outcome, reachedAll }) => {
      this.underWay--;
      if (outcome === 'refused') return;
      const isExact = outcome === 'done' && reachedAll;
      const keepsLater = isExact || (outcome === 'done' && this.areWritesByMajority);
      const slackMs = keepsLater ? 0 : this.clocksOffMs;
      this.doubtfulUntil = Math.max(this.doubtfulUntil, this.now() + slackMs);
      this.settledAt = keepsLater ? this.doubtfulUntil : Number.POSITIVE_INFINITY;
      if (outcome === 'done') this.lastBeganAt = Math.max(this.lastBeganAt, beganAt);
      if (isExact) this.exactlyBefore = Math.max(this.exactlyBefore, beganAt);
    };
  }

  /** Returns true if a write that was acknowledged at this time must be gone after the heal. */
  mustErase(acknowledgedAt: number): boolean {
    return acknowledgedAt < this.exactlyBefore || this.mustEraseMade(acknowledgedAt);
  }

  /** Returns true if every clock must have dated a version that was made at this time before a flush. */
  mustEraseMade(madeAt: number): boolean {
    return madeAt < this.lastBeganAt - this.clocksOffMs;
  }

  /** Returns true if a flush may have deleted a version that was made at this time. */
  mayErase(madeAt: number): boolean {
    return this.underWay > 0 || madeAt <= this.doubtfulUntil;
  }

  /**
   * The same for a change of a counter or collection. A node that has missed a flush may build on the flushed
   * value at any later time. The change then goes with that value, so no majority may acknowledge it.
   */
  mayEraseChange(sentAt: number): boolean {
    return sentAt <= this.settledAt;
  }
}
