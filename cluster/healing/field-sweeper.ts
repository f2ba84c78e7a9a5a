import {
  HASH,
  hasExpired,
  haveFieldsExpired,
  type RecordEntry,
  TOMBSTONE,
  visible,
} from '../../storage/records/index.js';
import type { NodeContext } from '../node-context.js';
import { type Coordinator, type Operation, type Request, RequestKeys } from '../replication/index.js';
import { DEFAULT, type Level } from '../ring/index.js';
import { edited } from '../versions/index.js';

/** Hashes that are written at once for this. */
const MOST_UNDER_WAY = 512;

/**
 * Takes expired fields out of hashes. Nobody sees them any more, so this only frees the disk. A whole version that has expired each replica sweeps by
 * itself. Fields go by an ordinary write of the key's coordinator: so replicas never hold different elements under one dot, and what was changed
 * on the other side of a partition stays, as with HDEL.
 */
export class FieldSweeper {
  /** Fields of the hash were taken out, perhaps all of them. */
  onExpired: (entry: Pick<RecordEntry, 'db' | 'slot' | 'key'>, isGone: boolean) => void = () => {};
  private underWay = 0;

  constructor(
    private readonly context: Pick<NodeContext, 'topology' | 'clock'>,
    private readonly coordinator: Coordinator,
  ) {}

  /** False: there is too much to do, so ask again soon. Where another node coordinates the key that one does it. */
  readonly sweep = ({ db, slot, key }: RecordEntry): boolean => {
    const { topology, clock } = this.context;
    if (!topology().coordinates(slot)) return true;
    if (this.underWay === MOST_UNDER_WAY) return false;
    this.underWay++;
    const done = (isGone: boolean | undefined): void => {
      this.underWay--;
      if (isGone !== undefined) this.onExpired({ db, slot, key }, isGone);
    };
    const sweep = new FieldSweep(this.coordinator, done);
    sweep.now = clock.now();
    sweep.keys.add(db, slot, key);
    this.coordinator.begin(sweep);
    return true;
  };
}

class FieldSweep implements Request {
  readonly keys = new RequestKeys();
  readonly isWrite = true;
  readonly serial = false;
  readonly readLevel: Level = DEFAULT;
  readonly writeLevel: Level = DEFAULT;
  now = 0;
  /** Whether the key is gone with its last field; undefined: nothing was done. */
  private isGone: boolean | undefined;

  constructor(
    private readonly writing: Coordinator,
    private readonly done: (isGone: boolean | undefined) => void,
  ) {}

  run(operation: Operation): void {
    const { now, writing } = this;
    const { writers } = writing;
    const siblings = operation.record(0)?.siblings ?? [];
    if (!siblings.some((version) => !hasExpired(version, now) && haveFieldsExpired(version, now))) return;
    // What else two sides of a partition have made of the key only a client may replace.
    if (!siblings.every(({ type }) => type === HASH || type === TOMBSTONE)) return;
    writing.change(operation, 0, (record, dot) => edited(record, now, dot, HASH, [], writers));
    this.isGone = visible(operation.record(0), now, writers) === undefined;
  }

  finish(failure: string | null): void {
    this.done(failure === null ? this.isGone : undefined);
  }
}
