import { SLOTS } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import type { KeyReader, Pulled } from './key-reader.js';

/** A snapshot from which nothing is pulled for so long is closed, ms. */
const FORGOTTEN_MS = 600_000;
/** Members are told so often that their views are still needed, ms. */
const KEEP_EVERY_MS = 5000;
/** A node that serves fewer records a second has time for the snapshot beside them. */
const FEW_SERVED = 200;
/** Of a batch and its consumer no more counts as work, ms: the rest was waiting. */
const LONGEST_WORK_MS = 25;

export interface SnapshotHost {
  readonly clock: Clock;
  /** Records read and written for clients so far. */
  readonly served: () => number;
  /** Of a busy node's time, in percent. */
  readonly share: () => number;
  /** Tells all members that hold a view. */
  readonly tell: (ask: 'keep' | 'close') => void;
}

/** All keys of one moment, pulled in batches. It closes itself after the last batch and after a failure. */
export class Snapshot {
  /** Why nothing more can be pulled; null while it is open. */
  private ended: string | null = null;
  private waiting: Pulled | null = null;
  /** When the last batch was begun, and what had been served by then. */
  private pulledMs: number;
  private served: number;
  private keptMs: number;

  constructor(
    private readonly host: SnapshotHost,
    private readonly reader: KeyReader,
    /** The moment, Unix ms. */
    readonly now: number,
    /** Members that took no part. A write is missing if all nodes that have it are among them. */
    readonly absent: readonly string[],
  ) {
    this.pulledMs = host.clock.elapsed();
    this.keptMs = this.pulledMs;
    this.served = host.served();
  }

  /** How much has been pulled, from 0 to 1. */
  get progress(): number {
    return this.reader.slots / SLOTS;
  }

  /**
   * Gives the next batch, never before it returns; one call at a time. A batch may be empty, and has at most about a megabyte and one more key. Keys
   * come in the order of their slots, so databases alternate. A failure is an error line without the `-`.
   */
  next(done: Pulled): void {
    const { clock } = this.host;
    if (this.ended !== null) return clock.defer(() => done(this.ended, [], false));
    this.waiting = done;
    const restMs = this.restMs();
    if (restMs === 0) clock.defer(() => this.pull());
    else clock.setTimer(restMs, () => this.pull());
  }

  /** Frees the views on all nodes. A `next` under way gets the reason. It may be called again. */
  close(reason = 'ERR the snapshot was closed'): void {
    if (this.ended !== null) return;
    this.ended = reason;
    this.host.tell('close');
    this.reader.close();
    const { waiting } = this;
    this.waiting = null;
    if (waiting !== null) this.host.clock.defer(() => waiting(reason, [], false));
  }

  tick(elapsedMs: number): void {
    if (elapsedMs - this.pulledMs > FORGOTTEN_MS && this.waiting === null)
      this.close(
        `ERR the snapshot was closed, because nothing was read for ${FORGOTTEN_MS / 60_000} minutes`,
      );
    else if (elapsedMs - this.keptMs >= KEEP_EVERY_MS) {
      this.keptMs = elapsedMs;
      this.host.tell('keep');
    }
  }

  /** Beside clients the snapshot and its consumer take only their share of the time. */
  private restMs(): number {
    const { clock, served, share } = this.host;
    const tookMs = clock.elapsed() - this.pulledMs;
    if ((served() - this.served) * 1000 <= FEW_SERVED * tookMs) return 0;
    return (Math.min(tookMs, LONGEST_WORK_MS) * (100 - share())) / share();
  }

  private pull(): void {
    if (this.ended !== null) return;
    this.pulledMs = this.host.clock.elapsed();
    this.served = this.host.served();
    this.reader.next((failure, keys, finished) => {
      const { waiting } = this;
      this.waiting = null;
      if (failure !== null) this.close(failure);
      else if (finished) this.close();
      waiting?.(failure, keys, finished);
    });
  }
}
