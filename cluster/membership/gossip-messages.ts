import type { PeerId } from '../rpc/index.js';
import type { Digest, MemberState } from './gossip-table.js';

/** Maximum number of entries in one gossip message. The rest goes with the next exchange. */
export const MAX_ENTRIES = 4096;
/**
 * Maximum number of member states in one message. The limit is lower because states are longer than digests.
 */
export const MAX_STATES = 256;

/** The fields that both sides send in every gossip exchange. */
interface Header {
  /** The sender's clock, Unix ms. */
  readonly clock: number;
  /** Whether the sender can hear the receiver. This detects a connection that works only one way. */
  readonly hears: boolean;
}

/**
 * Opens a gossip exchange. It carries checksums of the sender's whole table. They usually match the
 * receiver's, and then no states are exchanged.
 */
export interface Syn extends Header {
  readonly kind: 'syn';
  readonly sumA: number;
  readonly sumB: number;
  /**
   * Digests of some members. If this is null and the checksums differ, the receiver replies with a Syn that
   * has its own digests.
   */
  readonly digests: readonly Digest[] | null;
}

/**
 * The answer to a Syn: the states that the Syn's sender lacks, and the members whose states it should send
 * back.
 */
export interface Ack extends Header {
  readonly kind: 'ack';
  /** The `clock` value of the Syn that this message answers. */
  readonly echo: number;
  readonly states: readonly MemberState[];
  readonly wanted: readonly PeerId[];
}

export interface Ack2 {
  readonly kind: 'ack2';
  readonly states: readonly MemberState[];
}

/** Asks a member to probe another. */
export interface ProbeRequest {
  readonly kind: 'probe-request';
  readonly number: number;
  readonly target: PeerId;
}

/** Asks the receiver for a sign of life, on behalf of `asker`. */
export interface Probe {
  readonly kind: 'probe';
  readonly number: number;
  readonly asker: PeerId;
}

/** The answer to a probe. It goes to the asker, directly or through the member that probed on its behalf. */
export interface ProbeAnswer {
  readonly kind: 'probe-answer';
  readonly number: number;
  readonly asker: PeerId;
  /** False if the member that was asked to probe cannot hear the target either. */
  readonly heard: boolean;
  /** Requests per second that the sender serves. */
  readonly load?: number;
}

export type GossipMessage = Syn | Ack | Ack2 | ProbeRequest | Probe | ProbeAnswer;
