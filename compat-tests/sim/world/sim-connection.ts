import type { NodeIdHex } from '../../../cluster/rpc/transport.js';

/** What takes longer holds others up, ms. */
const LONG_MS = 10;

/** What travels: a frame of messages, or a step of the handshake or the end of the connection. */
export type Parcel =
  | { readonly kind: 'frame'; readonly bytes: Buffer }
  /** The listener's greeting, to the dialler. */
  | { readonly kind: 'welcome'; readonly hello: Buffer }
  /** The dialler is up. */
  | { readonly kind: 'accept' }
  | { readonly kind: 'refuse'; readonly reason: string }
  | { readonly kind: 'end' };

interface Travelling {
  readonly at: number;
  /** Its bytes alone, ms. */
  readonly takesMs: number;
  readonly parcel: Parcel;
}

/** A process's transport, as the network sees it. */
export interface Endpoint {
  readonly address: string;
  readonly nodeId: NodeIdHex;
  readonly dead: boolean;
  readonly frozen: boolean;
  /** The world's time at which its last long task ends. */
  readonly busyUntil: number;
  /** Whether its pulse thread is sending to that address. */
  pulsesTo(address: string): boolean;
  /** A pulse has arrived at one of its ends. */
  pulsed(end: End): void;
  hello(): Buffer;
  /** Somebody introduces itself; why it is turned away, or null. */
  greeted(end: End, nodeId: NodeIdHex, hello: Buffer): string | null;
  /** It has dialled a node to which it has a connection already. */
  duplicate(address: string, nodeId: NodeIdHex): void;
  receive(connection: Connection, end: End, nodeId: NodeIdHex, parcel: Parcel): void;
  /** One of its ends was closed. */
  ended(end: End, reason: string): void;
}

/** One side of a connection. */
export class End {
  peer = -1;
  up = false;
  closed = false;
  paused = false;
  refused = false;
  /** When something last came from the other side, heartbeats included. */
  heardAt: number;
  /** Rises with everything that comes, heartbeats included. */
  signs = 0;
  /** Nothing comes before what was lost on its way is sent again. */
  stalledUntil = 0;
  /** On the way to this end, in order. */
  inbox: Travelling[] = [];

  constructor(
    readonly transport: Endpoint,
    readonly dialler: boolean,
    /** The address that was dialled. */
    readonly dialled: string,
    readonly bornAt: number,
  ) {
    this.heardAt = bornAt;
  }

  /** The process at this end lives and holds the connection. */
  get open(): boolean {
    return !this.closed && !this.transport.dead;
  }
}

/** A TCP connection: in order both ways, and what is under way when it ends may be lost. */
export class Connection {
  constructor(
    readonly dialler: End,
    readonly listener: End,
  ) {}

  /** Something long is on its way. */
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
