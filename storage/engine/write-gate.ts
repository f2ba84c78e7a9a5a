import type { Done } from './engine.js';

interface Waiting {
  readonly write: (done: Done) => void;
  readonly done: Done;
}

/**
 * Runs writes one at a time, and after a failed write refuses more until the log is repaired. RocksDB would
 * append after the partly written record, and on recovery would skip the rest of that block, losing those
 * later writes.
 */
export class WriteGate {
  private readonly waiting: Waiting[] = [];
  private busy = false;
  private broken: Error | null = null;
  private whenIdle: (() => void) | null = null;

  /**
   * `mend` repairs the log or reports an error. After a failed write, it is called before each write until it
   * succeeds.
   */
  constructor(private readonly mend: (done: Done) => void) {}

  pass(write: (done: Done) => void, done: Done): void {
    this.waiting.push({ write, done });
    this.next();
  }

  /** Resolves when no write is running or queued. */
  idle(): Promise<void> {
    if (!this.busy) return Promise.resolve();
    return new Promise((resolve) => (this.whenIdle = resolve));
  }

  private next(): void {
    if (this.busy) return;
    const one = this.waiting.shift();
    if (one === undefined) {
      this.whenIdle?.();
      return;
    }
    this.busy = true;
    if (this.broken === null) this.start(one);
    else this.mend((error) => (error === null ? this.start(one) : this.end(one, this.broken)));
  }

  private start(one: Waiting): void {
    this.broken = null;
    one.write((error) => this.end(one, error));
  }

  private end(one: Waiting, error: Error | null): void {
    this.broken = error;
    this.busy = false;
    one.done(error);
    this.next();
  }
}
