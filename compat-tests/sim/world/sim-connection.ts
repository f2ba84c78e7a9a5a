import type { NodeIdHex } from '../../../cluster/rpc/transport.js';

/** A message whose transmission takes longer than this counts as holding up its connection, in ms. */
const LONG_MS = 10;

/**
 * One item sent over a connection: a frame of messages, a handshake message, or the end of the connection.
 */
export type Parcel =
  | { readonly kind: 'frame'; readonly bytes: Buffer }
  /** The listener's greeting to the dialler. */
  | { readonly kind: 'welcome'; readonly hello: Buffer }
  /** The dialler's confirmation that it has accepted the greeting and the connection is up. */
  | { readonly kind: 'accept' }
  | { readonly kind: 'refuse'; readonly reason: string }
  | { readonly kind: 'end' };

interface Travelling {
  readonly at: number;
  /** Transmission time due to the parcel's size alone, without latency, in ms. */
  readonly takesMs: number;
  readonly parcel: Parcel;
}

/** A process's transport, as the network sees it. */
export interface Endpoint {
  readonly address: string;
  readonly nodeId: NodeIdHex;
  readonly dead: boolean;
  readonly frozen: boolean;
  /** Simulated time at which the process's latest long task ends. */
  readonly busyUntil: number;
  /**
   * Returns true if the process is in a long task and its pulse thread sends signs of life to that address.
   */
  pulsesTo(address: string): boolean;
  /** Called when a sign of life from a busy peer's pulse thread arrives at `end`. */
  pulsed(end: End): void;
  hello(): Buffer;
  /** Handles a peer's greeting. Returns the reason for rejecting the peer, or null to accept it. */
  greeted(end: End, nodeId: NodeIdHex, hello: Buffer): string | null;
  /** Called when this endpoint has dialled a node with which it already has a connection. */
  duplicate(address: string, nodeId: NodeIdHex): void;
  receive(connection: Connection, end: End, nodeId: NodeIdHex, parcel: Parcel): void;
  /** Called when one of this endpoint's connection ends has been closed. */
  ended(end: End, reason: string): void;
}

/** One side of a connection. */
export class End {
  peer = -1;
  up = false;
  closed = false;
  refused = false;
  /** Simulated time at which anything last arrived from the other side, including heartbeats. */
  heardAt: number;
  /** Count of arrivals from the other side, including heartbeats. */
  signs = 0;
  /**
   * Simulated time until which this end receives no heartbeats, because a lost packet awaits retransmission.
   */
  stalledUntil = 0;
  /** Parcels in transit to this end, in order of arrival. */
  inbox: Travelling[] = [];

  constructor(
    readonly transport: Endpoint,
    readonly dialler: boolean,
    /** The address that this end dialled, or '' on the listener's side. */
    readonly dialled: string,
    readonly bornAt: number,
  ) {
    this.heardAt = bornAt;
  }

  /** True if this end is not closed and its process is alive. */
  get open(): boolean {
    return !this.closed && !this.transport.dead;
  }
}

/**
 * A simulated TCP connection. It delivers in order in both directions, and may lose data in transit when it
 * ends.
 */
export class Connection {
  constructor(
    readonly dialler: End,
    readonly listener: End,
  ) {}

  /** True if a message with a long transmission time is in transit, in either direction. */
  get isHeldUp(): boolean {
    return this.ends.some(({ inbox }) => inbox.some(({ takesMs }) => takesMs > LONG_MS));
  }

  other(end: End): End {
    return end === this.dialler ? this.listener : this.dialler;
  }

  get ends(): readonly [End, End] {
    return [this.dialler, this.listener];
  }
}
