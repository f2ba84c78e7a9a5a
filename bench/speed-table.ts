import type { Load } from './loads.js';
import type { Figures } from './measure.js';
import { table, whole } from './report.js';

/**
 * What a load came to on each system: first Redis, then others, then RingKV. undefined: a peer cannot do it.
 */
export interface LoadResult {
  readonly load: Pick<Load, 'title'>;
  readonly figures: readonly (Figures | undefined)[];
}

/** One node, three unsharded ones, and three in Dynamo mode; the first and the last also with `everysec`. */
export const RING_SYSTEMS = 5;

/**
 * Requests a second and processor time of all systems; the latency of the first and of RingKV. `more`:
 * further rows.
 */
export function speedTable(
  systems: readonly string[],
  results: readonly LoadResult[],
  more: readonly (readonly string[])[] = [],
): string {
  const rows = results.map(({ load, figures }) => {
    const latencies = [figures[0], ...figures.slice(-RING_SYSTEMS)].map((one) => one!.p99);
    return [
      load.title,
      ...figures.map((one) => (one === undefined ? '' : `${whole(one.throughput)} (${micros(one.cpu)})`)),
      latencies.some(Number.isNaN) ? '' : latencies.map((p99) => p99.toFixed(1)).join(', '),
    ];
  });
  return table(['requests/s (CPU µs)', ...systems, 'p99 ms'], [...rows, ...more.map((row) => [...row, ''])]);
}

function micros(cpu: number): string {
  return cpu < 10 ? cpu.toFixed(1) : whole(cpu);
}

/** A single figure. */
export type Fact = readonly [what: string, result: string];

export function factTable(facts: readonly Fact[]): string {
  return table(['what', 'result'], facts);
}
