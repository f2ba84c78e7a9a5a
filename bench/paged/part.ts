import type { Store } from './stores.js';

export interface Trial {
  readonly store: Store;
  /** Of the store's first node. */
  readonly port: number;
  /** Elements of the largest collections. */
  readonly size: number;
  /** Of each load. */
  readonly seconds: number;
  /** Fills this row's cell with the figure, or with the error. */
  cell(row: string, figure: () => Promise<string>): Promise<void>;
}

/** Some rows of the table. Each part gets new servers. */
export interface Part {
  /** Left out: every store takes it. */
  readonly needs?: 'RingKV' | 'a cluster';
  run(trial: Trial): Promise<void>;
}

export function inMs(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}
