import type { Node } from '../../../cluster/node/index.js';
import { DEFAULT, type Level, parseLevel, replicasNeeded, SERIAL } from '../../../cluster/ring/index.js';
import type { RecordStore } from '../../../storage/records/index.js';
import type { SettingValues } from '../../settings/config/index.js';
import type { ClientState } from '../client/index.js';

/**
 * The number of the query that asks a peer to sync its log. It must not change. The answer is the peer's
 * uptime in ms, or empty if the sync failed.
 */
export const SYNC_LOG = 80;

/**
 * Counts for WAITAOF how many copies of a connection's writes would survive a power loss.
 *
 * The count is never too high. It is known that W members have logged a write, but not which. So all members
 * are asked to sync, and each that does not confirm is assumed to be one of the W. So is a member that has
 * restarted since the write, because it may have lost power.
 */
export class SyncedCopies {
  private readonly startedAt: number;

  constructor(
    private readonly node: Node,
    private readonly store: RecordStore,
    private readonly values: SettingValues,
    private readonly elapsed: () => number,
  ) {
    this.startedAt = elapsed();
  }

  /** Records an acknowledged write of this client. `level` is SERIAL if it went through a register. */
  wrote({ writes }: ClientState, level: Level, startedAt: number): void {
    if (writes.knows(level) || !this.node.ready) return;
    const { alone, epoch } = this.node.topology;
    writes.add(level, this.copiesAt(level), level === SERIAL && !alone, startedAt, epoch);
  }

  /**
   * Asks all members to sync. Calls `progress` with the number of copies known to be synced, at once and
   * after each answer.
   */
  sync({ writes, writeLevel }: ClientState, progress: (copies: number, isFinal: boolean) => void): void {
    const { node } = this;
    const { peers, epoch } = node.topology;
    const { period, sinceMs } = writes;
    if (period === 0) return progress(this.copiesAt(writeLevel), true);
    writes.reported();
    // After a ring change, count only one copy. The change keeps every acknowledged write, but perhaps not
    // all its copies.
    const most = epoch === writes.epoch ? Number.POSITIVE_INFINITY : 1;
    const synced = Math.min(writes.synced, most);
    if (writes.logged === Number.POSITIVE_INFINITY) return progress(synced, true);
    const copies = Math.min(writes.logged, most);
    let unconfirmed = peers.length + 1;
    let unanswered = unconfirmed;
    const tell = (): void => progress(Math.max(0, Math.min(synced, copies - unconfirmed)), unanswered === 0);
    const take = (isSynced: boolean): void => {
      unanswered--;
      if (isSynced && --unconfirmed === 0) writes.confirmed(period);
      tell();
    };
    tell();
    this.syncHere(take);
    for (const peer of peers) {
      if (!node.isUp(peer)) take(false);
      else
        node.query(peer, SYNC_LOG, '', (ranMs) => take(!!ranMs && Number(ranMs) >= this.elapsed() - sinceMs));
    }
  }

  answer(reply: (answer: string) => void): void {
    this.syncHere((isSynced) => reply(isSynced ? String(this.elapsed() - this.startedAt) : ''));
  }

  /** Syncs this node's log, including all writes so far. */
  syncHere(done: (isSynced: boolean) => void): void {
    this.store.whenSettled((failure) => {
      if (failure !== null) done(false);
      else this.store.sync((error) => done(!error));
    });
  }

  private copiesAt(level: Level): number {
    const { topology } = this.node;
    // All slots have the same number of replicas. During a ring change, use the smaller of the old and new
    // numbers.
    const n = Math.min(topology.sources(0).length, topology.targets(0).length);
    return replicasNeeded(level, n, parseLevel(this.values.writeQuorum) ?? DEFAULT);
  }
}
