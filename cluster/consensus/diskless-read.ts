import type { KeyRecord } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import type { Operation, QuorumReads, ReadOwner } from '../replication/index.js';
import { ALL, type Level, ONLY_GROUP, QUORUM, SERIAL } from '../ring/index.js';
import { Effect, Failure } from '../rpc/index.js';
import { sameRecord } from '../versions/index.js';

const KEEPS_CHANGING = Failure.of(
  'NOQUORUM a consistent read of keys that keep changing has to write to disk, but too many replicas have a full or failing disk: check their disks, and try again',
  Effect.NothingRead,
);

export interface DisklessWorld extends Pick<NodeContext, 'store' | 'topology' | 'clock' | 'progress'> {
  readonly reads: () => Pick<QuorumReads, 'start'>;
}

/**
 * Serves a read-only step of an unsharded cluster without a Paxos round, while too few replicas have disk
 * space to store a vote.
 *
 * Guarantee: the step sees all its keys as of one moment. It repeats quorum reads of all keys until two
 * passes find the same versions (the double collect of Afek et al. 1993). A quorum read waits for pending
 * proposals, so it misses nothing that was chosen. At `SERIAL` all replicas are asked, since any of them may
 * hold a write that is still in doubt.
 */
export class DisklessRead implements ReadOwner {
  private unanswered = 0;
  /**
   * How many keys the operation had in the previous pass. A key that was added since makes another pass
   * necessary.
   */
  private known = 0;
  private hasChanged = false;
  /** Callbacks that release the pages held for the records read so far. */
  private readonly releases: (() => void)[] = [];

  constructor(
    private readonly world: DisklessWorld,
    private readonly operation: Operation,
  ) {}

  /** Starts one pass of quorum reads over all keys. */
  readonly collect = (): void => {
    const { places, request, needed: aboveMajority } = this.operation;
    const topology = this.world.topology();
    const level: Level = request.readLevel === SERIAL || aboveMajority > 0 ? ALL : QUORUM;
    const needed = topology.needed(ONLY_GROUP, level, level);
    this.hasChanged = places.length > this.known;
    this.unanswered = places.length + 1;
    for (const [index, { db, slot, key }] of places.entries())
      this.world.reads().start(this, index, db, slot, key, needed, topology, false, level);
    this.answered();
  };

  readDone({ index }: { readonly index: number }, record: KeyRecord | null, failure: string | null): void {
    const place = this.operation.places[index];
    this.operation.failure ??= failure;
    if (!sameRecord(place.found, record)) {
      this.hasChanged = true;
      place.found = record;
      this.releases.push(this.world.store.bodies.hold(record));
    }
    this.answered();
  }

  private answered(): void {
    if (--this.unanswered > 0) return;
    const { operation, world } = this;
    this.known = operation.count;
    if (operation.failure !== null) this.end(Failure.parse(operation.failure));
    else if (!this.hasChanged) this.run();
    else if (operation.deadline <= world.progress.cutoff()) this.end(KEEPS_CHANGING);
    else world.clock.defer(this.collect);
  }

  private run(): void {
    const { operation } = this;
    operation.request.now = this.world.clock.now();
    operation.request.run(operation);
    const { obtain } = operation;
    operation.obtain = null;
    if (obtain === null) this.end(null);
    else obtain(this.collect);
  }

  private end(failure: Failure | null): void {
    this.operation.end(failure);
    for (const release of this.releases) release();
  }
}
