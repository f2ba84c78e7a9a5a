import type { RecordEntry } from '../../../storage/records/index.js';
import { hlcIn, stateOf } from '../../versions/index.js';
import type { Task } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import { type Ask, isAwaited, mergeAnswers, tellersOf } from './rounds.js';

/**
 * What a leader has found of the keys of its slot under its lease, and what of it may be told: who reads next must find the same, if nobody
 * has written in between.
 *
 * Two things could be in the way. No majority may hold the record as it is. And a replica that did not answer may have accepted a write that
 * nobody else knows of, which whoever leads after its return has to complete (cassandra#12126). Against both helps to write once more what is
 * there: a proposal that has not seen it is an orphan then (`pending-proposals.ts`).
 */
export class LeaseReads {
  /** Replicas that have told all they hold of the slot since this node leads: what they accept from then on is its own, or ends its lead. */
  private readonly told = new Set<number>();
  /** By the hybrid clock: since when this node leads. */
  private since = 0;

  constructor(
    private readonly slot: number,
    private readonly world: LeaderWorld,
  ) {}

  /** This node leads anew. */
  begin(): void {
    this.told.clear();
    this.since = this.world.hlc.latest;
  }

  /** Every replica has told: no key is in doubt because of one that is away. */
  get isWhole(): boolean {
    return this.told.size >= this.world.topology().sizeOf(this.slot);
  }

  /**
   * What a majority holds of a key, merged, is what there is of it. Returns the keys of which no majority could tell, since their records are
   * damaged somewhere.
   */
  take(ask: Ask, lease: number): readonly RecordEntry[] {
    const { world, slot } = this;
    const topology = world.topology();
    for (const peer of ask.answers.keys()) this.told.add(peer);
    const { isWhole } = this;
    const untold: RecordEntry[] = [];
    const isHeard = isWhole || ask.patient || !isAwaited(topology, slot, ask);
    for (let i = 0; i < ask.entries.length; i++) {
      const entry = ask.entries[i];
      const isHeld = mergeAnswers(ask, i, world) >= topology.majorityOf(slot);
      // Taken out of the cache by a group commit that failed: it is asked for again.
      if (entry.record === undefined) continue;
      const tellers = tellersOf(ask, i);
      if (tellers < topology.majorityOf(slot)) {
        untold.push(entry);
        continue;
      }
      if (stateOf(entry).lease !== lease) stateOf(entry).heard = this.isWritten(entry);
      stateOf(entry).lease = lease;
      if (isHeld && isWhole && tellers === ask.answers.size) stateOf(entry).unstable = false;
      else if (!isHeld || (isHeard && !stateOf(entry).heard)) stateOf(entry).unstable = true;
      stateOf(entry).heard ||= isHeard;
    }
    return untold;
  }

  /** By this node, since it leads. */
  private isWritten({ db, key, record }: RecordEntry): boolean {
    return record != null && hlcIn(record.context, this.world.names.of(db, key)) > this.since;
  }

  /** A round proposes these: either it is chosen, or the lease is over. */
  proposes(entries: Iterable<RecordEntry>): void {
    for (const entry of entries) {
      stateOf(entry).unstable = false;
      stateOf(entry).heard = true;
    }
  }

  /** Whether a task reads a key of which not all replicas have told under this lease. */
  isAnyUnheard(tasks: readonly Task[], lease: number): boolean {
    if (lease !== 0 && this.isWhole) return false;
    const isUnheard = (entry: RecordEntry): boolean =>
      stateOf(entry).lease !== lease || !stateOf(entry).heard;
    return tasks.some(
      (task) => task.readsOnly && !task.operation.request.isJoint && task.entries.some(isUnheard),
    );
  }
}
