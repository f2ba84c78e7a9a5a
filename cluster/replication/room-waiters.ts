import type { Clock } from '../environment.js';
import type { Operation } from './operation.js';

const NO_ROOM = 'NOQUORUM the needed replicas have stopped taking writes; the write was not applied';
/** Writes that go on in one turn of the event loop. */
const AT_ONCE = 256;

/**
 * Writes that have not run yet, because a disk or a peer that they need has no room. The admission on their clients'
 * nodes bounds how many there are.
 */
export class RoomWaiters {
  private readonly waiting = new Set<Operation>();
  private isPlanned = false;

  constructor(
    private readonly clock: Clock,
    private readonly lacksRoom: (operation: Operation) => boolean,
    private readonly goOn: (operation: Operation) => void,
  ) {}

  /** True: the write waits, and `goOn` follows. */
  delays(operation: Operation): boolean {
    if (!this.lacksRoom(operation)) return false;
    operation.pending = 1;
    this.waiting.add(operation);
    return true;
  }

  /** There may be room again. */
  wake(): void {
    if (this.waiting.size === 0 || this.isPlanned) return;
    this.isPlanned = true;
    this.clock.defer(() => this.letIn());
  }

  /** Fails the writes whose deadline is at `cutoff` or before, and returns their number. */
  expire(cutoff: number): number {
    let late = 0;
    for (const operation of this.waiting) {
      if (operation.deadline > cutoff) continue;
      late++;
      operation.failure ??= NO_ROOM;
      this.release(operation);
    }
    return late;
  }

  private letIn(): void {
    this.isPlanned = false;
    let left = AT_ONCE;
    for (const operation of this.waiting) {
      if (this.lacksRoom(operation)) continue;
      if (left-- === 0) return this.wake();
      this.release(operation);
    }
  }

  private release(operation: Operation): void {
    this.waiting.delete(operation);
    // Relative expiries count from the moment at which the write runs.
    operation.request.now = this.clock.now();
    this.goOn(operation);
  }
}
