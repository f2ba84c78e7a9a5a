import type { Node } from '../../../cluster/node/index.js';
import { DEFAULT, type Level, parseLevel, replicasNeeded, SERIAL } from '../../../cluster/ring/index.js';
import type { RecordStore } from '../../../storage/records/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { SettingValues } from '../../settings/config/index.js';

/** The question between nodes, on the wire: frozen. Its answer is how long the node has run, ms, or nothing if the sync has failed. */
export const SYNC_LOG = 80;

/**
 * WAITAOF: how many copies of a connection's writes would outlive a loss of power.
 *
 * Promise: a count is never too high. Nobody notes which members have logged a write, only that W have. So all members are asked to sync, and each
 * that does not confirm counts as one of the W. So does one that has started since the write, because it may have lost power.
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

  /** A write of this client is acknowledged. `level`: SERIAL if it went through a register. */
  wrote({ writes }: ClientState, level: Level, startedAt: number): void {
    if (writes.knows(level) || !this.node.ready) return;
    const { alone, epoch } = this.node.topology;
    writes.add(level, this.copiesAt(level), level === SERIAL && !alone, startedAt, epoch);
  }

  /** Tells `progress` how many copies are known to be synced: at once, and after each member's answer. */
  sync({ writes, writeLevel }: ClientState, progress: (copies: number, isFinal: boolean) => void): void {
    const { node } = this;
    const { peers, epoch } = node.topology;
    const { period, sinceMs } = writes;
    if (period === 0) return progress(this.copiesAt(writeLevel), true);
    writes.reported();
    // A change of the ring keeps every acknowledged write, but maybe not each of its copies.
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

  /** This node's log, with all writes so far. */
  syncHere(done: (isSynced: boolean) => void): void {
    this.store.whenSettled((failure) => {
      if (failure !== null) done(false);
      else this.store.sync((error) => done(!error));
    });
  }

  private copiesAt(level: Level): number {
    const { topology } = this.node;
    // All slots have equally many replicas. While they move, the smaller side counts.
    const n = Math.min(topology.sources(0).length, topology.targets(0).length);
    return replicasNeeded(level, n, parseLevel(this.values.writeQuorum) ?? DEFAULT);
  }
}
