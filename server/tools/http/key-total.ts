import type { ServerContext } from '../../call/index.js';
import type { NodeReport } from '../../monitoring/stats/index.js';

/** How long an overview waits for the total, in ms. A node that hangs or counts anew takes longer. */
const TOTAL_WAIT_MS = 2000;

type Reports = readonly (NodeReport | undefined)[];

/**
 * Counts the keys of all databases, as DBSIZE does at level ONE. That needs no majority, and unlike a count
 * by the leaders it never holds up writers.
 */
export class TotalKeyCounter {
  /** The count that is under way. Overviews share it, so that slow counts do not pile up. */
  private counting: Promise<number | null> | undefined;

  constructor(private readonly server: ServerContext) {}

  /** Resolves with null if some keys cannot be counted in time. */
  count(reporting: Promise<Reports>): Promise<number | null> {
    this.counting ??= reporting
      .then((reports) => this.sum(reports))
      .finally(() => {
        this.counting = undefined;
      });
    const { promise: late, resolve } = Promise.withResolvers<null>();
    const timer = setTimeout(resolve, TOTAL_WAIT_MS, null);
    return Promise.race([this.counting, late]).finally(() => clearTimeout(timer));
  }

  private async sum(reports: Reports): Promise<number | null> {
    const { keyspace, settings } = this.server;
    let total = 0;
    for (let db = 0; db < settings.values.databases; db++) {
      // The first database is always asked for, so that a missing replica gives no total instead of 0.
      if (db > 0 && !reports.some((report) => report && (report.databases?.includes(db) ?? true))) continue;
      const keys = await new Promise<number | null>((resolve) =>
        keyspace.walks().size(db, (failure, size) => resolve(failure === null ? size : null)),
      );
      if (keys === null) return null;
      total += keys;
    }
    return total;
  }
}
