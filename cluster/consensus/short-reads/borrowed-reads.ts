import type { KeyRecord } from '../../../storage/values/index.js';
import type { NodeContext } from '../../context/index.js';
import type { KeyWithDbAndSlot } from '../../replication/index.js';
import { QUORUM } from '../../ring/index.js';
import { SELF_PEER_ID } from '../../rpc/index.js';
import type { CachedReads } from './cached-reads.js';
import type { FollowerReadChecks, RecordToBorrow } from './read-checks.js';

/** The records of the keys, in their order, and the time by which none of them has expired. */
export interface RecordsAtOneMoment {
  readonly records: readonly (KeyRecord | null)[];
  readonly now: number;
}

/** Records that this node has borrowed, and that their leaders have yet to confirm. */
export interface RecordLoan {
  /** Whether the key at this index is worth confirming. */
  has(index: number): boolean;
  /**
   * Gives the records at these indexes as of the moment of the call, or undefined if one has changed or is
   * not at hand. It may be called repeatedly.
   */
  confirm(indexes: readonly number[], done: MomentCallback): void;
  /** Call it once, when the records are no longer needed. */
  end(): void;
}

type MomentCallback = (moment: RecordsAtOneMoment | undefined) => void;

interface Watches {
  add(keys: readonly string[]): void;
  remove(keys: readonly string[]): void;
}

/** A loan is refused if the loans that have not ended would then hold more bytes than this. */
const LOANS_BYTES_MAX = 8 << 20;

/**
 * Reads small cached keys of any shards in two round trips. This node first fetches (*borrows*) their records
 * from their leaders, and then has the leaders confirm that these are unchanged. The reads of one event-loop
 * turn share both requests to each leader.
 *
 * Promise: the records were all the latest at a moment between the two requests.
 */
export class LeaderConfirmedReads {
  private loansBytes = 0;

  constructor(
    private readonly context: Pick<NodeContext, 'topology' | 'clock'>,
    private readonly cached: CachedReads,
    private readonly checks: FollowerReadChecks,
    private readonly watched: Watches,
  ) {}

  /** `done` gets undefined if a record is not at hand, or has changed. */
  read(keys: readonly KeyWithDbAndSlot[], done: MomentCallback): void {
    const all = keys.map((key) => this.wanted(key));
    const borrowed = all.filter(isOfPeer);
    if (!borrowed.every(this.mayAsk)) return done(undefined);
    this.fetch(borrowed, (areLent, unwatch) => {
      const end: MomentCallback = (moment) => {
        unwatch();
        done(moment);
      };
      if (areLent) this.confirm(all, end);
      else end(undefined);
    });
  }

  /** Borrows as many of the records as are at hand, for a caller that chooses their moment later. */
  borrow(keys: readonly KeyWithDbAndSlot[], done: (loan: RecordLoan | undefined) => void): void {
    const all = keys.map((key) => this.wanted(key));
    const borrowed = all.filter(isOfPeer).filter(this.mayAsk);
    this.fetch(borrowed, (_, unwatch) => {
      const bytes = all.reduce((sum, one) => sum + one.bytes, 0);
      const end = (): void => {
        this.loansBytes -= bytes;
        unwatch();
      };
      this.loansBytes += bytes;
      if (this.loansBytes > LOANS_BYTES_MAX) {
        end();
        return done(undefined);
      }
      done({
        has: (index) => this.areAtHand([all[index]], this.context.clock.now()),
        confirm: (indexes, then) =>
          this.confirm(
            indexes.map((index) => all[index]),
            then,
          ),
        end,
      });
    });
  }

  private wanted({ db, slot, key }: KeyWithDbAndSlot): WantedRecord {
    const leader = this.context.topology().firstLive[slot];
    return { db, slot, key, record: null, mark: 0, bytes: key.length, leader, read: 0, isLent: false };
  }

  private readonly mayAsk = ({ leader }: WantedRecord): boolean =>
    this.context.topology().ring.phase === 'stable' && this.checks.mayAsk(leader);

  private fetch(
    borrowed: readonly WantedRecord[],
    done: (areLent: boolean, unwatch: () => void) => void,
  ): void {
    // Keep the keys' tombstones until the leaders have confirmed the records. Otherwise a missing key that
    // was set and deleted in between would look unchanged.
    const names = borrowed.map(({ key }) => key);
    this.watched.add(names);
    this.checks.borrow(borrowed, (areLent) => done(areLent, () => this.watched.remove(names)));
  }

  private confirm(all: readonly WantedRecord[], done: MomentCallback): void {
    const now = this.context.clock.now();
    if (!this.areAtHand(all, now)) return done(undefined);
    const records = all.map(({ record }) => record);
    this.checks.confirm(all.filter(isOfPeer), (areSame) => done(areSame ? { records, now } : undefined));
  }

  /** Adds the records that this node leads. Returns false if one is missing, or any rests on an expiry. */
  private areAtHand(all: readonly WantedRecord[], now: number): boolean {
    const { cached } = this;
    cached.begin(QUORUM, now, this.context.clock.elapsed());
    return all.every((found) => {
      if (isOfPeer(found)) return found.isLent && cached.isPlain(found.record, now);
      const entry = cached.find(found.db, found.slot, found.key);
      found.record = entry?.record ?? null;
      return entry !== undefined && cached.checker === SELF_PEER_ID && cached.mayLend(entry);
    });
  }
}

type WantedRecord = RecordToBorrow & KeyWithDbAndSlot;

const isOfPeer = ({ leader }: WantedRecord): boolean => leader !== SELF_PEER_ID;
