import type { NodePart } from '../node-part.js';
import { type FrameReader, Message } from '../rpc/index.js';
import type { CoordinatorContext } from './coordinator-options.js';
import type { Operation } from './operation.js';
import type { PeerRoom } from './peer-room.js';
import type { QuorumPrecheck } from './quorum-precheck.js';
import type { QuorumReads } from './reads/quorum-reads.js';
import { RoomWaiters } from './room-waiters.js';
import type { Shipments } from './shipments.js';

interface Parts {
  readonly room: PeerRoom;
  readonly precheck: QuorumPrecheck;
  readonly shipments: Shipments;
  readonly reads: QuorumReads;
}

/**
 * Flow control for a coordinator's plain writes: they wait while too few replicas have room for their quorum.
 * Forwarded writes also wait while the local disk is behind.
 */
export class WriteFlow implements NodePart {
  readonly messages = [Message.WriteLater, Message.WriteRoom];
  readonly waiters: RoomWaiters;
  /**
   * Returns true if the local disk has no room for writes from other nodes. This node's own clients wait in
   * their sessions instead.
   */
  isDiskBehind: () => boolean = () => false;

  constructor(
    context: CoordinatorContext,
    private readonly parts: Parts,
    goOn: (operation: Operation) => void,
  ) {
    const lacksRoom = (operation: Operation): boolean =>
      parts.precheck.isCrowdedOut(operation) ||
      (operation.request.incoming !== undefined && this.isDiskBehind());
    this.waiters = new RoomWaiters(context.clock, lacksRoom, goOn);
  }

  /**
   * Checks again which peers have room. Deferred shipments are sent first, and then waiting writes are
   * resumed.
   */
  checkRoom(): void {
    this.parts.shipments.sendDeferred();
    if (this.parts.precheck.checkRoom()) this.waiters.wake();
  }

  onMessage(type: number, peer: number, body: FrameReader): boolean {
    const { room, shipments, reads } = this.parts;
    const shipmentId = type === Message.WriteLater ? body.u32() : undefined;
    if (!body.finished) return false;
    if (shipmentId === undefined) room.caughtUp(peer);
    else {
      room.fellBehind(peer);
      if (!shipments.turnedAway(peer, shipmentId)) reads.turnedAway(peer, shipmentId);
    }
    this.checkRoom();
    return true;
  }
}
