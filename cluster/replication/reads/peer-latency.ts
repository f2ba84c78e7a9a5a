/** Latencies below this have one histogram bucket per ms. Longer ones have four buckets per doubling. */
const EXACT_MS = 16;
const EXACT_BITS = 4;
const SUB_BUCKETS = 4;
const BUCKETS = EXACT_MS + 12 * SUB_BUCKETS;
/**
 * Once the histogram holds this many samples, the next refresh halves all counts, so that recent answers
 * weigh more.
 */
const WINDOW = 2048;
/** The fewest samples from which a 99th percentile is computed. */
const ENOUGH = 100;
/** The percentile is recomputed after this many answers. */
const REFRESH_EVERY = 64;
/** The latency that is assumed for a replica with too few samples, in ms. */
const UNKNOWN_MS = 50;
/**
 * The lower bound for a replica's estimated latency, in ms. Shorter delays come from the scheduler, and a
 * second request would cost more than it saves.
 */
const FLOOR_MS = 5;

/** Estimates the 99th percentile of one replica's latency, with a fixed-size logarithmic histogram. */
class ReplicaLatency {
  p99 = UNKNOWN_MS;
  private readonly counts = new Uint32Array(BUCKETS);
  private total = 0;
  private untilRefresh = ENOUGH;

  add(ms: number): void {
    this.counts[bucketOf(ms)]++;
    this.total++;
    if (--this.untilRefresh > 0) return;
    this.untilRefresh = REFRESH_EVERY;
    if (this.total >= WINDOW) this.age();
    this.p99 = Math.max(FLOOR_MS, this.percentile());
  }

  /** Returns the upper bound of the bucket that contains the 99th percentile, in ms. */
  private percentile(): number {
    let above = this.total / 100;
    let bucket = BUCKETS - 1;
    while (bucket > 0 && above >= this.counts[bucket]) above -= this.counts[bucket--];
    return upperEnd(bucket);
  }

  private age(): void {
    this.total = 0;
    for (let i = 0; i < BUCKETS; i++) {
      this.counts[i] >>= 1;
      this.total += this.counts[i];
    }
  }
}

/**
 * Tracks each replica's read latency, and which replicas are currently late. It allocates no memory per
 * answer.
 */
export class PeerLatency {
  /** True if any replica is late, so that reads should reorder the replicas that they ask. */
  anyLate = false;
  private readonly replicas: (ReplicaLatency | undefined)[] = [];
  private readonly late: boolean[] = [];

  /** Records that the replica answered after `ms`, and clears its late flag. */
  answered(replica: number, ms: number): void {
    let latency = this.replicas[replica];
    if (latency === undefined) {
      latency = new ReplicaLatency();
      this.replicas[replica] = latency;
    }
    latency.add(ms);
    if (this.anyLate) this.clearLate(replica);
  }

  /** Returns how long to wait for the replica's answer before it counts as late, in ms. */
  patience(replica: number): number {
    return this.replicas[replica]?.p99 ?? UNKNOWN_MS;
  }

  /** Marks a replica whose answer is overdue. Until it answers again, reads prefer other replicas. */
  markLate(replica: number): void {
    this.late[replica] = true;
    this.anyLate = true;
  }

  /** Clears the replica's late flag, because it has answered, is down, or its requests have timed out. */
  clearLate(replica: number): void {
    if (this.late[replica] !== true) return;
    this.late[replica] = false;
    this.anyLate = this.late.includes(true);
  }

  isLate(replica: number): boolean {
    return this.late[replica] === true;
  }
}

function bucketOf(ms: number): number {
  if (ms < EXACT_MS) return Math.max(0, ms);
  const power = 31 - Math.clz32(ms);
  const sub = (ms >> (power - 2)) & (SUB_BUCKETS - 1);
  return Math.min(BUCKETS - 1, EXACT_MS + (power - EXACT_BITS) * SUB_BUCKETS + sub);
}

/** Returns the longest latency that falls into the bucket, in ms. */
function upperEnd(bucket: number): number {
  if (bucket < EXACT_MS) return bucket;
  const power = EXACT_BITS + Math.floor((bucket - EXACT_MS) / SUB_BUCKETS);
  const sub = (bucket - EXACT_MS) % SUB_BUCKETS;
  return 2 ** power + (sub + 1) * 2 ** (power - 2) - 1;
}
