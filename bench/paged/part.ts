import type { DataSets } from './data-sets.js';
import type { Store } from './stores.js';

/** What one row has measured in one store. */
export interface Figure {
  readonly text: string;
  /** Per second. The table compares it with that of Kvrocks. */
  readonly rate?: number;
}

/** `signal` is aborted when the row has had its time. */
export type Measure = (signal: AbortSignal) => Promise<Figure>;

export interface Trial {
  readonly store: Store;
  /** Of the store's first node. */
  readonly port: number;
  /** Multiplies every size. */
  readonly scale: number;
  /** Of each load. */
  readonly seconds: number;
  readonly data: DataSets;
  /** Fills this row's cell with the figure, or with the failure. It never rejects. */
  cell(row: string, measure: Measure): Promise<void>;
}

/** Some rows of the table. */
export type Part = (trial: Trial) => Promise<void>;

export function inMs(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

export function inBytes(bytes: number): string {
  if (bytes < 1000) return `${bytes.toFixed(0)} B`;
  const [unit, size] = bytes < 1e6 ? ['KB', bytes / 1e3] : ['MB', bytes / 1e6];
  return `${Number(size.toFixed(size < 10 ? 1 : 0))} ${unit}`;
}
