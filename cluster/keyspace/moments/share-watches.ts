// The leader's side of reads that see all shards at one moment (`PointInTimeReads`). It watches the slots
// that it leads, its *share*, while they are read, and then says whether they have changed.

import type { KeyChangeCallback, LiveKeyCounts } from '../../../storage/indexes/index.js';
import {
  hasVersionOfModuleType,
  loadRecordsOfEntries,
  type RecordStore,
} from '../../../storage/records/index.js';
import { DAMAGED_RECORD_PLACEHOLDER, type KeyRecord } from '../../../storage/values/index.js';
import type { LeaderReadJob, PaxosRegisters, SlotRanges } from '../../consensus/index.js';
import type { Clock } from '../../environment.js';
import { type Topology, UNSHARDED_CLUSTER_SHARD } from '../../ring/index.js';
import { lacksWritableMajority } from '../../rpc/index.js';
import {
  type CrossShardTransactionDriver,
  crossShardTxnQueueOfRecord,
  idsOfPartsWithWalkGuard,
  idsOfQueuedWriteTransactions,
  runAllAndCollectResults,
  transactionQueueKey,
} from '../../transactions/index.js';
import type { LocalKeyspace } from '../local-keyspace.js';
import {
  lastRunSubtransactionNumbers,
  noTransactionWroteBetween,
  partnerSubtransactionNumbers,
  type ShardsStateBeforeKeyspaceRead,
  type SubtransactionQueuesByShard,
  withLeaderReadResultHeader,
} from './share-stamps.js';

/**
 * The request of a read that is to see one moment of the cluster begins with this, a `PointInTimeReadScope`
 * and a line end.
 */
export const POINT_IN_TIME_REQUEST_PREFIX = 'moment ';
/** The request that asks whether a share is unchanged begins with this. The name of its watch follows. */
export const READ_VALIDATION_REQUEST_PREFIX = 'check ';
export const READ_STILL_VALID_ANSWER = 'unchanged';
/** A watch that nobody has checked for this many ms is dropped, and then counts as changed. */
const WATCH_MS = 10_000;
/** How often a scan looks whether the parts that it waits for are gone, in ms. */
const LOOK_MS = 2;

/**
 * What a read depends on: which keys a stored database has, with a `kind` all values of that kind, or with a
 * `set` the documents of that search index.
 */
export interface PointInTimeReadScope {
  readonly db: number;
  readonly kind?: number | undefined;
  readonly set?: string | undefined;
  /** True if no write can run, so that the share needs no watch. */
  readonly isHeld?: boolean;
}

/** Returns the ids of some of a queue's parts. */
type PartFilter = typeof idsOfQueuedWriteTransactions;

interface Watch extends PointInTimeReadScope {
  readonly slots: SlotRanges;
  /** The time by which the read judges expiry, in Unix ms. */
  readonly now: number;
  readonly untilMs: number;
  readonly state: string;
}

export interface PointInTimeReadValidatorWorld {
  readonly store: RecordStore;
  readonly counts: LiveKeyCounts;
  readonly local: LocalKeyspace;
  readonly clock: Clock;
  readonly registers: Pick<PaxosRegisters, 'shardLeader'>;
  readonly sender: Pick<CrossShardTransactionDriver, 'obstacle'>;
  topology(): Topology;
  /** A name without spaces that no other read of the cluster has. */
  newName(): string;
}

/**
 * Watches shares from the start of a read until its check.
 *
 * Promise: a share is called unchanged only if nothing that the read depends on has changed since the read
 * began, and no queued part may write. So it has every transaction that was ordered before the check began.
 */
export class PointInTimeReadValidator {
  /** A watch that sees a change is deleted. */
  private readonly watches = new Map<string, Watch>();
  /** Tells this process's stamps from those of another, whose counts mean nothing here. */
  private process: string | undefined;

  constructor(private readonly world: PointInTimeReadValidatorWorld) {}

  /**
   * Runs the job without its `POINT_IN_TIME_REQUEST_PREFIX`. Its stamp, or the name of its watch, precedes
   * its first text.
   */
  begin(job: LeaderReadJob, run: (job: LeaderReadJob) => void): void {
    const end = job.request.indexOf('\n');
    const request = job.request.slice(end + 1);
    const subject = JSON.parse(
      job.request.slice(POINT_IN_TIME_REQUEST_PREFIX.length, end),
    ) as PointInTimeReadScope;
    const { set, db, isHeld } = subject;
    if (set === undefined || isHeld) {
      const name = isHeld ? '' : this.watch(subject, job);
      return run(withLeaderReadResultHeader(job, request, true, (_, done) => done(name)));
    }
    const open = (stamp: ShardsStateBeforeKeyspaceRead): void => {
      const headOf: Parameters<typeof withLeaderReadResultHeader>[3] = (hasEnded, done) => {
        if (!hasEnded) return done(JSON.stringify(stamp));
        this.queues(job.slots!, (queues) => {
          const isSame = queues !== undefined && this.world.topology().shards === stamp.shards;
          done(
            JSON.stringify({ ...stamp, partners: isSame ? partnerSubtransactionNumbers(queues) : undefined }),
          );
        });
      };
      run(withLeaderReadResultHeader(job, request, false, headOf));
    };
    // No stamp shows a batch whose borrowed reads are confirmed, so wait for those, as far as they can end.
    const stamp = (): void => this.stampOf(set, db, job, open);
    this.behindParts(job, stamp, stamp, idsOfPartsWithWalkGuard);
  }

  private stampOf(
    set: string,
    db: number,
    job: LeaderReadJob,
    done: (stamp: ShardsStateBeforeKeyspaceRead) => void,
  ): void {
    const { store, topology, newName } = this.world;
    const { shards } = topology();
    this.queues(job.slots!, (queues) => {
      if (queues === undefined || shards !== topology().shards) return job.giveUp();
      const rows = store.derived.sets.get(set);
      this.process ??= newName();
      const state = [this.process, rows?.id, this.stateOf(db, job.slots!)].join();
      done({ set, db, shards, state, puts: rows?.puts, ran: lastRunSubtransactionNumbers(queues) });
    });
  }

  /** Another share may show the transaction of a part that is still queued here, so this waits for those. */
  private checkStamp(job: LeaderReadJob, before: ShardsStateBeforeKeyspaceRead): void {
    const compare = (): void =>
      this.stampOf(before.set, before.db, job, (now) =>
        job.done(noTransactionWroteBetween(before, now) ? READ_STILL_VALID_ANSWER : ''),
      );
    this.behindParts(job, compare, () => job.done(''));
  }

  private watch(subject: PointInTimeReadScope, { slots, now }: LeaderReadJob): string {
    const { counts, clock, newName } = this.world;
    const name = newName();
    for (const [old, { untilMs }] of this.watches) {
      if (untilMs > clock.elapsed()) break;
      this.watches.delete(old);
    }
    const state = this.stateOf(subject.db, slots!);
    this.watches.set(name, { ...subject, slots: slots!, now, untilMs: clock.elapsed() + WATCH_MS, state });
    counts.watchers.add(this.changed);
    return name;
  }

  private readonly changed: KeyChangeCallback = ({ db, slot, key }, before, after) => {
    const { local, clock, counts } = this.world;
    const differ = (now: number): boolean => {
      const isThere = local.thereIn(db, undefined, now);
      return isThere(key, before) !== isThere(key, after);
    };
    const concerns = ({ kind, now }: Watch): boolean =>
      kind === undefined
        ? differ(now) || differ(clock.now())
        : hasVersionOfModuleType(before, kind) || hasVersionOfModuleType(after, kind);
    for (const [name, watch] of this.watches) {
      const isChanged =
        watch.db === db &&
        watch.slots.has(slot) &&
        (before === DAMAGED_RECORD_PLACEHOLDER || concerns(watch));
      if (isChanged || watch.untilMs <= clock.elapsed()) this.watches.delete(name);
    }
    if (this.watches.size === 0) counts.watchers.delete(this.changed);
  };

  /** Another leader, a flush and a failed commit change records without telling of each. */
  private stateOf(db: number, slots: SlotRanges): string {
    const { store, topology } = this.world;
    return [topology().shards, store.flushedUpTo(db), store.counters.failedPuts, this.termsOf(slots)].join();
  }

  private termsOf(slots: SlotRanges): string {
    const { registers, topology } = this.world;
    return String(slots.shards(topology()).map((shard) => registers.shardLeader(shard).term));
  }

  check(job: LeaderReadJob): void {
    const name = job.request.slice(READ_VALIDATION_REQUEST_PREFIX.length);
    if (name.startsWith('{')) return this.checkStamp(job, JSON.parse(name));
    const watch = this.watches.get(name);
    if (watch === undefined) return job.done('');
    const { db, slots } = watch;
    const count = (now: number, _: number, done: (keys: number) => void): void =>
      this.world.local.size(db, slots.list, (keys, isExact) => done(isExact ? keys : Number.NaN), now);
    // Look at the queue of transaction parts first, and at the watch second. A part leaves the stored queue
    // together with its writes, so in this order one of the two shows it.
    this.queuedParts(slots, idsOfQueuedWriteTransactions, (parts) =>
      runAllAndCollectResults([watch.now, job.now], count, ([before, after]) => {
        const isIntact = this.watches.delete(name) && watch.state === this.stateOf(db, slots);
        // The counts differ if a key has expired meanwhile.
        job.done(isIntact && parts?.length === 0 && before === after ? READ_STILL_VALID_ANSWER : '');
      }),
    );
  }

  /** Calls `run` once the parts that may write the job's slots have run, or `stuck` if they cannot end. */
  behindParts(
    job: LeaderReadJob,
    run: () => void,
    stuck: () => void,
    idsIn: PartFilter = idsOfQueuedWriteTransactions,
  ): void {
    const { clock, topology, sender } = this.world;
    const slots = job.slots!;
    const terms = this.termsOf(slots);
    const look = (earlier?: readonly string[]): void =>
      this.queuedParts(slots, idsIn, (parts) => {
        if (parts === undefined || job.isAbandoned || this.termsOf(slots) !== terms) return job.giveUp();
        const left = earlier?.filter((id) => parts.includes(id)) ?? parts;
        if (left.length === 0) run();
        else if (sender.obstacle([]) !== null || lacksWritableMajority(topology(), UNSHARDED_CLUSTER_SHARD))
          stuck();
        else clock.setTimer(LOOK_MS, () => look(left));
      });
    look();
  }

  private queuedParts(
    slots: SlotRanges,
    idsIn: PartFilter,
    done: (ids: readonly string[] | undefined) => void,
  ): void {
    this.queues(slots, (queues) => done(queues && [...queues.values()].flatMap(idsIn)));
  }

  /** Reads the stored queues: the leader's memory is a round ahead. Gives undefined if one is unreadable. */
  private queues(slots: SlotRanges, done: (queues: SubtransactionQueuesByShard | undefined) => void): void {
    const { store, topology } = this.world;
    const keys = slots.shards(topology()).map((shard) => transactionQueueKey(shard, topology().shards));
    const entries = keys.map(({ db, slot, key }) => store.pin(db, slot, key));
    loadRecordsOfEntries(store, entries, () => {
      const records = entries.map(({ record }) => record);
      for (const entry of entries) store.unpin(entry);
      if (!records.every((record): record is KeyRecord | null => record !== undefined))
        return done(undefined);
      done(
        new Map(
          records.map((record, i) => [keys[i].slot, crossShardTxnQueueOfRecord(record, store.writers)]),
        ),
      );
    });
  }
}
