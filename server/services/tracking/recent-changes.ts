/**
 * The most changed keys that are recorded. Beyond that, all keys count as changed for the running scripts.
 */
const MAX_KEYS = 10_000;

/**
 * The keys that have changed while scripts of tracking clients run in a cluster. A script's reads are known
 * only when it ends, and the report of a change may arrive before that.
 */
export class RecentChanges {
  /** A logical clock that advances with each recorded change. */
  private moment = 0;
  private allChangedAt = 0;
  private readonly changedAt = new Map<string, number>();
  private scripts = 0;

  get isNoting(): boolean {
    return this.scripts > 0;
  }

  /** Registers a script that starts. Returns the value to pass to `hasChanged` as `since`. */
  begin(): number {
    this.scripts++;
    return this.moment;
  }

  end(): void {
    if (--this.scripts === 0) this.changedAt.clear();
  }

  add(key: string): void {
    if (this.scripts === 0) return;
    if (this.changedAt.size < MAX_KEYS) this.changedAt.set(key, ++this.moment);
    else this.addAll();
  }

  addAll(): void {
    this.allChangedAt = ++this.moment;
    this.changedAt.clear();
  }

  hasChanged(key: string, since: number): boolean {
    return (this.changedAt.get(key) ?? this.allChangedAt) > since;
  }
}
