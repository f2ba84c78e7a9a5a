import type { Clock } from './environment.js';

/**
 * The time budget for slices of long work in one turn of the event loop, in ms. The last slice can overrun
 * it.
 */
const TURN_MS = 8;

/**
 * Runs long work in slices of a few milliseconds, and yields to the event loop when a turn's budget is used
 * up.
 */
export class LongWork {
  private readonly waiting: (() => void)[] = [];
  private isRunning = false;

  constructor(private readonly clock: Pick<Clock, 'elapsed' | 'defer'>) {}

  /** Queues a slice of work for a later turn, behind the slices that are already queued. */
  soon(piece: () => void): void {
    this.waiting.push(piece);
    if (this.waiting.length === 1 && !this.isRunning) this.clock.defer(this.turn);
  }

  /** Visits the items in order, `atOnce` items per slice. The first slice runs immediately. */
  each<T>(
    items: readonly T[],
    atOnce: number,
    visit: (item: T, index: number) => void,
    done: () => void,
  ): void {
    const from = (start: number): void => {
      const end = Math.min(items.length, start + atOnce);
      for (let i = start; i < end; i++) visit(items[i], i);
      if (end === items.length) done();
      else this.soon(() => from(end));
    };
    from(0);
  }

  private readonly turn = (): void => {
    const end = this.clock.elapsed() + TURN_MS;
    this.isRunning = true;
    do this.waiting.shift()!();
    while (this.waiting.length > 0 && this.clock.elapsed() < end);
    this.isRunning = false;
    if (this.waiting.length > 0) this.clock.defer(this.turn);
  };
}
