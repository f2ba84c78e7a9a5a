import { droppedRange, elementRange, parseDroppedKey, type RecordStore } from '../records/index.js';

/** Rows that go with one group commit. */
const ROWS_AT_ONCE = 512;

/**
 * Deletes the rows of large collections that are no more: some with each group commit, so that a million of them hold nobody up. What a crash
 * leaves goes with the next body that is dropped.
 */
export class DroppedBodies {
  private isBusy = false;
  private isAsked = false;

  constructor(private readonly store: RecordStore) {
    store.bodies.onDropped = () => this.start();
  }

  start(): void {
    this.isAsked = true;
    if (!this.isBusy) this.nextBody();
  }

  /** The rows to be dropped are in the log, and an iterator finds them, once all is settled. */
  private nextBody(): void {
    this.isBusy = true;
    this.isAsked = false;
    this.store.whenSettled((failure) => {
      if (failure !== null) return this.end(false);
      const staged = new Set(this.store.bodies.staged);
      const iterator = this.store.iterate({ ...droppedRange(), keysOnly: true });
      iterator.next(staged.size + 1, (error, rows) => {
        const row = rows.find(({ key }) => !staged.has(key.latin1Slice()));
        iterator.close(() => {
          if (error !== null || row === undefined) this.end(error === null && this.isAsked);
          else this.clear(row.key);
        });
      });
    });
  }

  private clear(dropped: Buffer): void {
    const iterator = this.store.iterate({ ...elementRange(parseDroppedKey(dropped)), keysOnly: true });
    const step = (): void => {
      iterator.next(ROWS_AT_ONCE, (error, rows, finished) => {
        for (const { key } of rows) this.store.putRow(key, null);
        if (error === null && finished) this.store.putRow(dropped, null);
        const isOver = error !== null || finished;
        if (isOver) iterator.close(() => this.next(error));
        else
          this.store.whenSettled((failure) =>
            failure === null ? step() : iterator.close(() => this.end(false)),
          );
      });
    };
    step();
  }

  private next(error: Error | null): void {
    if (error === null) this.nextBody();
    else this.end(false);
  }

  private end(goesOn: boolean): void {
    this.isBusy = false;
    if (goesOn) this.nextBody();
  }
}
