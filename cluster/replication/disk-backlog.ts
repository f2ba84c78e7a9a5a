import type { NodeContext } from '../node-part.js';
import { ClusterLevel } from '../ring/index.js';
import { Message } from '../rpc/index.js';

/** Writes of other nodes may exceed `max-pending-write-bytes` by this much, which is one full queue between nodes. */
const OTHERS_BYTES = 64 * 1024 * 1024;

/** Bounds the writes of other nodes that wait for this node's disk, and tells their coordinators when to go on. */
export class DiskBacklog {
  /** Bytes of records that wait for their old version to be read. */
  loadingBytes = 0;
  /** Coordinators that were told to wait. */
  private readonly waiting = new Set<number>();

  constructor(
    private readonly context: Pick<NodeContext, 'store' | 'topology' | 'transport'>,
    private readonly maxPendingBytes: () => number,
  ) {}

  get isFull(): boolean {
    return this.context.store.gatheringBytes + this.loadingBytes > this.maxPendingBytes() + OTHERS_BYTES;
  }

  /** Asks the coordinator to send the group later. False: it may be too old to understand that. */
  defer(peer: number, groupId: number): boolean {
    if (this.context.topology().clusterLevel < ClusterLevel.DeferredWrites) return false;
    const out = this.context.transport.writer(peer, true);
    if (out === undefined) return false;
    this.waiting.add(peer);
    out.begin();
    out.u8(Message.WriteLater);
    out.u32(groupId);
    return out.end();
  }

  /** To be called some times a second. */
  tick(): void {
    if (this.waiting.size === 0 || this.isFull) return;
    for (const peer of this.waiting) {
      const out = this.context.transport.writer(peer, true);
      if (out === undefined) continue;
      out.begin();
      out.u8(Message.WriteRoom);
      out.end();
    }
    this.waiting.clear();
  }
}
