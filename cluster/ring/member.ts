import type { RingMember } from './ring.js';

export interface Member extends RingMember {
  /** The node's id, as 32 hex digits. */
  readonly nodeId: string;
  /** The `host:port` at which other nodes reach this member. `clientAddress` is the one for clients. */
  readonly busAddress: string;
  readonly clientAddress: string;
}
