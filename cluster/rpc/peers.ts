import type { Topology } from '../ring/index.js';
import type { Forwarder } from './forwarder.js';
import type { CallDone } from './peer-calls.js';
import type { PeerId } from './transport.js';

/** What a room needs of its node to ask the others: who there is, who lives, and a question to one of them. */
export interface Peers {
  /** Whether the cluster has formed and this node is in it. */
  readonly ready: boolean;
  /** Throws until the cluster has formed. */
  readonly topology: Topology;
  readonly forwarder: Forwarder;
  isUp(peer: PeerId): boolean;
  query(peer: PeerId, kind: number, payload: string, done: CallDone): void;
}
