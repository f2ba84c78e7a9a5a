import { liveBytes } from '../../storage/indexes/index.js';
import { type RecordEntry, visitRecords } from '../../storage/records/index.js';
import type { NodeContext } from '../node-part.js';
import { type Coordinator, RequestKeys } from '../replication/index.js';
import { QUORUM } from '../ring/index.js';
import { digestA } from '../versions/index.js';
import type { Candidate, Candidates } from './candidates.js';
import type { Policy } from './policy.js';
import type { Victim, VictimDeletes } from './victim-deletes.js';

/** A batch ends with so many keys or bytes: its records are in memory together. */
const BATCH_KEYS = 1000;
const BATCH_BYTES = 4 << 20;
/** Chosen keys that are not needed within this time are chosen anew, ms. */
const CHOICE_MS = 1000;
/** A chosen key goes if this much is left of its coldness. */
const STILL_COLD = 3 / 4;
/** How long the deletes of a batch may take to reach this node's own copies, ms. */
const ARRIVAL_MS = 250;
/** The pause after a failure, ms, */
const REST_MS = 100;
/** and after deletes that did not arrive: this node cannot see what it has freed, and would empty the cache. */
const BEHIND_REST_MS = 1000;
/** After so many laps of the hand without a victim there is taken to be none. */
const LAPS_IN_VAIN = 3;

export interface EvictorHost {
  /** The bytes that this node should free now; 0: none. */
  wanted(): number;
  policy(): Policy;
  samples(): number;
  /** The evictor has done a step. */
  stepped(): void;
}

interface Batch {
  readonly victims: Victim[];
  /** Of the victims, pinned. */
  readonly entries: RecordEntry[];
}

/**
 * Frees bytes of this node, one batch at a time: it takes chosen keys, looks at their records once more, and has their coordinators
 * delete them.
 *
 * Promise: the next batch begins when this node's own copies show the deletes of the last one, or after a rest.
 */
export class Evictor {
  /** Keys that were deleted for this node's bound. */
  readonly counters = { evicted: 0 };
  /** Its last try has failed or found nothing, so it is of no use to wait for it. */
  isStalled = false;
  /** A batch is under way. */
  isDeleting = false;
  /** The coldest last. */
  private chosen: Candidate[] = [];
  private chosenFor: Policy | undefined;
  private chosenMs = 0;
  private isChoosing = false;
  private arriving: (Batch & { readonly untilMs: number }) | undefined;
  private restUntilMs = 0;
  private lapOfLastVictim = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly coordinator: Coordinator,
    private readonly candidates: Candidates,
    private readonly deletes: VictimDeletes,
    private readonly host: EvictorHost,
  ) {}

  /** To be called whenever something may have changed. */
  goOn(): void {
    if (this.arriving !== undefined) this.lookForArrival(this.arriving);
    if (this.isDeleting) return;
    const wanted = this.host.wanted();
    if (wanted === 0) return;
    const now = this.context.clock.elapsed();
    if (now < this.restUntilMs) return;
    const policy = this.host.policy();
    if (policy !== this.chosenFor) this.candidates.reset();
    if (policy !== this.chosenFor || now > this.chosenMs + CHOICE_MS)
      for (const one of this.chosen.splice(0)) this.candidates.keep(one, one.hlc);
    this.chosenFor = policy;
    if (this.chosen.length > 0) this.evict(policy, Math.min(wanted, BATCH_BYTES));
    else if (!this.isChoosing) this.choose(policy);
  }

  private choose(policy: Policy): void {
    this.isChoosing = true;
    this.candidates.next(policy, this.host.samples(), (error, chosen) => {
      this.isChoosing = false;
      if (policy === this.chosenFor) this.chosen = chosen;
      this.chosenMs = this.context.clock.elapsed();
      if (error !== null || this.candidates.laps > this.lapOfLastVictim + LAPS_IN_VAIN) {
        this.lapOfLastVictim = this.candidates.laps;
        this.rest(REST_MS);
      }
      this.host.stepped();
    });
  }

  /** Leaves out the chosen keys that were used meanwhile, and those that are not needed. */
  private evict(policy: Policy, wanted: number): void {
    const { store, clock } = this.context;
    this.isDeleting = true;
    const taken = this.chosen
      .splice(-Math.min(BATCH_KEYS, Math.max(1, this.candidates.keysIn(wanted))))
      .reverse();
    const batch: Batch = { victims: [], entries: [] };
    const now = clock.now();
    let bytes = 0;
    const visit = (entry: RecordEntry, i: number): boolean => {
      const { db, slot, key, record } = entry;
      const { coldness } = taken[i];
      const fresh = this.candidates.of(policy, entry, record, now);
      if (fresh === undefined || fresh.coldness < Math.min(coldness, coldness * STILL_COLD)) {
        this.candidates.keepIfLive(entry, record);
        return true;
      }
      bytes += liveBytes(key.length, record!);
      batch.victims.push({ db, slot, key, digest: digestA(record!, store.writers) });
      entry.pins++;
      batch.entries.push(entry);
      return bytes < wanted;
    };
    visitRecords(store, taken, visit, (visited) => {
      this.chosen.push(...taken.slice(visited).reverse());
      const isWanted = batch.victims.length > 0 && policy === this.host.policy() && this.host.wanted() > 0;
      if (!isWanted) return clock.defer(() => this.end(batch));
      this.deletes.delete(batch.victims, (count, hasFailed) => this.deleted(batch, count, hasFailed));
    });
  }

  private deleted(batch: Batch, count: number, hasFailed: boolean): void {
    const { clock } = this.context;
    this.counters.evicted += count;
    if (count > 0) this.lapOfLastVictim = this.candidates.laps;
    if (hasFailed) this.rest(REST_MS);
    else this.isStalled = false;
    // Where one coordinator has failed the others may have deleted their part.
    if (hasFailed && count === 0) return clock.defer(() => this.end(batch));
    this.arriving = { ...batch, untilMs: clock.elapsed() + ARRIVAL_MS };
    clock.defer(() => this.host.stepped());
  }

  /** A victim that its coordinator has spared was written meanwhile, so that copy changes too. */
  private lookForArrival(batch: Batch & { readonly untilMs: number }): void {
    const isMissing = (victim: Victim, i: number): boolean =>
      this.deletes.isAsChosen(victim, batch.entries[i].record);
    if (batch.victims.some(isMissing)) {
      if (this.context.clock.elapsed() < batch.untilMs) return;
      const missing = batch.victims.filter(isMissing);
      for (const victim of missing) this.repair(victim);
      if (!this.isStalled && 2 * missing.length > batch.victims.length) this.rest(BEHIND_REST_MS);
    }
    this.arriving = undefined;
    this.release(batch);
  }

  /** A quorum read puts this node's copy right. */
  private repair({ db, slot, key }: Victim): void {
    const keys = new RequestKeys();
    keys.add(db, slot, key);
    const [run, finish] = [(): void => {}, (): void => {}];
    const now = this.context.clock.now();
    this.coordinator.begin({
      keys,
      isWrite: false,
      serial: false,
      readLevel: QUORUM,
      writeLevel: QUORUM,
      now,
      run,
      finish,
    });
  }

  private end(batch: Batch): void {
    this.release(batch);
    this.host.stepped();
  }

  private release({ entries }: Batch): void {
    this.isDeleting = false;
    for (const entry of entries) {
      // One that has changed may be gone and back, and is then listed twice.
      this.candidates.keepIfLive(entry, entry.record);
      // It is not to take the place of what clients ask for.
      entry.passing = true;
      this.context.store.unpin(entry);
    }
  }

  private rest(ms: number): void {
    this.isStalled = true;
    this.restUntilMs = this.context.clock.elapsed() + ms;
  }
}
