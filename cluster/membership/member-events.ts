import type { Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';
import type { Greeting } from './greeting.js';
import type { Outlived } from './process-starts.js';

/**
 * The membership events that the node handles. `up` is called only for members of the ring, after the cluster
 * has formed. `down` may also be called without a matching `up`.
 */
export interface MemberEvents {
  formed(topology: Topology): void;
  ringChanged(topology: Topology): void;
  /**
   * Called when this node is no longer in the ring. `left` is true if it left in an orderly way and handed
   * over its data.
   */
  removed(left: boolean): void;
  /** Called with the epoch of the ring that the peer uses. */
  sawEpoch(peer: PeerId, epoch: number): void;
  /** Called when a member is connected and has formed the cluster too, so that it can take requests. */
  up(peer: PeerId): void;
  down(peer: PeerId): void;
  /** Called with each greeting of a member, whether or not it has changed. */
  says(peer: PeerId, greeting: Pick<Greeting, 'stopping' | 'preferred'>): void;
  /**
   * Called when peers have seen a later state of this node than its data folder has. The node must restart
   * with a start number and an incarnation above those in `by`.
   */
  outlived(by: Outlived): void;
}
