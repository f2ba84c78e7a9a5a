import type { NodePart } from '../node-part.js';
import { type FrameReader, Message, type PeerId, type Transport } from '../rpc/index.js';
import { Announcer, type AnnouncerOptions } from './announcer.js';
import { type ChannelKind, Kind, Listeners } from './listeners.js';

/**
 * How many bytes of published messages can be added to a peer's full queue, so that large writes do not crowd
 * them out. Further messages are dropped.
 */
const RESERVE_BYTES = 32 * 1024 * 1024;
/** The approximate size of a published message on the wire, excluding its channel and payload. */
const HEADER_BYTES = 16;

export interface PubSubOptions extends AnnouncerOptions {
  /** Returns true if the channel name matches the glob pattern. */
  readonly matches: (pattern: string, channel: string) => boolean;
}

/**
 * Publish and subscribe between nodes. Each node knows the other nodes' subscriptions, and sends a message
 * only to nodes with a matching subscriber.
 *
 * Delivery is at most once, as in Redis. Messages published on the same node arrive in order. After
 * `whenHeard`, a subscriber gets the messages published on any node, as long as the two nodes stay connected
 * and `RESERVE_BYTES` is not used up.
 */
export class PubSub implements NodePart {
  readonly messages = [Message.Listeners, Message.ListenersHeard, Message.Publish];
  /** Delivers a message that was published on another node to this node's subscribers. */
  deliver: (kind: ChannelKind, channel: string, message: string) => void = () => {};
  /**
   * Called when the subscriptions on another node may have changed: after each update from a peer, and when a
   * peer disconnects.
   */
  listenersChanged: () => void = () => {};
  private readonly own = new Listeners();
  private readonly peers = new Map<PeerId, Listeners>();
  /**
   * The peers whose subscriptions are fully known. Other peers get every message, since they might have a
   * subscriber.
   */
  private readonly known = new Set<PeerId>();
  /** For each peer, the sequence number of the last subscription message that was accepted from it. */
  private readonly numbers = new Map<PeerId, number>();
  /** For each peer, the bytes published to it since its queue became full. */
  private readonly reserveUsed: number[] = [];
  private readonly announcer: Announcer;

  constructor(
    private readonly transport: Transport,
    private readonly options: PubSubOptions,
  ) {
    this.announcer = new Announcer(this.own, transport, options);
  }

  /**
   * Sets how many of this node's clients subscribe to a channel or pattern, and announces that to the peers.
   */
  listen(kind: Kind, name: string, clients: number): void {
    this.own.set(kind, name, clients);
    this.announcer.changed(kind, name);
  }

  /**
   * Calls `done` when the live peers have confirmed this node's subscriptions, or on timeout. See
   * `Announcer.whenHeard`.
   */
  whenHeard(done: () => void): void {
    this.announcer.whenHeard(done);
  }

  /**
   * Sends a message to the peers that have subscribers for it, or whose subscriptions are not fully known.
   * Returns the number of known subscribers on the peers to which it could be sent.
   */
  publish(kind: ChannelKind, channel: string, message: string): number {
    let clients = 0;
    for (const [peer, listeners] of this.peers) {
      const there = listeners.reached(kind, channel, this.options.matches);
      if (there === 0 && this.known.has(peer)) continue;
      if (this.send(peer, kind, channel, message)) clients += there;
    }
    return clients;
  }

  /** Yields the subscriptions of this node and of each connected peer. */
  *everywhere(): Generator<Listeners> {
    yield this.own;
    yield* this.peers.values();
  }

  flush(): void {
    this.announcer.flush();
  }

  /** True if some subscription update has not been sent to every connected peer yet. */
  get hasUntold(): boolean {
    return this.announcer.hasUntold;
  }

  // --- NodePart ---

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    if (type === Message.Listeners) return this.onListeners(peer, body);
    if (type === Message.ListenersHeard) {
      const change = body.f64();
      if (!body.finished) return false;
      this.announcer.heard(peer, change);
      return true;
    }
    const kind = body.u8();
    const channel = body.latin1();
    const message = body.latin1();
    if (!body.finished) return false;
    if (kind === Kind.Channel || kind === Kind.ShardChannel) this.deliver(kind, channel, message);
    return true;
  }

  linkUp(peer: PeerId): void {
    // Keep existing subscriptions: the peer's announcement can arrive before this event.
    if (!this.peers.has(peer)) this.peers.set(peer, new Listeners());
    this.announcer.linkUp(peer);
  }

  linkDown(peer: PeerId): void {
    this.peers.delete(peer);
    this.known.delete(peer);
    this.numbers.delete(peer);
    this.listenersChanged();
    this.announcer.linkDown(peer);
  }

  tick(_: number, elapsedMs: number): void {
    this.announcer.tick(elapsedMs);
  }

  private onListeners(peer: PeerId, body: FrameReader): boolean {
    const number = body.u32();
    const before = body.u32();
    const change = body.f64();
    const names = Array.from({ length: body.u16() }, () => [body.u8(), body.u32(), body.latin1()] as const);
    if (!body.finished) return false;
    if (before === 0) {
      this.peers.set(peer, new Listeners());
      this.known.delete(peer);
    } else if (before !== this.numbers.get(peer)) {
      // A message was lost, or arrived before this node was ready. Do not confirm, so that the peer resends
      // its full list.
      this.known.delete(peer);
      return true;
    }
    if (change > 0) this.known.add(peer);
    this.numbers.set(peer, number);
    const listeners = this.peers.get(peer)!;
    for (const [kind, clients, name] of names) listeners.set(kind, name, clients);
    this.listenersChanged();
    const out = this.transport.writer(peer, true);
    if (out === undefined) return true;
    out.begin();
    out.u8(Message.ListenersHeard);
    out.f64(change);
    out.end();
    return true;
  }

  private send(peer: PeerId, kind: ChannelKind, channel: string, message: string): boolean {
    const used = this.reserveUsed[peer] ?? 0;
    this.reserveUsed[peer] = this.transport.isFull(peer)
      ? used + HEADER_BYTES + channel.length + message.length
      : 0;
    const out = this.transport.writer(peer, used < RESERVE_BYTES);
    if (out === undefined) return false;
    out.begin();
    out.u8(Message.Publish);
    out.u8(kind);
    out.latin1(channel);
    out.latin1(message);
    return out.end();
  }
}
