import {
  type CommandRow,
  type CommandTable,
  type LatencyHistogram,
  latencyHistogram,
  percentile,
} from '../../execution/table/index.js';

const SAMPLE_EVERY_MS = 1000;
/** Latencies are those of the last so many seconds, which makes a p99.9 of a thousand requests, */
const LATENCY_SAMPLES = 10;
/** and rates of the last so many: what happens is to be seen as it happens. */
const RATE_SAMPLES = 2;

export const KINDS = ['read', 'write'] as const;
export type Kind = (typeof KINDS)[number];

/**
 * Of commands with keys that do not wait for elements, as their clients felt it: waits for replicas included.
 */
export interface Work {
  readonly perSecond: number;
  readonly histogram: LatencyHistogram;
}

interface Sample {
  readonly at: number;
  readonly calls: Readonly<Record<Kind, number>>;
  readonly histograms: Readonly<Record<Kind, LatencyHistogram>>;
}

/**
 * What the clients of this node have asked for lately. The hot path only counts; this looks at the counts
 * once a second.
 */
export class RecentLoad {
  private samples: Sample[] = [];

  /** To be called some times a second. `now`: ms of a clock that only goes on. */
  sample(table: CommandTable, now: number): void {
    const last = this.samples.at(-1);
    if (last !== undefined && now - last.at < SAMPLE_EVERY_MS) return;
    const sample = sampled(table, now);
    // CONFIG RESETSTAT lets all counts begin again.
    if (last !== undefined && KINDS.some((kind) => sample.calls[kind] < last.calls[kind])) this.samples = [];
    this.samples.push(sample);
    if (this.samples.length > LATENCY_SAMPLES + 1) this.samples.shift();
  }

  of(kind: Kind): Work {
    const [first] = this.samples;
    const last = this.samples.at(-1);
    const before = this.samples.at(-1 - RATE_SAMPLES) ?? first;
    if (last === undefined || last === before) return { perSecond: 0, histogram: latencyHistogram() };
    return {
      perSecond: ((last.calls[kind] - before.calls[kind]) * 1000) / (last.at - before.at),
      histogram: last.histograms[kind].map((calls, bucket) => calls - first.histograms[kind][bucket]),
    };
  }
}

/** p50, p99 and p99.9, ms. */
export function percentilesMs(histogram: LatencyHistogram): [p50: number, p99: number, p999: number] {
  const [p50, p99, p999] = [50, 99, 99.9].map((percent) => percentile(histogram, percent) / 1000);
  return [p50, p99, p999];
}

/** Its time is that of the cluster: not of one that waits until somebody brings an element. */
export function isTimed({ hasKeys, spec }: CommandRow): boolean {
  return hasKeys && !spec.flags.includes('blocking');
}

export function kindOf({ isWrite }: CommandRow): Kind {
  return isWrite ? 'write' : 'read';
}

function sampled(table: CommandTable, at: number): Sample {
  const calls = { read: 0, write: 0 };
  const histograms = { read: latencyHistogram(), write: latencyHistogram() };
  for (const row of table.everyRow()) {
    if (row.calls === 0 || !isTimed(row)) continue;
    const kind = kindOf(row);
    const sum = histograms[kind];
    for (let bucket = 0; bucket < sum.length; bucket++) {
      sum[bucket] += row.histogram[bucket];
      calls[kind] += row.histogram[bucket];
    }
  }
  return { at, calls, histograms };
}
