import type { Load } from './loads.js';
import type { Figures } from './measure.js';
import { table, whole } from './report.js';

/** What a load came to on each system: first Redis, then others, then RingKV on one node and on three. */
export interface LoadResult {
  readonly load: Pick<Load, 'title' | 'marks'>;
  readonly figures: readonly Figures[];
}

/** Requests a second of all systems, as shares of Redis's where they are ours. A share below its mark is bold. */
export function speedTable(systems: readonly string[], results: readonly LoadResult[]): string {
  const own = systems.length - 2;
  const heads = [
    'requests/s',
    ...systems.slice(0, own),
    ...systems.slice(own).flatMap((name) => [name, 'of Redis']),
    'p99 ms',
    'CPU µs a request',
  ];
  return table(
    heads,
    results.map(({ load, figures }) => {
      const rates = figures.map(({ throughput }) => whole(throughput));
      const shares = [own, own + 1].flatMap((place, i) => [
        rates[place],
        share(figures[place].throughput / figures[0].throughput, load.marks?.[i]),
      ]);
      const three = [figures[0], figures[own], figures[own + 1]];
      const [slowest, cpu] = [three.map(({ p99 }) => p99.toFixed(1)), three.map(({ cpu }) => cpu.toFixed(1))];
      return [load.title, ...rates.slice(0, own), ...shares, slowest.join(', '), cpu.join(', ')];
    }),
  );
}

/** A single figure, and its mark. */
export interface Fact {
  readonly what: string;
  readonly result: string;
  readonly mark: string;
  readonly isReached: boolean;
}

export function factTable(facts: readonly Fact[]): string {
  const rows = facts.map(({ what, result, mark, isReached }) => [
    what,
    isReached ? result : `**${result}**`,
    mark,
  ]);
  return table(['what', 'result', 'to reach'], rows);
}

export function share(ratio: number, mark: number | undefined): string {
  const text = ratio.toFixed(2);
  if (mark === undefined) return text;
  return `${ratio < mark ? `**${text}**` : text} (${mark.toFixed(2)})`;
}
