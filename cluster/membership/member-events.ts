import type { Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';
import type { Greeting } from './greeting.js';
import type { Outlived } from './process-starts.js';

/**
 * What the node is told. `up` is of members of the ring only, once the cluster has formed; a `down` may be one too many.
 */
export interface MemberEvents {
  formed(topology: Topology): void;
  ringChanged(topology: Topology): void;
  /** This node is in the ring no longer. `left`: it was there when it was taken out, and has handed over what it had. */
  removed(left: boolean): void;
  /** The peer goes by the ring of that epoch. */
  sawEpoch(peer: PeerId, epoch: number): void;
  /** A member is connected, has formed the cluster itself, and may be asked things. */
  up(peer: PeerId): void;
  down(peer: PeerId): void;
  /** What a member says of itself, news or not. */
  says(peer: PeerId, greeting: Pick<Greeting, 'stopping' | 'preferred'>): void;
  /** Our data folder is older than what others have seen of us: this node has to go on under a higher start number. */
  outlived(by: Outlived): void;
}
