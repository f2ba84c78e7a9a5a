/** A peer's report waits for this node's own change for one to two such periods, ms. */
const PERIOD_MS = 500;
/** So many keys are kept in a period. Reports of further ones are passed on at once. */
const MOST_KEYS = 100_000;

/**
 * In an unsharded cluster every replica reports the keys of a step. A broadcast should name them once and together,
 * which it does when this node applies the step. A peer's report counts only if no such change comes at about its time.
 */
export class PeerEchoes {
  // The keys of this period, and those of the one before.
  private applied = [new Set<string>(), new Set<string>()];
  private reported = [new Set<string>(), new Set<string>()];
  private endsMs = 0;

  noteApplied(key: string): void {
    for (const keys of this.reported) keys.delete(key);
    if (this.applied[0].size < MOST_KEYS) this.applied[0].add(key);
  }

  /** False: the report has to be passed on at once. */
  absorbs(key: string): boolean {
    if (this.applied.some((keys) => keys.has(key))) return true;
    if (this.reported[0].size >= MOST_KEYS) return false;
    this.reported[0].add(key);
    return true;
  }

  /** The reported keys that this node has not changed in time. */
  takeOverdue(elapsedMs: number): Iterable<string> {
    if (elapsedMs < this.endsMs) return [];
    this.endsMs = elapsedMs + PERIOD_MS;
    const overdue = this.reported[1];
    this.applied = [new Set(), this.applied[0]];
    this.reported = [new Set(), this.reported[0]];
    return overdue;
  }
}
