import { type Coordinator, type Operation, RequestKeys } from '../../../cluster/replication/index.js';
import { slotOf } from '../../../cluster/ring/index.js';
import {
  type Addition,
  begun,
  begunWith,
  type Content,
  edited,
  KEEP_EXPIRY,
  keptUntil,
  type NewDot,
  neededEdits,
  removed,
  rewritten,
} from '../../../cluster/versions/index.js';
import { PIECES } from '../../../storage/records/index.js';
import {
  type CollectionType,
  type Context,
  chunksOf,
  collectionOf,
  ELEMENT_OVERHEAD,
  type ElementMap,
  isCollection,
  type KeyRecord,
  LargeElements,
  NEVER_WRITTEN,
  SORTED_SET,
  STREAM,
  STRING,
  TOMBSTONE,
  textOf,
  type Version,
  type VersionType,
  visible,
  visibleCollection,
  type WriterTable,
  written,
} from '../../../storage/values/index.js';
import { wrongType } from '../../protocol/resp/index.js';
import { allowed, type ServerContext } from '../../services/call/index.js';
import { type ConflictPolicy, isLive } from '../../services/policies/index.js';
import {
  CollectionView,
  type CommandRow,
  type Edit,
  type Elements,
  type Forecast,
  type KeyRef,
  memoryOfAll,
  type NewElement,
  NO_ELEMENTS,
  type Staged,
  type Value,
} from '../../services/table/index.js';
import type { DraftReads } from '../../services/tracking/index.js';
import { COPIES } from '../../settings/config/index.js';
import type { Staging } from './staging.js';
import { WorkingSet } from './working-set.js';

/**
 * Outside transactions and scripts, an edit of at most this many elements or string ranges is not counted
 * against `max-command-memory`, because it needs so little.
 */
export const FEW_EDITS = 64;

/**
 * The atomic unit that a command runs in: its transaction or script (an `AtomicRun`), or else the command
 * itself.
 */
export interface Whole {
  /**
   * True if a trial run has passed the size limits. They are not checked again, because other parts of the
   * transaction may already be applied.
   */
  readonly isTried?: boolean;
  readonly workingSet: WorkingSet;
  notices: (() => void)[] | null;
  /**
   * Collects the keys that are read while the writes are still held back as drafts. It is used only for
   * CLIENT TRACKING.
   */
  draftReads?: Pick<DraftReads, 'add'> | undefined;
  /**
   * Returns the indexes of these keys among the unit's keys, or null if the unit may not access them. Throws
   * `NotAtHand` if they have to be fetched first.
   */
  placesOf?(refs: readonly KeyRef[]): readonly number[] | null;
}

/** Holds a command's keys, and gives its handler the methods to read and change their records. */
export abstract class KeyAccess implements Whole {
  readonly keys = new RequestKeys();
  readonly workingSet: WorkingSet;
  isWrite = false;
  now = 0;
  /** True if the command comes from `ringkv import --follow`, which replays the writes of a live Redis. */
  isFollower = false;
  db = 0;
  row!: CommandRow;
  /** Maps database numbers to stored databases, as of the start of the command. */
  physical: readonly number[] = [];
  /** The coordinator's operation, through which the running command reads and writes records. */
  protected operation: Operation | null = null;
  /** The record of the command's only key, for a read that runs without an operation. */
  protected found: KeyRecord | null = null;
  protected whole: Whole = this;
  /**
   * For a command inside a transaction or script: the indexes of its keys in the shared operation. Otherwise
   * null.
   */
  protected operationIndexes: number[] | null = null;
  /** Callbacks that publish this run's notifications. They are called once its outcome is certain. */
  notices: (() => void)[] | null = null;
  /** Lets the command write a long new collection to disk before the command ends. */
  staging: Staging | undefined;

  constructor(
    readonly server: ServerContext,
    protected readonly coordinator: Coordinator,
  ) {
    this.workingSet = new WorkingSet(server);
  }

  get expiredUpTo(): number {
    return this.isFollower ? 0 : this.now;
  }

  protected get writers(): WriterTable {
    return this.coordinator.writers;
  }

  /** Adds these keys to the command's keys. */
  takeKeys(refs: readonly KeyRef[]): void {
    for (const { db, key } of refs) this.keys.add(this.physical[db], slotOf(key), key);
  }

  /** Makes this command part of a transaction or script. `places` are the indexes of its keys in `whole`. */
  join(whole: Whole, places: number[]): void {
    this.whole = whole;
    this.operationIndexes = places;
  }

  reach(keys: Iterable<string>): boolean {
    const refs = Array.from(new Set(keys), (key) => ({ db: this.db, key }));
    const places = this.whole.placesOf!(refs);
    if (places === null) return false;
    this.takeKeys(refs);
    this.operationIndexes = this.operationIndexes!.concat(places);
    return true;
  }

  get isInStep(): boolean {
    return this.operation?.mayWait === true;
  }

  record(index: number): KeyRecord | null {
    return this.operation === null ? this.found : this.operation.record(this.operationIndex(index));
  }

  read(key: string, db = this.db): Value | undefined {
    const value = this.readAny(key, db);
    if (value !== undefined && isCollection(value.type)) wrongType();
    return value;
  }

  readAny(key: string, db = this.db): Value | undefined {
    const { expiredUpTo: now, server } = this;
    const index = this.placeOf(key, db);
    const record = this.record(index);
    const policy = this.policyOf(record, index, db);
    const value =
      policy === null
        ? visible(record, now, this.writers)
        : server.policies.resolve(policy, written(record!.siblings), key, now, (one) =>
            this.wholeText(key, one),
          );
    this.countRead(value !== undefined);
    return value;
  }

  typeOf(key: string): VersionType {
    if (!this.exists(key)) return TOMBSTONE;
    const record = this.record(this.placeOf(key));
    return visible(record, this.expiredUpTo, this.writers)?.type ?? STRING;
  }

  elements(key: string, type: CollectionType): Elements {
    const record = this.record(this.placeOf(key));
    const shown = visibleCollection(record, this.expiredUpTo, this.writers);
    if (shown === undefined) return this.read(key) === undefined ? NO_ELEMENTS : wrongType();
    this.countRead(true);
    return shown.newest.type === type ? this.viewOf(key, shown.collection.elements) : wrongType();
  }

  viewOf(key: string, elements: ElementMap): Elements {
    const meter = elements instanceof LargeElements ? this.whole.workingSet.meterOf(key) : undefined;
    return new CollectionView(elements, meter);
  }

  wholeText(key: string, version: Version): string | null {
    const chunks = chunksOf(version);
    if (chunks === undefined) return textOf(version);
    this.whole.workingSet.meterOf(key).take(COPIES.value * chunks.length);
    this.countInRegister(chunks.length);
    return textOf(version);
  }

  /**
   * Counts bytes of a long string that a lone command handles whole in a register, where they are copied as
   * often as the replies of a transaction. Throws a `Refusal` if they do not fit into `memory-limit`.
   */
  protected countInRegister(bytes: number): void {
    if (this.whole === this && this.operation?.request.serial) this.workingSet.replied(bytes);
  }

  exists(key: string, db = this.db): boolean {
    const isThere = this.isThere(this.placeOf(key, db), db);
    this.countRead(isThere);
    return isThere;
  }

  private countRead(isThere: boolean): void {
    if (this.isWrite) return;
    if (isThere) this.server.stats.hits++;
    else this.server.stats.misses++;
  }

  /** Returns the key's whole record with all siblings, or null if it has no record. */
  recordOf(key: string, db = this.db): KeyRecord | null {
    return this.record(this.placeOf(key, db));
  }

  write(key: string, payload: string, expireAt: number, db = this.db): void {
    if (expireAt !== KEEP_EXPIRY) return this.writeAt(this.placeOf(key, db), STRING, payload, expireAt);
    const until = this.readAny(key, db)?.expireAt ?? 0;
    this.changeAt(this.placeOf(key, db), (record, dot) =>
      rewritten(record, this.expiredUpTo, dot, payload, until, this.writers),
    );
  }

  increment(key: string, amount: Addition, db = this.db): void {
    const index = this.placeOf(key, db);
    if (this.policyOf(this.record(index), index, db) !== null) {
      const sum =
        typeof amount === 'object' ? amount.sum : BigInt(this.read(key, db)?.payload ?? 0) + BigInt(amount);
      return this.write(key, String(sum), KEEP_EXPIRY, db);
    }
    this.coordinator.increment(this.operation!, this.operationIndex(index), amount, this.expiredUpTo);
  }

  edit(key: string, type: CollectionType, all: readonly Edit[], kept?: readonly string[]): void {
    const { expiredUpTo: now, server } = this;
    const index = this.placeOf(key);
    const edits = neededEdits(all, server.topology()?.missesReplica(this.keys.at(index).slot) === true);
    if (edits.length === 0 && kept === undefined) return;
    // On a stream, the collection's size limit applies only to commands that add data. Consumer groups can
    // still read and acknowledge a full stream, and it can be trimmed, as in a Redis that is out of memory.
    const isBounded = type !== STREAM || this.row.spec.flags.includes('denyoom');
    const adds = isBounded && edits.some(({ to }) => to !== null);
    if (this.whole !== this || edits.length > FEW_EDITS) {
      const before = visibleCollection(this.record(index), now, this.writers)?.collection.elements;
      this.whole.workingSet.edit(this.db, key, before instanceof LargeElements ? before : undefined, edits);
    }
    this.changeAt(index, (record, dot) => {
      const content = edited(record, now, dot, type, edits, this.writers, undefined, kept);
      // Never refuse a removal. It may be the second half of a move, and a collection merged after a
      // partition may already exceed the size limit.
      return adds ? this.allowed(key, content) : content;
    });
  }

  put(key: string, value: Value, expireAt: number, db = this.db): void {
    const { type } = value;
    if (!isCollection(type)) return this.write(key, value.payload, expireAt, db);
    const { elements } = collectionOf(value, this.writers);
    const large = elements instanceof LargeElements ? elements : undefined;
    const isLong = large !== undefined && isLongToStore(large.size, large.bytes);
    const staged = isLong
      ? this.stage(key, db, type, textsOf(large), type === SORTED_SET ? large : undefined)
      : undefined;
    if (large !== undefined && staged === undefined) {
      this.expectStored(key, large.size);
      this.whole.workingSet.expect(key, memoryOfAll(large));
    }
    this.replace(key, type, staged ?? textsOf(elements), expireAt, db);
  }

  staged(
    key: string,
    type: CollectionType,
    elements: Iterable<NewElement | undefined>,
    { walked, least, bytes }: Forecast,
  ): Staged | undefined {
    this.expectStored(key, least);
    return isLongToStore(walked, bytes) ? this.stage(key, this.db, type, elements) : undefined;
  }

  /**
   * Checks `max-stored-elements`. Writes that `ringkv import --follow` replays are exempt, because they
   * cannot be sent in smaller parts.
   */
  private expectStored(key: string, count: number): void {
    if (!this.isFollower) this.whole.workingSet.expectStored(key, count);
  }

  /**
   * Whether the command may stop, write its long new collection to disk in pieces (`LongStore`), and then run
   * again. Only `CommandCall` allows that, on a single node and outside transactions and scripts.
   */
  protected get mayStageOnDisk(): boolean {
    return false;
  }

  private stage(
    key: string,
    db: number,
    type: CollectionType,
    elements: Iterable<NewElement | undefined>,
    scored?: LargeElements,
  ): Staged | undefined {
    if (!this.mayStageOnDisk) return undefined;
    const index = this.placeOf(key, db);
    return this.staging?.take({
      key: this.keys.at(index),
      type,
      elements,
      scores: scored?.scores,
      records: Array.from({ length: this.keys.count }, (_, i) => this.record(i)),
      nextDot: () => this.coordinator.nextDot(this.operation!, index),
    });
  }

  replace(
    key: string,
    type: CollectionType,
    elements: Iterable<NewElement> | Staged,
    expireAt: number,
    db = this.db,
  ): void {
    const index = this.placeOf(key, db);
    if ('dot' in elements) {
      const contentOf = (record: KeyRecord | null, dot: NewDot): Content =>
        this.allowed(key, begunWith(record, dot, type, elements.elements, expireAt, this.writers));
      return this.coordinator.change(this.operation!, index, contentOf, elements.dot);
    }
    if (Array.isArray(elements)) this.expectStored(key, elements.length);
    const all = counted(this.whole.workingSet, db, key, elements, (count) => this.expectStored(key, count));
    this.changeAt(index, (record, dot) =>
      this.allowed(key, begun(record, dot, type, all, expireAt, this.writers)),
    );
  }

  keepUntil(key: string, expireAt: number, db = this.db): void {
    const index = this.placeOf(key, db);
    const record = this.record(index);
    // If a conflict policy has merged several strings, write the merged result as a new value.
    if (this.policyOf(record, index, db) !== null)
      return this.writeAt(index, STRING, this.readAny(key, db)!.payload, expireAt);
    this.changeAt(index, (_, dot) => keptUntil(record!, this.expiredUpTo, dot, expireAt, this.writers));
  }

  /**
   * Writes a version that replaces exactly the versions that `context` covers. A null payload deletes those
   * versions, and leaves concurrent writes visible.
   */
  supersede(key: string, context: Context, payload: string | null, expireAt: number): void {
    const index = this.placeOf(key);
    if (payload === null) this.writeAt(index, TOMBSTONE, NEVER_WRITTEN, 0, context);
    else this.writeAt(index, STRING, payload, expireAt, context);
  }

  /**
   * Returns the usable part of a causal context that a client has sent back. Returns null if the context is
   * too far ahead of this node's clock.
   */
  admitContext(key: string, context: Context): readonly number[] | null {
    return this.coordinator.admitContext(context, this.recordOf(key));
  }

  remove(key: string, db = this.db): boolean {
    const index = this.placeOf(key, db);
    if (!this.isThere(index, db)) return false;
    const shown = visibleCollection(this.record(index), this.expiredUpTo, this.writers);
    if (shown === undefined) this.writeAt(index, TOMBSTONE, '', 0);
    else this.changeAt(index, (record, dot) => removed(record, shown.collection, dot, this.writers));
    return true;
  }

  private allowed(key: string, content: Content): Content {
    return this.whole.isTried ? content : allowed(key, content);
  }

  private writeAt(
    index: number,
    type: VersionType,
    payload: string,
    expireAt: number,
    over: Context | null = null,
  ): void {
    this.coordinator.write(this.operation!, this.operationIndex(index), type, payload, expireAt, over);
  }

  protected changeAt(index: number, contentOf: (record: KeyRecord | null, dot: NewDot) => Content): void {
    this.coordinator.change(this.operation!, this.operationIndex(index), contentOf);
  }

  /** Converts an index among the command's keys into the index among the operation's keys. */
  protected operationIndex(index: number): number {
    return this.operationIndexes === null ? index : this.operationIndexes[index];
  }

  private policyOf(record: KeyRecord | null, index: number, db: number): ConflictPolicy | null {
    return this.server.policies.ofRecord(db, this.keys.at(index).key, record);
  }

  private isThere(index: number, db: number): boolean {
    const record = this.record(index);
    if (this.policyOf(record, index, db) === null)
      return visible(record, this.expiredUpTo, this.writers) !== undefined;
    return record!.siblings.some((version) => isLive(version, this.expiredUpTo));
  }

  /** Adds the key of a single-key command. */
  takeKey(key: string): void {
    this.keys.add(this.physical[this.db], slotOf(key), key);
  }

  protected placeOf(key: string, db = this.db): number {
    const index = this.keys.indexOf(this.physical[db], key);
    if (index === -1) throw new Error(`${this.row.spec.name} touches a key that its row does not name`);
    return index;
  }
}

/**
 * New elements are added to the working set in batches of this many bytes. Counting each one would cost more
 * than creating it.
 */
const UNCOUNTED_BYTES = 16 * 1024;

function isLongToStore(elements: number, bytes: number): boolean {
  return elements > PIECES.storedAtOnce || bytes > PIECES.storedBytes;
}

function* textsOf(elements: ElementMap): Iterable<NewElement> {
  for (const [name, one] of elements) yield [name, textOf(one)!, one.expireAt];
}

function* counted(
  workingSet: WorkingSet,
  db: number,
  key: string,
  elements: Iterable<NewElement>,
  expect: (count: number) => void,
): Iterable<NewElement> {
  let bytes = 0;
  let told = 0;
  let count = 0;
  for (const element of elements) {
    expect(++count);
    bytes += element[0].length + element[1].length + ELEMENT_OVERHEAD;
    if (bytes - told > UNCOUNTED_BYTES) {
      workingSet.wrote(db, key, bytes);
      told = bytes;
    }
    yield element;
  }
  workingSet.wrote(db, key, bytes);
}

/**
 * Whether the command has keys, and all their databases exist. If not, the caller runs the handler without
 * keys, so that it reports the bad argument.
 */
export function haveDatabases(refs: readonly KeyRef[], physical: readonly number[]): boolean {
  return refs.length > 0 && refs.every(({ db }) => physical[db] !== undefined);
}
