import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { residentMB, within } from '../measure.js';
import { say, table, whole } from '../report.js';
import type { Met } from './bystander.js';
import { inMs, type Measure } from './part.js';
import { hasDied, type Store } from './stores.js';

export const PEER = 'Kvrocks';
const SHOWN_ERROR = 120;
/** Written to `clear_refs`, it resets the peak resident size (proc(5)). */
const RESET_PEAK = '5';

/**
 * Measures the cells of the table, and prints each. A cell that fails says why, and the next one gets running
 * servers.
 */
export class Cells {
  /** By the names of rows, then of columns. */
  private readonly texts = new Map<string, Record<string, string>>();
  private readonly peerRates = new Map<string, number>();

  constructor(
    /** The longest time for one cell, ms. */
    private readonly limitMs: number,
    /** No cell is measured beyond this time, by `performance.now`. */
    private readonly endMs: number,
  ) {}

  get isTimeUp(): boolean {
    return performance.now() >= this.endMs;
  }

  async measure(row: string, column: string, store: Store, measure: Measure): Promise<void> {
    if (this.isTimeUp) return this.fail(row, column, new Error('the run has had its time'));
    const limitMs = Math.min(this.limitMs, this.endMs - performance.now());
    const ended = new AbortController();
    let isBusy = false;
    try {
      const text = await within(limitMs, this.observed(row, column, store, measure, ended.signal));
      isBusy = text === undefined;
      if (text === undefined) throw new Error(`no end within ${inMs(limitMs)}`);
      this.note(row, column, text);
    } catch (error) {
      this.fail(row, column, (await hasDied(store)) ? new Error('a server has died') : (error as Error));
    }
    ended.abort();
    if (!this.isTimeUp && (isBusy || store.processes().some(({ running }) => !running)))
      await store.restart().catch((error) => say(`${column} does not start again: ${error}`));
  }

  fail(row: string, column: string, { message }: Error): void {
    if (column !== PEER) process.exitCode = 1;
    const printable = message.slice(0, SHOWN_ERROR).replace(/[^ -{]+/g, ' ');
    this.note(row, column, `failed: ${printable.trim()}`);
  }

  table(columns: readonly string[]): string {
    const rows = [...this.texts].map(([row, texts]) => [row, ...columns.map((name) => texts[name] ?? '')]);
    return table(['work', ...columns], rows);
  }

  /** The figure, with another client's slowest GET and the largest peak of a process meanwhile. */
  private async observed(
    row: string,
    column: string,
    store: Store,
    measure: Measure,
    signal: AbortSignal,
  ): Promise<string> {
    const bystander = new Worker(new URL('./bystander.js', import.meta.url), { workerData: store.ports[0] });
    signal.addEventListener('abort', () => void bystander.terminate());
    await once(bystander, 'message');
    const answer = once(bystander, 'message');
    for (const { pid } of store.processes()) writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK);
    const { text, rate } = await measure(signal);
    bystander.postMessage('');
    const [{ slowestMs, errors }] = (await answer) as [Met];
    if (errors > 0) throw new Error(`${errors} GETs of another client have failed`);
    const peak = Math.max(...store.processes().map(({ pid }) => residentMB(pid, 'VmHWM')));
    const peerRate = this.peerRates.get(row);
    if (column === PEER && rate !== undefined) this.peerRates.set(row, rate);
    const share =
      rate === undefined || peerRate === undefined ? '' : `, ${(rate / peerRate).toFixed(2)} of ${PEER}`;
    return `${text}${share} (${inMs(slowestMs)}, ${whole(peak)} MB)`;
  }

  private note(row: string, column: string, text: string): void {
    this.texts.set(row, { ...this.texts.get(row), [column]: text });
    say(`${column}: ${row}: ${text}`);
  }
}
