import type { Ballot } from '../../../cluster/paxos/index.js';
import type { LongRunKeyLock } from '../../../cluster/replication/index.js';
import { INTERNAL_DB, largeSiblings, type RecordCacheEntry } from '../../../storage/records/index.js';
import {
  DAMAGED_RECORD_PLACEHOLDER,
  type KeyRecord,
  recordPayloadBytes,
} from '../../../storage/values/index.js';
import { type FullSyncSnapshot, type LibrariesAndIndexes, librariesAndIndexesOf } from '../backup/index.js';
import { ReplicationChangeSet } from './change-set.js';
import { indexDiffCommands, libraryDiffCommands, swapDbCallsToReachMapping } from './definitions.js';
import type { PsyncHost } from './host.js';
import { flushMarksByClientDb, recordFingerprintOf } from './mirror/frames.js';
import { CROSS_SHARD_QUEUE_PSEUDO_DB, crossShardQueueKeyOf } from './progress.js';
import { type ReplicationScope, rangeHasSlot } from './scope.js';
import { type PsyncShardChangeTap, RecordChangeFanout } from './taps.js';

/** The memory of a recorded change, beyond its key and value. */
const CHANGE_BYTES = 300;

interface RecorderOutput {
  take(set: ReplicationChangeSet): void;
  /** Called if the changes of the records cannot be told. */
  end(reason: string): void;
}

/**
 * A snapshot that will be taken when commit `seq` has ended. `place` notes its place among the change sets.
 */
interface PlannedSnapshot {
  readonly seq: number;
  place(): void;
}

/**
 * Collects this node's changes in some slots into change sets. A step puts its records without a pause, so a
 * change set that ends between two turns of the event loop has whole steps. Only a long command of a single
 * node takes several turns, and keeps its change set open.
 */
export class ChangeSetRecorder implements PsyncShardChangeTap {
  private open: ReplicationChangeSet | undefined;
  private longCommand: LongRunKeyLock | undefined;
  private readonly planned: PlannedSnapshot[] = [];
  /** True from a flush, which drops a replica's indexes, until they are sent again. */
  private mayLackIndexes = false;
  /** The ballot of the last proposal that was merged. */
  private ballot: Ballot | undefined;
  private mayHaveMissed = false;
  // The next three fields hold the state as of the last recorded change.
  definitions: LibrariesAndIndexes;
  private databases: readonly number[];
  marks: readonly number[];
  /** Its changes are recorded like those of a client's key, so that a successor continues them alike. */
  private readonly queueKey: string | undefined;
  private readonly untap: () => void;

  constructor(
    private readonly host: PsyncHost,
    private readonly slots: ReplicationScope,
    private readonly output: RecorderOutput,
  ) {
    this.definitions = librariesAndIndexesOf(host.server());
    this.databases = [...host.server().physicalDatabases()];
    this.marks = [...host.cluster.records.marks.all];
    this.queueKey = slots.isShard && crossShardQueueKeyOf(slots);
    this.untap = RecordChangeFanout.add(host.cluster.store, this);
  }

  /** The estimated memory of the change set that is still open. */
  get bytes(): number {
    return this.open?.bytes ?? 0;
  }

  changed(
    { db: stored, slot, key }: RecordCacheEntry,
    before: KeyRecord | null,
    after: KeyRecord | null,
  ): void {
    if (!rangeHasSlot(this.slots, slot)) return;
    const ballot = this.host.cluster.registers.held.merging?.ballot;
    if (ballot !== undefined && ballot !== this.ballot) this.beginRound(ballot);
    const isQueue = stored === INTERNAL_DB && key === this.queueKey;
    const db = isQueue ? CROSS_SHARD_QUEUE_PSEUDO_DB : this.databases.indexOf(stored);
    if ((db < 0 && !isQueue) || before === after) return;
    const set = this.setOfStep();
    set.changes.push({ db, key, before, after, isOfProposal: ballot !== undefined });
    set.followsMiss ||= this.mayHaveMissed;
    // Keep flagging a possibly missed round until a proposal writes a live value. A mirror may drop a change
    // set that has only deletions before the stream has it, and the flag would be lost.
    if (this.mayHaveMissed && ballot !== undefined)
      this.mayHaveMissed = !(recordFingerprintOf(after, this.host.cluster.store.writers) > 0);
    const isLarge = largeSiblings(after) !== undefined;
    set.bytes += CHANGE_BYTES + key.length + (isLarge || after === null ? 0 : recordPayloadBytes(after));
    if (isLarge || (before !== DAMAGED_RECORD_PLACEHOLDER && largeSiblings(before) !== undefined))
      set.releasePages ??= this.host.cluster.store.bodies.reclaimer.hold();
  }

  flushed(stored: readonly number[], spared: readonly RecordCacheEntry[] | undefined): void {
    const { records } = this.host.cluster;
    const numbers = stored.map((db) => this.databases.indexOf(db)).filter((db) => db >= 0);
    if (spared === undefined) return this.output.end('a flush may have spared keys that are not cached');
    const marks = flushMarksByClientDb(this.host, records.marks.all);
    if (numbers.length === this.databases.length)
      this.setOfStep().changes.push({ db: 0, argv: ['FLUSHALL'], marks });
    else for (const db of numbers) this.setOfStep().changes.push({ db, argv: ['FLUSHDB'], marks });
    this.marks = [...records.marks.all];
    this.mayLackIndexes = true;
    // Writes made while the flush was on its way survive it. The replica's flush deletes everything, so send
    // them again.
    for (const entry of spared) this.changed(entry, null, entry.record!);
  }

  /** The next tick may be in the next second, and a restore up to this one would then lack a definition. */
  factChanged(): void {
    this.host.clock.defer(() => this.catchUp());
  }

  swapped(): void {
    const databases = [...this.host.server().physicalDatabases()];
    for (const argv of swapDbCallsToReachMapping(this.databases, databases))
      this.setOfStep().changes.push({ db: 0, argv });
    this.databases = databases;
  }

  /** Closes the open change set unless a long command goes on, and records changed definitions. */
  catchUp(): void {
    this.closeIfWhole();
    if (this.open === undefined) this.compareDefinitions();
  }

  /** Adds a change set without changes behind all changes so far. Returns false during a long command. */
  addEmpty(onOffset?: ReplicationChangeSet['onOffset']): boolean {
    this.catchUp();
    if (this.open !== undefined) return false;
    this.placeSnapshots();
    this.output.take(Object.assign(this.newSet(), { onOffset }));
    return true;
  }

  /**
   * Takes a snapshot of the disk at the end of the gathering commit, so no write has to pause. `onOffset`
   * gets the stream's offset behind the changes of that commit, before or after `done` is called.
   */
  snapshot(
    onOffset: ReplicationChangeSet['onOffset'],
    done: (moment: FullSyncSnapshot | Error) => void,
  ): void {
    const { cluster, clock } = this.host;
    const { store, snapshots } = cluster;
    this.betweenLongCommands((goOn) => {
      let open: () => FullSyncSnapshot;
      const place = (): void => {
        const [{ definitions, databases, marks }, now] = [this, clock.now()];
        open = () => ({ ...definitions, snapshot: snapshots.openOwn(now, marks, databases, this.slots) });
        this.close();
        this.output.take(Object.assign(new ReplicationChangeSet(now), { onOffset, isSnapshot: true }));
        // Redis ignores the search indexes in our snapshots, so send them as commands right after the
        // snapshot.
        for (const argv of indexDiffCommands([], definitions.indexes)) this.addCommand(argv);
      };
      this.planned.push({ seq: store.currentSeq, place });
      store.commit();
      store.whenOver(store.currentSeq, (error) => {
        this.placeSnapshots();
        done(error ?? open());
        goOn();
      });
    });
  }

  /** Hands out the open change set, and records no more. */
  stop(): void {
    this.untap();
    this.close();
  }

  private close(): void {
    const { open } = this;
    this.open = this.longCommand = undefined;
    if (open !== undefined) this.output.take(open);
  }

  /** A leader's rounds count up by one. Each gets its own change set, so that a successor can date it. */
  private beginRound(ballot: Ballot): void {
    this.mayHaveMissed ||=
      ballot.proposer !== this.ballot?.proposer || ballot.round !== this.ballot.round + 1;
    this.ballot = ballot;
    // Close the open change set only if it ends with an earlier proposal's write. If it ends with a repair,
    // that repair may have decided this proposal, and must stay in the same change set.
    const last = this.open?.changes.at(-1);
    if (last !== undefined && 'key' in last && last.isOfProposal) this.closeIfWhole();
  }

  private betweenLongCommands(run: (goOn: () => void) => void): void {
    const { topology, coordinator } = this.host.cluster.node;
    const { holds } = coordinator;
    if (!topology.alone && holds.current?.isWrite !== true) run(() => {});
    else holds.take(false, (hold) => run(() => holds.release(hold, (rest) => rest())));
  }

  /** Must precede each change, which belongs behind the snapshots whose commits have begun. */
  private placeSnapshots(): void {
    while (this.planned[0]?.seq < this.host.cluster.store.currentSeq) this.planned.shift()!.place();
  }

  private newSet(): ReplicationChangeSet {
    return new ReplicationChangeSet(this.host.clock.now());
  }

  /** Returns the change set for a change of the running step. */
  private setOfStep(): ReplicationChangeSet {
    if (this.planned.length > 0) this.placeSnapshots();
    if (this.longCommand !== undefined) this.closeIfWhole();
    return this.open ?? this.begin();
  }

  private begin(): ReplicationChangeSet {
    this.open = this.newSet();
    this.host.clock.defer(() => this.catchUp());
    return this.open;
  }

  private closeIfWhole(): void {
    const { current } = this.host.cluster.node.coordinator.holds;
    if (this.open !== undefined && current?.isWrite === true) this.longCommand ??= current;
    if (this.longCommand !== current) this.close();
  }

  private compareDefinitions(): void {
    const [before, after] = [this.definitions, librariesAndIndexesOf(this.host.server())];
    if (this.mayLackIndexes) this.addCommands(indexDiffCommands([], before.indexes));
    this.mayLackIndexes = false;
    if (before.libraries === after.libraries && before.indexes === after.indexes) return;
    this.addCommands(libraryDiffCommands(before.libraries, after.libraries));
    this.addCommands(indexDiffCommands(before.indexes, after.indexes));
    this.definitions = after;
  }

  private addCommands(commands: Iterable<readonly string[]>): void {
    this.placeSnapshots();
    for (const argv of commands) this.addCommand(argv);
  }

  private addCommand(argv: readonly string[]): void {
    const set = this.newSet();
    set.changes.push({ db: 0, argv });
    this.output.take(set);
  }
}
