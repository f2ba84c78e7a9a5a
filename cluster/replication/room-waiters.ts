import type { Clock } from '../environment.js';
import type { Operation } from './operation.js';

const NO_ROOM =
  'NOQUORUM the needed replicas are overloaded and did not accept the write in time: try again later; the write was not applied';
/** The most waiting writes that are resumed in one turn of the event loop. */
const AT_ONCE = 256;

/**
 * Writes that have not run yet, because a disk or a peer that they need has no room. Admission control on
 * their clients' nodes bounds their number.
 */
export class RoomWaiters {
  private readonly waiting = new Set<Operation>();
  private isPlanned = false;

  constructor(
    private readonly clock: Clock,
    private readonly lacksRoom: (operation: Operation) => boolean,
    private readonly goOn: (operation: Operation) => void,
  ) {}

  /** Returns true if the write must wait for room. It is then resumed later through `goOn`. */
  delays(operation: Operation): boolean {
    if (!this.lacksRoom(operation)) return false;
    operation.pending = 1;
    this.waiting.add(operation);
    return true;
  }

  /** Schedules a check of the waiting writes, because there may be room again. */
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
