import type { RecordEntry } from '../../storage/records/index.js';
import { UnreadablePage } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import { type Coordinator, type Operation, type Request, RequestKeys } from '../replication/index.js';
import { DEFAULT, type Level } from '../ring/index.js';
import type { Failure } from '../rpc/index.js';

/** Keys that are written at once. At the bound the sweeper asks again. */
const MOST_UNDER_WAY = 512;

type Write = (operation: Operation, now: number) => void;

/** Ordinary writes that no client has asked for: what the sweeper cannot do on each replica by itself. */
export class SweepWrites {
  private underWay = 0;

  constructor(
    private readonly clock: Clock,
    readonly coordinator: Coordinator,
  ) {}

  /** False: there is too much to do. `ended` is told whether the write was made and acknowledged. */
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
      // Nothing has changed. The record is mended, and its row in the expiry index leads here again.
      if (!(error instanceof UnreadablePage)) throw error;
    }
  }
}
