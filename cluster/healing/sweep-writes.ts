import type { RecordEntry } from '../../storage/records/index.js';
import { UnreadablePage } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import { type Coordinator, type Operation, type Request, RequestKeys } from '../replication/index.js';
import { DEFAULT, type Level } from '../ring/index.js';
import type { Failure } from '../rpc/index.js';

/** Maximum number of concurrent sweep writes. Further ones are refused, and the sweeper retries them. */
const MOST_UNDER_WAY = 512;

type Write = (operation: Operation, now: number) => void;

/**
 * Runs ordinary replicated writes on behalf of the sweeper, for changes that each replica cannot make by
 * itself.
 */
export class SweepWrites {
  private underWay = 0;

  constructor(
    private readonly clock: Clock,
    readonly coordinator: Coordinator,
  ) {}

  /**
   * Starts a write, or returns false if too many are under way. `ended` is told whether the write was made
   * and acknowledged.
   */
  begin(
    { db, slot, key }: Pick<RecordEntry, 'db' | 'slot' | 'key'>,
    write: Write,
    ended?: (isDone: boolean) => void,
  ): boolean {
    if (this.underWay === MOST_UNDER_WAY) return false;
    this.underWay++;
    const request: SweepWrite = new SweepWrite(this.clock.now(), write, (failure) => {
      this.underWay--;
      ended?.(failure === null && request.isMade);
    });
    request.keys.add(db, slot, key);
    this.coordinator.begin(request);
    return true;
  }
}

class SweepWrite implements Request {
  readonly keys = new RequestKeys();
  readonly isWrite = true;
  readonly serial = false;
  readonly isSweep = true;
  readonly readLevel: Level = DEFAULT;
  readonly writeLevel: Level = DEFAULT;
  isMade = false;

  constructor(
    public now: number,
    private readonly write: Write,
    readonly finish: (failure: Failure | null) => void,
  ) {}

  run(operation: Operation): void {
    try {
      this.write(operation, this.now);
      this.isMade = true;
    } catch (error) {
      // An unreadable page leaves the record unchanged. It will be repaired, and the expiry index brings the
      // sweeper back to it.
      if (!(error instanceof UnreadablePage)) throw error;
    }
  }
}
