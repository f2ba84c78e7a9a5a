/** Keys that are noted at most. At the bound all keys count as changed for the scripts under way. */
const MAX_KEYS = 10_000;

/**
 * The keys that have changed while scripts of tracking clients are under way in a cluster. A script's reads
 * are known only when it has ended, and the news of a change may be here before that.
 */
export class RecentChanges {
  /** Counts changes. */
  private moment = 0;
  private allChangedAt = 0;
  private readonly changedAt = new Map<string, number>();
  private scripts = 0;

  get isNoting(): boolean {
    return this.scripts > 0;
  }

  /** A script begins. The result is for `hasChanged`. */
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
