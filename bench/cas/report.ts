import { median } from '../measure.js';
import { table, whole } from '../report.js';
import type { CasFigures } from './load.js';

/** The rounds of both systems under one load, in the same order. */
export interface CasRow {
  readonly work: string;
  readonly ours: readonly CasFigures[];
  readonly peers: readonly CasFigures[];
}

export function casTable(peer: string, rows: readonly CasRow[]): string {
  const heads = ['load', 'writes/s', `times ${peer}`, 'p99, ms (etcd)', 'processor µs (etcd)'];
  return table(heads, rows.map(cellsOf));
}

function cellsOf({ work, ours, peers }: CasRow): string[] {
  const medians = (field: keyof CasFigures): string[] =>
    [ours, peers].map((runs) => whole(median(runs.map((run) => run[field]))));
  const both = (field: keyof CasFigures): string => `${medians(field)[0]} (${medians(field)[1]})`;
  const ratio = median(ours.map(({ successes }, round) => successes / peers[round].successes));
  return [work, medians('successes')[0], ratio.toFixed(2), both('p99'), both('cpu')];
}
