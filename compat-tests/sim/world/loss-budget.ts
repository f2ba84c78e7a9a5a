/**
 * Limits how many machines may lose acknowledged data (by a lost disk, an unsynced log or an old backup)
 * between two full repairs. The limit must be below the number of copies of an acknowledged write; beyond
 * that the cluster guarantees nothing.
 */
export class LossBudget {
  private readonly forgetful = new Set<string>();
  private isWhole = true;

  /** `most` is the number of machines that may lose data between two full repairs. */
  constructor(private most: number) {}

  /**
   * Records that a machine is about to lose data. `goesOn` is false if it never returns. Returns false, and
   * records nothing, if the limit would be exceeded.
   */
  take(address: string, goesOn: boolean): boolean {
    if (!this.forgetful.has(address) && this.forgetful.size >= this.most) return false;
    this.forgetful.add(address);
    if (goesOn) this.isWhole = false;
    return true;
  }

  /** True if no machine that remains in the cluster has lost data since the last renewal. */
  get whole(): boolean {
    return this.isWhole;
  }

  /** Resets the budget, after every replica has been fully repaired. */
  renew(most = this.most): void {
    this.most = most;
    this.forgetful.clear();
    this.isWhole = true;
  }
}
