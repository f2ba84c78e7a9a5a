import type { NodePart } from '../node-part.js';
import { type FrameReader, Message, type PeerId, type Transport } from '../rpc/index.js';
import { Announcer, type AnnouncerOptions } from './announcer.js';
import { type ChannelKind, Kind, Listeners } from './listeners.js';

/** Bytes of messages that may join a peer's full queue, so that large writes crowd no message out. More are lost. */
const RESERVE_BYTES = 32 * 1024 * 1024;
/** Roughly what a message takes beside its channel and text. */
const HEADER_BYTES = 16;

export interface PubSubOptions extends AnnouncerOptions {
  /** Whether a channel is one of the pattern's. */
  readonly matches: (pattern: string, channel: string) => boolean;
}

/**
 * Publish and subscribe between nodes. Each knows which channels and patterns have listeners on the others, so a message goes only to
 * nodes where somebody gets it.
 *
 * Promise: at most once, as in Redis. Messages published on one node come in their order. Who has subscribed (`whenHeard`) gets what is
 * published afterwards on any node, as long as the two nodes are connected and `RESERVE_BYTES` is not used up.
 */
export class PubSub implements NodePart {
  readonly messages = [Message.Listeners, Message.ListenersHeard, Message.Publish];
  /** Hands a message of another node to the listeners here. */
  deliver: (kind: ChannelKind, channel: string, message: string) => void = () => {};
  /** Other nodes have other listeners than before. */
  listenersChanged: () => void = () => {};
  private readonly own = new Listeners();
  private readonly peers = new Map<PeerId, Listeners>();
  /** Those who have told all of their listeners. To the others everything is sent, since somebody may listen there. */
  private readonly known = new Set<PeerId>();
  /** Of the last message about these that was taken. */
  private readonly numbers = new Map<PeerId, number>();
  /** By peer: bytes published since a message last found room in its queue. */
  private readonly reserveUsed: number[] = [];
  private readonly announcer: Announcer;

  constructor(
    private readonly transport: Transport,
    private readonly options: PubSubOptions,
  ) {
    this.announcer = new Announcer(this.own, transport, options);
  }

  /** So many clients of this node listen to it from now on. */
  listen(kind: Kind, name: string, clients: number): void {
    this.own.set(kind, name, clients);
    this.announcer.changed(kind, name);
  }

  /** See `Announcer.whenHeard`. */
  whenHeard(done: () => void): void {
    this.announcer.whenHeard(done);
  }

  /** Sends it to the other nodes where somebody listens; how many clients that are, as far as is known here. */
  publish(kind: ChannelKind, channel: string, message: string): number {
    let clients = 0;
    for (const [peer, listeners] of this.peers) {
      const there = listeners.reached(kind, channel, this.options.matches);
      if (there === 0 && this.known.has(peer)) continue;
      if (this.send(peer, kind, channel, message)) clients += there;
    }
    return clients;
  }

  /** What clients of the whole cluster listen to, by node. */
  *everywhere(): Generator<Listeners> {
    yield this.own;
    yield* this.peers.values();
  }

  flush(): void {
    this.announcer.flush();
  }

  /** Some peer had no room for all that `flush` had for it. */
  get hasUntold(): boolean {
    return this.announcer.hasUntold;
  }

  // --- the node's part ---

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
    // Its word may have come first.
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
      // One was lost, or came before this node was ready: the peer waits in vain, and begins anew.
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
