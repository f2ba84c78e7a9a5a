import type { Clock } from '../environment.js';
import type { Progress } from '../rpc/index.js';
import type { Operation } from './operation.js';

const TOO_LATE = 'NOQUORUM earlier writes to its slot took too long; the write was not applied';

/** Has a coordinator's operations keep their `WriteOrder`. A write that runs as soon as it is begun, as most do, never gets a place there. */
export class Sequencer {
  constructor(
    private readonly clock: Clock,
    private readonly progress: Progress,
    /** One of the things that an operation waited for is there. */
    private readonly fetched: (operation: Operation) => void,
  ) {}

  /** Before anything is fetched. */
  begins(operation: Operation): void {
    if (operation.order?.has(operation.places[0].slot)) this.waits(operation);
  }

  /** After it was begun. */
  waits(operation: Operation): void {
    if (operation.order !== undefined) operation.place ??= operation.order.enter(operation.places[0].slot);
  }

  /** Just before it runs. True: an earlier write has yet to, and it goes on by itself. */
  holdsBack(operation: Operation): boolean {
    const { place, request } = operation;
    if (place === null || place.ahead === null) return false;
    operation.pending = 1;
    place.goOn = () => {
      // It may have waited for a long command, and goes on as if it had come only now.
      request.now = this.clock.now();
      if (request.incoming !== undefined && operation.deadline <= this.progress.cutoff())
        operation.failure ??= TOO_LATE;
      this.fetched(operation);
    };
    return true;
  }

  /** It runs now, or never will. */
  ends(operation: Operation): void {
    if (operation.place !== null) operation.order!.leave(operation.place, this.clock);
    operation.order = undefined;
    operation.place = null;
  }
}
