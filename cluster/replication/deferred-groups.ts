import type { RecordEntry } from '../../storage/records/index.js';
import type { CoordinatorContext } from './coordinator-options.js';
import type { PeerRoom } from './peer-room.js';
import type { WriteGroup } from './write-group.js';

interface Sender {
  /** Sends the group to the peer, with the records that these loaded entries hold. */
  send(group: WriteGroup, peer: number, entries: readonly RecordEntry[]): void;
  /** The peer counts as having refused the group, and gets hints. */
  giveUp(group: WriteGroup, peer: number): void;
}

/**
 * Groups of writes for which a live peer had no room. While a client waits for such a group, the peer stays one of its
 * possible confirmations, and is sent the group when it has room.
 *
 * Like a hint, the group then carries the keys' current records, which have seen its writes. So no old version is kept
 * in memory, or arrives after its delete was forgotten.
 */
export class DeferredGroups {
  /** Oldest first. */
  private readonly groups = new Set<WriteGroup>();
  /** Peers for which a group's records are being read from the disk. */
  private readonly loading = new Set<number>();

  constructor(
    private readonly context: CoordinatorContext,
    private readonly room: PeerRoom,
    private readonly sender: Sender,
  ) {}

  add(group: WriteGroup): void {
    this.groups.add(group);
  }

  /** Sends the groups that have room. */
  look(): void {
    if (this.groups.size === 0) return;
    for (const group of this.groups) {
      for (const peer of group.deferred)
        if (!this.loading.has(peer) && this.room.has(peer)) this.load(group, peer);
      if (group.deferred.length === 0) this.groups.delete(group);
    }
  }

  private load(group: WriteGroup, peer: number): void {
    const { store } = this.context;
    const entries = group.entries.map(({ db, slot, key }) => store.pin(db, slot, key));
    const missing = entries.filter(({ record }) => record === undefined);
    if (missing.length === 0) return this.send(group, peer, entries);
    let left = missing.length;
    const loaded = (): void => {
      if (--left > 0) return;
      this.loading.delete(peer);
      this.send(group, peer, entries);
      this.context.clock.defer(() => this.look());
    };
    this.loading.add(peer);
    for (const entry of missing) store.load(entry, { loaded });
  }

  private send(group: WriteGroup, peer: number, entries: readonly RecordEntry[]): void {
    if (group.deferred.includes(peer)) {
      if (this.haveSeenWrites(group, entries)) this.sender.send(group, peer, entries);
      else this.sender.giveUp(group, peer);
    }
    for (const entry of entries) this.context.store.unpin(entry);
  }

  /** A write can leave this node's copy: by a failed commit, by damage, or when the record is handed to another node. */
  private haveSeenWrites(group: WriteGroup, entries: readonly RecordEntry[]): boolean {
    const { store, topology } = this.context;
    if (!group.set.includesSelf || topology().isPast(group.epoch)) return false;
    return group.losses === lossesOf(store) && entries.every(({ record }) => record != null);
  }
}

/** Rises whenever the store may have lost a write. */
export function lossesOf({ counters }: CoordinatorContext['store']): number {
  return counters.failedCommits + counters.corrupt;
}
