import { largeOf, type RecordEntry } from '../../storage/records/index.js';
import {
  HASH,
  hasExpired,
  haveFieldsExpired,
  haveTooManyExpired,
  isGone,
  isUnexpiredKnown,
  someExpired,
  TOMBSTONE,
} from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import type { Operation } from '../replication/index.js';
import { edited } from '../versions/index.js';
import type { SweepWrites } from './sweep-writes.js';

/** One write looks at so many fields of a large hash, in leaves that hold an expired one. The next write follows at once. */
export const FIELDS_PER_STEP = 4096;

type Key = Pick<RecordEntry, 'db' | 'slot' | 'key'>;

/** What a write has left of a hash. */
type Left = 'nothing' | 'live fields' | 'expired fields';

/**
 * Takes expired fields out of hashes. Nobody sees them any more, so this only frees the disk. A whole version that has expired each replica sweeps by
 * itself. Fields go by an ordinary write of the key's coordinator: so replicas never hold different elements under one dot, and what was changed
 * on the other side of a partition stays, as with HDEL.
 */
export class FieldSweeper {
  /** Fields of the hash were taken out, perhaps all of them. */
  onExpired: (entry: Key, isGone: boolean) => void = () => {};
  /** The hashes that are being swept in several writes, by database and key. */
  private readonly underWay = new Set<string>();

  constructor(
    private readonly context: Pick<NodeContext, 'topology'>,
    private readonly writes: SweepWrites,
  ) {}

  /** False: there is too much to do, so ask again soon. Where another node coordinates the key that one does it. */
  readonly sweep = ({ db, slot, key }: Key): boolean => {
    if (!this.context.topology().coordinates(slot)) return true;
    const name = `${db} ${key}`;
    if (this.underWay.has(name)) return false;
    let left: Left | undefined;
    const write = (operation: Operation, now: number): void => {
      left = this.takeOut(operation, now);
      if (left === 'expired fields') this.underWay.add(name);
    };
    return this.writes.begin({ db, slot, key }, write, (isDone) => {
      this.underWay.delete(name);
      if (!isDone || left === undefined) return;
      this.onExpired({ db, slot, key }, left === 'nothing');
      if (left === 'expired fields') this.sweep({ db, slot, key });
    });
  };

  /** undefined: nothing was done. */
  private takeOut(operation: Operation, now: number): Left | undefined {
    const { coordinator } = this.writes;
    const { writers } = coordinator;
    const siblings = operation.record(0)?.siblings ?? [];
    const isDue = siblings.some((version) => !hasExpired(version, now) && haveFieldsExpired(version, now));
    // What else two sides of a partition have made of the key only a client may replace.
    if (!isDue || !siblings.every(({ type }) => type === HASH || type === TOMBSTONE)) return undefined;
    const all = largeOf(operation.record(0))?.collection.elements;
    const areTooMany = all !== undefined && haveTooManyExpired(all, now);
    // Once a command has taken them all out, each step would make the next command do that again.
    const isStepped = all !== undefined && (areTooMany || !isUnexpiredKnown(all));
    const some = isStepped ? someExpired(all, now, FIELDS_PER_STEP) : undefined;
    if (some === undefined || (some.areAll && !areTooMany)) {
      coordinator.change(operation, 0, (record, dot) => edited(record, now, dot, HASH, [], writers));
      return isGone(operation.record(0)!) ? 'nothing' : 'live fields';
    }
    const removals = some.names.map((name) => ({ name, to: null }));
    // At time 0 the other expired fields stay.
    coordinator.change(operation, 0, (record, dot) => edited(record, 0, dot, HASH, removals, writers));
    if (isGone(operation.record(0)!)) return 'nothing';
    return some.areAll ? 'live fields' : 'expired fields';
  }
}
