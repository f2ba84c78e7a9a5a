import type { Done, Entry } from '../../storage/engine/index.js';
import type { SlotTrees } from '../../storage/indexes/index.js';
import {
  indexedSlot,
  parseTombstoneKey,
  type RecordEntry,
  type RecordStore,
  sinceOf,
  tombstoneRange,
  visitRecords,
} from '../../storage/records/index.js';
import { afterCollecting, isCollectable, isGone, newestOf } from '../../storage/values/index.js';
import { type FolderGenerations, parseForgotten } from '../membership/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message } from '../rpc/index.js';
import { digestA, digestB, highestHlc, stateOf } from '../versions/index.js';
import type { OtherSlots } from './ranges/other-slots.js';
import { PARTS, PartSums, partOf, RangeClaim, Role } from './ranges/range-claim.js';

/** Maximum number of keys in one `TombstoneAsk` message. */
export const KEYS_PER_ASK = 8192;
/**
 * Maximum number of records that are read from disk at once. It can be high because nearly all are short
 * tombstones.
 */
export const LOADS_AT_ONCE = 1024;
/** Bytes of an index that one disk read fetches. */
export const AHEAD_BYTES = 256 * 1024;

/**
 * Flags of a `TombstoneAsk`. `DROP` means that all members have agreed, so the receiver drops the tombstones.
 * `WITH_GENERATIONS` means that the sender can recognise old data folders (see `FolderGenerations`); a
 * message without it is rejected. With `BY_RANGE` the message has the parts of a `RangeClaim` in place of
 * keys.
 */
export const DROP = 1;
export const WITH_GENERATIONS = 2;
export const BY_RANGE = 4;

export interface VoteOptions {
  readonly generations: FolderGenerations;
  readonly trees: SlotTrees;
  readonly otherSlots: OtherSlots;
  /** Returns a test for the keys that clients of this node watch or read at this moment. */
  readonly keysInUse: () => (key: string) => boolean;
}

/** A tombstone that a coordinator wants to forget, or a record whose context it wants to prune. */
class Asked {
  constructor(
    readonly db: number,
    readonly slot: number,
    readonly key: string,
    readonly a: number,
    readonly b: number,
  ) {}
}

/** A record that this node has found in a claimed range, by this row of its index. */
interface Found extends Asked {
  readonly part: number;
  readonly row: Buffer;
}

/** Sends a verdict for each key or part, once the disk has what they rest on. */
type Reply = (verdicts: readonly boolean[]) => void;

/** Whether the cached record equals the one on disk, with no write of it pending or in doubt. */
export function isSettled(store: RecordStore, entry: RecordEntry): boolean {
  if (entry.record === undefined || stateOf(entry).unwritten !== null) return false;
  return entry.dirtySeq <= store.committedSeq && !stateOf(entry).gated && !entry.unsettled;
}

/** Whether the index row is outdated, because it was made for another record than the entry holds. */
export function isStale({ record }: RecordEntry, newest: Buffer): boolean {
  if (record === undefined) return false;
  return record === null || !isCollectable(record) || newestOf(record) !== newest.readDoubleBE(0);
}

/**
 * Answers a coordinator that asks whether a tombstone may be forgotten, or a context pruned.
 *
 * Promise: after a yes, this node has no older version that the record would need to suppress, and no crash
 * brings one back. Either it is a replica and has synced the same record, or it holds nothing of the key.
 */
export class TombstoneVote {
  readonly askType: number = Message.TombstoneAsk;
  readonly answerType: number = Message.TombstoneAnswer;
  /** The index time of the last row that was dropped by range, and when that was, by `Clock.elapsed`. */
  lastDrop = { since: 0, at: Number.NEGATIVE_INFINITY };
  /** The records behind this node's sums for each coordinator's latest claim. They are not pinned. */
  private readonly found = new Map<number, Found[]>();

  constructor(
    protected readonly context: NodeContext,
    private readonly options: VoteOptions,
  ) {}

  /** Handles a `TombstoneAsk` message. Returns false if it is malformed. */
  onAsk(peer: number, body: FrameReader): boolean {
    const request = body.u32();
    const how = body.u8();
    const count = body.u16();
    if (!body.ok || !(how & WITH_GENERATIONS) || count > KEYS_PER_ASK) return false;
    const drop = (how & DROP) !== 0;
    const judge = how & BY_RANGE ? this.readRange(peer, body, drop) : this.readKeys(body, count, drop);
    if (judge === undefined || (drop && !this.takeNote(body))) return false;
    const isWilling = this.readTerms(peer, body, drop);
    if (!body.finished) return false;
    if (isWilling) judge(this.replyTo(peer, request, drop));
    else this.answer(peer, request, Array(count).fill(false), false, undefined);
    return true;
  }

  /** Frees the records of rounds that will not end. */
  forgetClaims(): void {
    this.found.clear();
  }

  private readKeys(body: FrameReader, count: number, drop: boolean): (reply: Reply) => void {
    const asked: Asked[] = [];
    for (let i = 0; i < count; i++)
      asked.push(new Asked(body.u8(), body.u16(), body.latin1(), body.u32() | 0, body.u32() | 0));
    return (reply) => this.judgeKeys(asked, drop, reply);
  }

  private readRange(peer: number, body: FrameReader, drop: boolean): ((reply: Reply) => void) | undefined {
    if (this.askType !== Message.TombstoneAsk) return undefined;
    if (drop) {
      const parts = Array.from({ length: PARTS }, () => body.u8() === 1);
      return (reply) => this.dropParts(peer, parts, reply);
    }
    const claim = RangeClaim.read(body);
    const [index] = tombstoneRange(0).from;
    if (claim.range.from[0] !== index || claim.range.to[0] !== index) return undefined;
    return (reply) => this.judgeClaim(peer, claim, reply);
  }

  /** Reads what `Collector.writeTerms` wrote. Returns false to refuse all records of the round. */
  protected readTerms(_peer: number, _body: FrameReader, _isAgreed: boolean): boolean {
    return true;
  }

  /**
   * Stores the dots and folder generations that come with the order to drop tombstones. Returns false if they
   * are malformed.
   */
  private takeNote(body: FrameReader): boolean {
    const count = body.u32();
    if (count * 8 > body.left) return false;
    const dots: number[] = [];
    while (dots.length < count) dots.push(body.f64());
    const forgotten = parseForgotten(body.latin1());
    if (forgotten === undefined) return false;
    this.context.store.forgotten.add(dots);
    this.options.generations.learn(forgotten);
    return true;
  }

  private replyTo(peer: number, request: number, drop: boolean): Reply {
    const { store } = this.context;
    const { failedSeq } = store;
    return (verdicts) => {
      const answer = (error: Error | null, generation?: number): void =>
        this.answer(peer, request, verdicts, error === null && store.failedSeq === failedSeq, generation);
      // After dropping tombstones, answer once that is logged. Before agreeing to drop them, sync the disk
      // (`advance` does): a tombstone may have only just arrived, and must survive a power loss.
      if (drop) this.whenDropped(answer);
      else this.options.generations.advance(answer);
    };
  }

  private judgeKeys(asked: readonly Asked[], drop: boolean, reply: Reply): void {
    const isInUse = drop ? () => false : this.options.keysInUse();
    const verdicts: boolean[] = [];
    const visit = (entry: RecordEntry, i: number): boolean => {
      // Refuse if another operation has pinned the entry, since it may still store an older record of the
      // key.
      const isFree = !isInUse(entry.key) && (drop || entry.pins === 1);
      verdicts[i] = isFree && this.agrees(entry, asked[i]);
      if (drop && verdicts[i] && entry.record != null) this.collect(entry);
      return true;
    };
    visitRecords(this.context.store, asked, visit, () => reply(verdicts), false, LOADS_AT_ONCE);
  }

  /**
   * Sums only records to which this node would agree in a list. So equal sums are a yes to each key of the
   * part, and a row that is missing or cannot be read can only cause a no.
   */
  private judgeClaim(peer: number, claim: RangeClaim, reply: Reply): void {
    const { store } = this.context;
    const { trees, otherSlots } = this.options;
    const found: Found[] = [];
    this.found.set(peer, found);
    this.readRows(claim, (rows) => {
      const sums = new PartSums();
      const isInUse = this.options.keysInUse();
      const visit = (entry: RecordEntry, i: number): boolean => {
        const { db, slot, key, record } = entry;
        if (record == null || !isGone(record) || isStale(entry, rows[i].value)) return true;
        const isFree = store.usersOf(entry) === 1 && !isInUse(key);
        if (!isFree || highestHlc(record) > claim.upTo || !this.mayForget(entry)) return true;
        sums.add(trees, entry, record);
        const a = digestA(record, store.writers) | 0;
        const b = digestB(record, store.writers) | 0;
        found.push({ db, slot, key, a, b, part: partOf(entry.hash), row: rows[i].key });
        return true;
      };
      const visited = (): void => {
        const clear = otherSlots.clearParts(claim);
        reply(sums.equalParts(claim.sums).map((isEqual, part) => isEqual && clear[part] && this.isStable));
      };
      const keys = rows.map(({ key }) => parseTombstoneKey(key));
      visitRecords(store, keys, visit, visited, false, LOADS_AT_ONCE);
    });
  }

  /** Reads the rows of the claimed slots. Rows of other coordinators lie between them. */
  private readRows({ range, roles, records }: RangeClaim, done: (rows: readonly Entry[]) => void): void {
    if (records === 0) return done([]);
    const iterator = this.context.store.iterate({ ...range, aheadBytes: AHEAD_BYTES });
    iterator.next(2 * KEYS_PER_ASK, (_error, rows) =>
      iterator.close(() => done(rows.filter(({ key }) => roles[indexedSlot(key)] === Role.Replica))),
    );
  }

  /** Drops what this node has voted on, unless it has changed since. */
  private dropParts(peer: number, parts: readonly boolean[], reply: Reply): void {
    const { store } = this.context;
    const going = this.found.get(peer)?.filter(({ part }) => parts[part]);
    this.found.delete(peer);
    if (going === undefined) return reply(Array(PARTS).fill(false));
    const last = going.at(-1);
    if (last !== undefined) this.lastDrop = { since: sinceOf(last.row), at: this.context.clock.elapsed() };
    const verdicts = [...parts];
    const visit = (entry: RecordEntry, i: number): boolean => {
      if (entry.record != null && this.agrees(entry, going[i])) {
        store.forgotten.add(store.forgotten.namesOf(entry, entry.record));
        this.collect(entry, going[i].row);
      } else verdicts[going[i].part] = false;
      return true;
    };
    visitRecords(store, going, visit, () => reply(verdicts), false, LOADS_AT_ONCE);
  }

  /** Whether such a record, or its absence, suits a round. */
  protected isGarbage({ record }: RecordEntry): boolean {
    return record == null || isCollectable(record);
  }

  /** A list does not tell the record's `row` in this node's index, which a later pass then finds stale. */
  protected collect(entry: RecordEntry, row?: Buffer): void {
    const { store } = this.context;
    store.put(entry, afterCollecting(entry.record!));
    if (row !== undefined) store.putRow(row, null);
  }

  protected whenDropped(done: Done): void {
    this.context.store.whenSettled(done);
  }

  private get isStable(): boolean {
    return this.context.topology().ring.phase === 'stable';
  }

  private mayForget(entry: RecordEntry): boolean {
    if (!isSettled(this.context.store, entry) || !this.isStable || !this.isGarbage(entry)) return false;
    return entry.record === null || this.context.topology().isReplica[entry.slot] === 1;
  }

  private agrees(entry: RecordEntry, { a, b }: Asked): boolean {
    if (!this.mayForget(entry)) return false;
    const { record } = entry;
    const { writers } = this.context.store;
    // A node without a record of the key cannot bring an old value back.
    return record == null || ((digestA(record, writers) | 0) === a && (digestB(record, writers) | 0) === b);
  }

  private answer(
    peer: number,
    request: number,
    verdicts: readonly boolean[],
    valid: boolean,
    generation: number | undefined,
  ): void {
    const out = this.context.transport.writer(peer);
    if (out === undefined) return;
    out.begin();
    out.u8(this.answerType);
    out.u32(request);
    out.u16(verdicts.length);
    for (const yes of verdicts) out.u8(yes && valid ? 1 : 0);
    if (generation !== undefined) {
      out.latin1(this.options.generations.nodeId);
      out.f64(valid ? generation : 0);
    }
    out.end();
  }
}
