import type { RecordStore } from '../storage/records/index.js';
import type { Clock, Log, Random } from './environment.js';
import type { Topology } from './ring/index.js';
import type { FrameReader, PeerId, Progress, RequestNumbers, Transport } from './rpc/index.js';

/** What every part of a node works with. */
export interface NodeContext {
  readonly store: RecordStore;
  /** The current topology. It is a new object after each ring change. */
  readonly topology: () => Topology;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly requests: RequestNumbers;
  readonly progress: Progress;
}

/** The time between two ticks of a node, ms. */
export const TICK_MS = 50;

/**
 * A state machine of the protocol beside the coordinator and the replica, such as gossip, handoff or anti-entropy.
 * The node gives it messages, ticks and member events. It sends through its own `NodeContext`.
 */
export interface NodePart {
  /** The message types that go to its `onMessage`. */
  readonly messages?: readonly number[];
  /** The part gets messages and ticks before there is a ring, and hears from nodes outside the ring. */
  readonly beforeRing?: boolean;
  /** False: the message is garbled; the connection is closed. */
  onMessage?(type: number, peer: PeerId, body: FrameReader): boolean;
  /** The cluster has formed, or is known from the disk: from now on there is a topology, and messages come. */
  formed?(): void;
  /** The topology has changed. Anything derived from `before` is stale. */
  ringChanged?(topology: Topology, before: Topology): void;
  /** A member can take requests: it is connected, and messages get through both ways. */
  peerUp?(peer: PeerId): void;
  peerDown?(peer: PeerId): void;
  /** The bare connection, which may be up while nothing gets through. The failure detector needs it. */
  linkUp?(peer: PeerId): void;
  linkDown?(peer: PeerId): void;
  /**
   * Every `TICK_MS`, or later. `nowMs` is Unix ms, which may be set; `elapsedMs` goes on evenly: for deadlines (see `Clock`).
   */
  tick?(nowMs: number, elapsedMs: number): void;
  /** The part must not plan or send anything after this. */
  stop?(): void;
}
