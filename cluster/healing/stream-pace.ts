import type { Coordinator, Replica } from '../replication/index.js';
import type { Throttle } from './anti-entropy/worker.js';
import { TokenBucket } from './token-bucket.js';

/** The pace is set anew so often, ms. */
const LOOK_EVERY_MS = 1000;
/** Moving goes faster while the node is less busy than this, and slower while it is busier. */
const BUSY = 0.85;
/** Busier than this there is no time left: whatever moves takes it from clients. */
const FULL = 0.97;
/** What becomes of the pace then, each time. */
const SLOWER = 0.5;
/** It never gets slower than this, whatever its share, nor counts as bounded when it is faster, records a second. The slowest takes 6 % of a thread. */
const SLOWEST = 5000;
const FASTEST = 1e6;
/** So many records that move cost as much as one that is read or written for a client. */
const MOVED_PER_SERVED = 4;
/** A node that does no more for clients than this, records a second, has time for them beside everything that moves. */
const FEW_SERVED = 200;
/** Slots move in portions, so that many small ones are read, sent and written together. */
const PORTION_SECONDS = 0.1;
/** How much the latest look says of what is done for clients, who come and go. */
const LATEST = 0.25;

export interface PaceOptions {
  /** Bytes a second, whatever else there is to do. */
  readonly throttle: () => number;
  /** Of 100 parts of what this node does while it has no time left, so many are for slots that move. */
  readonly share: () => number;
  /** Records read and written for clients until now, as their coordinator and as a replica. */
  readonly served: () => number;
  /** How much of the time since it was last asked this node, or its machine, was at work: 0 to 1. */
  readonly busy: () => number;
}

/**
 * How fast slots move. Without many clients as fast as `stream-throttle` allows. Beside clients it begins slowly and grows, by up to e^0.85 a second, as long
 * as there is time for it: so it settles where the node is 85 % busy. Where clients alone make it busier, or take all the time there is, it
 * settles at its share of what is done, so every change of the ring comes to its end, and clients keep the rest.
 */
export class StreamPace implements Throttle {
  private readonly bytes: TokenBucket;
  private readonly records = new TokenBucket(() => this.perSecond, PORTION_SECONDS);
  /** Records a second. */
  private perSecond = FASTEST;
  private lookedMs: number | undefined;
  private servedBefore = 0;
  private servedPerSecond = 0;
  private taken = 0;

  constructor(private readonly options: PaceOptions) {
    this.bytes = new TokenBucket(options.throttle);
  }

  /** Records a second that may come and go now; undefined: as many as the throttle allows. */
  get bound(): number | undefined {
    return this.perSecond === FASTEST ? undefined : this.perSecond;
  }

  tick(_nowMs: number, elapsedMs: number): void {
    const tookMs = elapsedMs - (this.lookedMs ?? Number.NEGATIVE_INFINITY);
    if (tookMs < LOOK_EVERY_MS) return;
    const served = this.options.served();
    const busy = this.options.busy();
    if (this.lookedMs !== undefined) {
      const servedNow = (1000 * (served - this.servedBefore)) / tookMs;
      this.servedPerSecond += (servedNow - this.servedPerSecond) * LATEST;
      this.perSecond = this.next(busy, servedNow, (1000 * this.taken) / tookMs);
    }
    this.taken = 0;
    this.lookedMs = elapsedMs;
    this.servedBefore = served;
  }

  /** Whether anything may be done now. */
  open(elapsedMs: number): boolean {
    // Both are to know what time it is.
    const isOpen = this.records.open(elapsedMs);
    return this.bytes.open(elapsedMs) && isOpen;
  }

  take(bytes: number, records: number): void {
    this.taken += records;
    this.bytes.take(bytes);
    this.records.take(records);
  }

  private next(busy: number, servedNow: number, takenNow: number): number {
    const share = this.options.share() / 100;
    if (share === 1 || servedNow < FEW_SERVED) return FASTEST;
    const least = Math.max(SLOWEST, (MOVED_PER_SERVED * this.servedPerSecond * share) / (1 - share));
    const now = Math.min(this.perSecond, Math.max(least, 2 * takenNow));
    const next = busy >= FULL ? now * SLOWER : now * Math.exp(BUSY - busy);
    return Math.min(FASTEST, Math.max(least, next));
  }
}

/** Records read and written so far, as the coordinator (also of what is linearizable) and as a replica. */
export function servedBy(
  coordinator: Pick<Coordinator, 'begun'>,
  replica: Pick<Replica, 'counters'>,
): number {
  return coordinator.begun + replica.counters.applied + replica.counters.readsServed;
}
