import {
  LARGE_VALUE_TRANSFER_LIMITS,
  type RecordCacheEntry,
  soleLargeVersionOf,
} from '../../../storage/records/index.js';
import {
  hasExpired,
  haveFieldsExpired,
  type KeyRecord,
  SingleVersionRecord,
  type Version,
} from '../../../storage/values/index.js';
import type { NodeContext } from '../../context/index.js';
import { type Coordinator, hasLargeValue, unlessPageUnreadable } from '../../replication/index.js';
import {
  type ConsistencyLevel,
  DEFAULT_CONSISTENCY,
  NO_MEMBER,
  QUORUM,
  supportsCrossShardTransactions,
} from '../../ring/index.js';
import { type PeerId, SELF_PEER_ID } from '../../rpc/index.js';
import type { LeasedReads } from '../read-lease/leased-reads.js';

/** A longer record is not lent, because the memory ledger does not count borrowed records. */
const LENT_RECORD_BYTES_MAX = 16 * 1024;

interface Traffic {
  count(slot: number): void;
  countRead(): void;
}

/**
 * Supplies cached records to the short way, the fast path that answers reads straight from the socket's
 * bytes.
 *
 * Promise: a record that `find` returns is right for every read that had arrived at `begin`, either at once
 * or when its `checker` has confirmed it (`read-checks.ts`).
 */
export class CachedReads {
  /**
   * The node that must confirm the record that `find` has just returned. `SELF_PEER_ID` means that none must.
   */
  checker: PeerId = NO_MEMBER;
  /** The shard for which `checker` holds, and whether one replica is enough there. */
  private shard = -1;
  private isLocal = false;
  private level: ConsistencyLevel = DEFAULT_CONSISTENCY;
  private now = 0;
  /** A record of that shard which expires up to this time takes the usual way. */
  private horizon = 0;
  private elapsedMs = 0;

  constructor(
    private readonly context: Pick<NodeContext, 'store' | 'topology'>,
    private readonly leased: LeasedReads,
    private readonly coordinator: Coordinator,
    private readonly settings: {
      readonly readQuorum: () => ConsistencyLevel;
      readonly maxClockDrift: () => number;
    },
    private readonly traffic: Traffic,
  ) {}

  /**
   * Call this in the same task as `find`, with clocks that were read after the reads had arrived. A lease is
   * checked once for them all.
   */
  begin(level: ConsistencyLevel, now: number, elapsedMs: number): void {
    this.shard = -1;
    this.level = level;
    this.now = now;
    this.elapsedMs = elapsedMs;
  }

  /** Announces keys that `find` will be asked for next. */
  prefetch(keys: readonly string[]): void {
    this.context.store.prefetch(keys);
  }

  /** Returns the key's entry with its record, or undefined if the read must take the usual way. */
  find(db: number, slot: number, key: string): RecordCacheEntry | undefined {
    const shard = this.context.topology().shardOf(slot);
    if (shard !== this.shard) this.checker = this.checkerOf(shard);
    this.shard = shard;
    if (this.checker === NO_MEMBER) return undefined;
    const { store } = this.context;
    const entry = store.pinForRead(db, slot, key);
    store.unpin(entry);
    if (!this.isAtHand(entry, this.horizon) || !areChunksReadable(entry.record!)) return undefined;
    return !this.isLocal && entry.record !== null && this.leased.needsWriteBack(entry.record!)
      ? undefined
      : entry;
  }

  /** Whether the entry's record is final and small, and a reply from it rests on no merge and no expiry. */
  isAtHand(entry: RecordCacheEntry, now: number): boolean {
    const { record } = entry;
    return record !== undefined && this.leased.isFinal(entry) && this.isPlain(record, now);
  }

  isPlain(record: KeyRecord | null, now: number): boolean {
    if (record === null) return true;
    const version = soleSmallVersionOf(record);
    // An expired key cannot take the fast path. A step that began before the expiry may still extend the
    // key's life, and only the leader knows of that step.
    return version !== undefined && !this.restsOnExpiry(version, now);
  }

  private restsOnExpiry(version: Version, now: number): boolean {
    return hasExpired(version, now) || haveFieldsExpired(version, now);
  }

  /**
   * Whether this node may confirm the entry's record to a follower. Without the lease another node may be
   * leading, by whose clock the key has expired.
   */
  mayConfirm(entry: RecordCacheEntry, shard: number, now: number): boolean {
    if (this.isAtHand(entry, now + this.settings.maxClockDrift())) return true;
    const lease = this.leased.leaseAt(shard, QUORUM);
    return lease?.isHeld() === true && this.isAtHand(entry, lease.horizonAt(now));
  }

  /** Whether a record that is at hand may be shown by a node that has no copy of it. */
  mayLend({ record, bytes }: RecordCacheEntry): boolean {
    if (record == null) return true;
    return bytes <= LENT_RECORD_BYTES_MAX && !hasLargeValue(record) && !this.leased.needsWriteBack(record);
  }

  /**
   * The highest flush mark. With transactions a check compares it too: a missing key may have been written
   * and flushed since it was found, while another shard confirmed the rest of that write.
   */
  get mark(): number {
    return supportsCrossShardTransactions(this.context.topology()) ? this.coordinator.marks!.own.highest : 0;
  }

  /** Whether a follower may show a record of this shard, if this node has the same one at hand. */
  vouchesFor(shard: number): boolean {
    const topology = this.context.topology();
    const lease = topology.isReplica[shard] === 1 ? this.leased.leaseAt(shard, QUORUM) : undefined;
    if (lease === undefined) return false;
    // With three replicas, this node and the follower are a majority, so one of them knows of every chosen
    // write, and no lease is needed. With transactions across shards the lease is still needed, because only
    // the leader knows of their queued parts.
    return topology.majorityOf(shard) === 2 && !supportsCrossShardTransactions(topology)
      ? this.areAllWhole
      : lease.isHeld();
  }

  private get areAllWhole(): boolean {
    const { voteless, anyFilling } = this.context.topology();
    return voteless.size === 0 && !anyFilling;
  }

  /** The counter of `Coordinator` for the record that `find` has just returned. */
  get kind(): ReadCounterName {
    if (this.isLocal) return 'localReads';
    return this.checker === SELF_PEER_ID ? 'leasedReads' : 'quorumReads';
  }

  /**
   * Counts an answered read. One that is not `isLone` counts as a step does, so the lead follows it alike.
   */
  count(kind: ReadCounterName, slot: number, keys: number, isLone: boolean): void {
    const { coordinator, traffic } = this;
    coordinator.counters.shortReads++;
    coordinator.counters[kind] += kind === 'leasedReads' ? 1 : keys;
    coordinator.begun += keys;
    if (kind === 'localReads') return;
    if (isLone) traffic.countRead();
    else traffic.count(this.context.topology().shardOf(slot));
  }

  private checkerOf(shard: number): PeerId {
    const topology = this.context.topology();
    if (topology.isReplica[shard] === 0 || topology.ring.phase !== 'stable') return NO_MEMBER;
    this.horizon = this.now;
    const isOneEnough = topology.needed(shard, this.level, this.settings.readQuorum()) === 1;
    this.isLocal = isOneEnough && !(topology.hasSteps && topology.majorityOf(shard) === 1);
    if (this.isLocal)
      return topology.answersAlone(shard) && this.coordinator.holds.current === null
        ? SELF_PEER_ID
        : NO_MEMBER;
    const lease = this.leased.leaseAt(shard, this.level);
    if (lease === undefined) return NO_MEMBER;
    const leader = topology.firstLive[shard];
    if (leader !== SELF_PEER_ID) return this.areAllWhole ? leader : NO_MEMBER;
    this.horizon = lease.horizonAt(this.now);
    return lease.isHeld(this.elapsedMs, this.now) ? SELF_PEER_ID : NO_MEMBER;
  }
}

export type ReadCounterName = 'localReads' | 'leasedReads' | 'quorumReads';

/** Returns undefined if the record has siblings, a large collection or a string too long to read at once. */
export function soleSmallVersionOf(record: KeyRecord): Version | undefined {
  if (record instanceof SingleVersionRecord) return record;
  const isShort =
    !hasLargeValue(record) ||
    (soleLargeVersionOf(record)?.chunks?.length ?? Infinity) <= LARGE_VALUE_TRANSFER_LIMITS.bytes;
  return record.siblings.length === 1 && isShort ? record.siblings[0] : undefined;
}

/** Loads the pages of a short string that is stored in chunks. The usual way deals with a damaged one. */
function areChunksReadable(record: KeyRecord | null): boolean {
  const tree = soleLargeVersionOf(record)?.collection.elements.tree;
  return tree === undefined || unlessPageUnreadable(() => tree.slice(0, tree.size)) !== undefined;
}
