/** A peer's report waits for this node's own change for one to two such periods, ms. */
const PERIOD_MS = 500;
/** So many keys are kept in a period. Reports of further ones are passed on at once. */
const MOST_KEYS = 100_000;

/** Counts by key: those of this period, and those of the one before. */
type Counts = readonly [Map<string, number>, Map<string, number>];

/**
 * In an unsharded cluster every replica reports the keys of a step. A broadcast should name them once and
 * together, which it does when this node applies the step. That change cancels one report of each peer.
 */
export class PeerEchoes {
  private expected: Counts = [new Map(), new Map()];
  private reported: Counts = [new Map(), new Map()];
  private endsMs = 0;

  noteApplied(key: string, peers: number): void {
    for (let i = 0; i < peers; i++) if (!takeOne(this.reported, key)) addOne(this.expected, key);
  }

  /** False: the report has to be passed on at once. */
  absorbs(key: string): boolean {
    return takeOne(this.expected, key) || addOne(this.reported, key);
  }

  /** The reported keys that this node has not changed in time. */
  takeOverdue(elapsedMs: number): Iterable<string> {
    if (elapsedMs < this.endsMs) return [];
    this.endsMs = elapsedMs + PERIOD_MS;
    const overdue = this.reported[1];
    this.expected = [new Map(), this.expected[0]];
    this.reported = [new Map(), this.reported[0]];
    return overdue.keys();
  }
}

function addOne([counts]: Counts, key: string): boolean {
  if (counts.size >= MOST_KEYS) return false;
  counts.set(key, (counts.get(key) ?? 0) + 1);
  return true;
}

function takeOne(periods: Counts, key: string): boolean {
  const counts = periods.findLast((period) => period.has(key));
  if (counts === undefined) return false;
  const left = counts.get(key)! - 1;
  if (left > 0) counts.set(key, left);
  else counts.delete(key);
  return true;
}
