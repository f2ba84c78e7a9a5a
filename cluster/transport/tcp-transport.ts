import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { type Clock, type Log, type Random, TIMER_ALIGNMENT_MS } from '../environment.js';
import {
  type DialOutcome,
  type FrameWriter,
  NODE_STOPPING_REASON,
  type NodeIdHex,
  OWN_ADDRESS_UNKNOWN_REASON,
  PEER_STARTUP_WARNING_GRACE_MS,
  type PeerId,
  PeerLinksWithUnsentMessages,
  type Transport,
  type TransportHandlers,
} from '../rpc/index.js';
import type { Address } from './address.js';
import { newTransportCounters, type TransportCounters } from './counters.js';
import { Dialler, type DiallerDependencies } from './dialler.js';
import { type ClusterSecrets, HandshakeFrameType, type HandshakeOpening, NONCE_BYTES } from './handshake.js';
import { type TransportLimits, transportLimitsWith } from './limits.js';
import { PeerConnection, type PeerConnectionOwner } from './link.js';
import { resolveDuplicateConnection, shouldAcceptPeerConnection } from './pairing.js';
import { LivenessPulseReceiver } from './pulse-receiver.js';
import { RateLimitedLog } from './rate-limited-log.js';
import { dialPeer, type ListenerTls, SocketListener } from './socket-listener.js';
import { BUS_PROTOCOL_VERSION, PROTOCOL_TOO_OLD_REASON } from './versions.js';

export const BOOT_ID_BYTES = 8;
/** The reason that a peer gives for a refusal is cut to this many characters. */
const MAX_REASON = 1024;
/** The reason for closing a redundant second connection to a node. This is normal, so it is not logged. */
const DUPLICATE = 'there is another connection';
/** Matches the errors of a call to a node that does not listen yet, or whose container has no name yet. */
const NOT_THERE = /ECONNREFUSED|ECONNRESET|EPIPE|ENOTFOUND/;

export interface TcpTransportOptions {
  readonly nodeId: NodeIdHex;
  /**
   * Returns the secrets of which a new connection must prove one. Open connections outlast a change. With '',
   * any node without a secret is accepted.
   */
  readonly secrets: () => ClusterSecrets;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly limits?: Partial<TransportLimits>;
  /**
   * The TLS settings for connections between nodes. If TLS is optional, this node accepts it but dials
   * without it.
   */
  readonly tls?: ListenerTls;
}

/**
 * Carries messages between nodes over TCP, without interpreting them. Each pair of nodes shares one
 * connection, which is authenticated with the cluster secret (`handshake.ts`). There is one socket write per
 * peer and turn (`link.ts`).
 */
export class TcpTransport implements Transport, PeerConnectionOwner, DiallerDependencies {
  readonly limits: TransportLimits;
  readonly counters: TransportCounters = newTransportCounters();
  readonly secrets: () => ClusterSecrets;
  private readonly nodeId: NodeIdHex;
  readonly boot = randomBytes(BOOT_ID_BYTES).toString('hex');
  private readonly clock: Clock;
  private readonly log: Log;
  private readonly limitedLog: RateLimitedLog;
  private readonly dialler: Dialler;
  private handlers!: TransportHandlers;
  private attached = false;
  private attachedAt = 0;
  private readonly socketListener: SocketListener;
  private readonly tls: ListenerTls | undefined;
  private closed = false;
  private cancelTick: () => void = () => {};
  private readonly links = new Set<PeerConnection>();
  /** The incoming links whose other end has not yet proved that it knows the cluster secret, oldest first. */
  private readonly strangers = new Set<PeerConnection>();
  private readonly byNode = new Map<NodeIdHex, PeerConnection>();
  private readonly byPeer: (PeerConnection | undefined)[] = [];
  /**
   * The extra links on which peers send signs of life (pulses) while their main thread is busy, each with its
   * receiver.
   */
  private readonly pulses = new Map<PeerConnection, LivenessPulseReceiver>();
  /**
   * The links that this node has accepted and that wait for the decision of the peer, whose id is smaller.
   */
  private readonly wished = new Map<NodeIdHex, PeerConnection>();
  private wishes = 0;
  /**
   * The nonces of this node's open handshakes. If the other end presents one of them, this node has dialled
   * itself.
   */
  private readonly ownNonces = new Set<string>();
  /**
   * The outcome to report when a dialled link closes. A link without an entry is reported as failed, with its
   * close reason.
   */
  private readonly outcomes = new WeakMap<PeerConnection, DialOutcome>();
  /** The links that have messages queued in this turn and need a flush. */
  private readonly gathered: PeerLinksWithUnsentMessages<PeerConnection>;

  constructor(options: TcpTransportOptions) {
    this.nodeId = options.nodeId;
    this.secrets = options.secrets;
    this.clock = options.clock;
    this.log = options.log;
    this.limitedLog = new RateLimitedLog(options.log, options.clock);
    this.limits = transportLimitsWith(options.limits ?? {});
    this.gathered = new PeerLinksWithUnsentMessages(this.clock, () => this.handlers.onGathered());
    this.dialler = new Dialler(this, options.random);
    this.tls = options.tls;
    this.socketListener = new SocketListener(
      {
        tls: options.tls,
        isOpen: () => this.attached,
        maxWaiting: () => this.limits.maxHalfOpen,
        refused: (from, reason) => this.turnedAway(from, reason),
      },
      (socket) => this.take(socket),
    );
  }

  attach(handlers: TransportHandlers): void {
    this.handlers = handlers;
    this.attached = true;
    this.attachedAt = this.clock.elapsed();
    this.armTick();
  }

  /**
   * Listens on `host:port` and returns the port; 0 picks a free one. Connections are reset until `attach` is
   * called. Rejects if the port cannot be bound.
   */
  async listen(host: string, port: number): Promise<number> {
    const got = await this.socketListener.listen(host, port);
    this.socketListener.onError((error) =>
      this.log.error(
        { err: error },
        'the bus port failed to accept a connection; if this repeats, other nodes may be unable to connect: check the limit on open files',
      ),
    );
    return got;
  }

  /**
   * Sends the queued messages and closes all connections. `onDown` is called for each peer that was
   * connected.
   */
  async close(): Promise<void> {
    this.closed = true;
    this.cancelTick();
    this.dialler.close();
    const ended = [...this.links].map((link) => {
      link.flush();
      return link.end(NODE_STOPPING_REASON);
    });
    await Promise.all([this.socketListener.close(), ...ended]);
  }

  writer(peer: PeerId, isEnd = false, isPatient = false): FrameWriter | undefined {
    const link = this.byPeer[peer];
    if (link === undefined) return undefined;
    if (link.queuedBytes >= this.limits.maxQueuedBytes && !isEnd) {
      this.counters.queueFull++;
      return undefined;
    }
    this.gathered.add(link, isPatient);
    return link.out;
  }

  get hasGathered(): boolean {
    return this.gathered.isAnyDue;
  }

  flush(): void {
    this.gathered.flush(flushLink);
  }

  /** Lists the established connections. `since` is on the `Clock.elapsed` clock. */
  openLinks(): { peer: PeerId; dialled: boolean; since: number; queuedBytes: number }[] {
    return this.byPeer.flatMap((link, peer) =>
      link === undefined
        ? []
        : { peer, dialled: link.dialler, since: link.upSince, queuedBytes: link.queuedBytes },
    );
  }

  isUp(peer: PeerId): boolean {
    return this.byPeer[peer] !== undefined;
  }

  isFull(peer: PeerId): boolean {
    return this.queuedBytes(peer) >= this.limits.maxQueuedBytes;
  }

  signsOf(peer: PeerId): number {
    return this.byPeer[peer]?.signs ?? 0;
  }

  queuedBytes(peer: PeerId): number {
    return this.byPeer[peer]?.queuedBytes ?? 0;
  }

  isHeldUp(peer: PeerId): boolean {
    return this.byPeer[peer]?.isHeldUp ?? false;
  }

  drop(peer: PeerId, reason: string): void {
    this.byPeer[peer]?.close(reason);
  }

  connect(address: string): void {
    if (!this.closed) this.dialler.connect(address);
  }

  forget(address: string): void {
    this.dialler.forget(address);
  }

  isNodeUp(nodeId: NodeIdHex): boolean {
    return this.byNode.has(nodeId);
  }

  after(ms: number, run: () => void, onBeat = false): () => void {
    const timer = this.clock.setTimer(ms, run, onBeat);
    return () => this.clock.clearTimer(timer);
  }

  report(address: string, outcome: DialOutcome): void {
    if (outcome.kind === 'duplicate') {
      this.log.error(
        { address, node: this.nodeId },
        'the node at this address has the same id as this node, so one of the two has a copied data folder or the same node-id setting: stop that one, and start it with an empty folder and another node-id',
      );
    } else if (outcome.kind !== 'up' && outcome.kind !== 'self' && !this.isNormal(outcome.reason)) {
      this.limitedLog.warn(
        'dial',
        { address, reason: outcome.reason },
        'no connection to a node, trying again automatically; if this lasts, check that node and its bus port',
      );
    }
    this.handlers.onDial(address, outcome);
  }

  open(to: Address, name: string): PeerConnection {
    return this.adopt(dialPeer(to, this.tls), true, name);
  }

  onProven(link: PeerConnection, remote: HandshakeOpening, version: number): boolean {
    this.strangers.delete(link);
    if (remote.nodeId === this.nodeId) return this.metOwnId(link, this.ownNonces.has(remote.nonce));
    if (version < BUS_PROTOCOL_VERSION) {
      this.refuse(link, PROTOCOL_TOO_OLD_REASON);
      return false;
    }
    const hello = this.handlers.hello();
    if (hello.length > this.limits.maxHelloBytes) {
      this.log.error(
        { bytes: hello.length },
        'cannot connect to other nodes: the handshake message of this node is too long; check whether its list of seeds is very long',
      );
      link.close('our greeting is too long');
      return false;
    }
    link.control(HandshakeFrameType.Hello, hello);
    return true;
  }

  onControl(link: PeerConnection, type: number, payload: Buffer): void {
    if (type === HandshakeFrameType.Hello && !link.accepted) this.greeted(link, payload);
    else if (type === HandshakeFrameType.Accept && link.accepted && payload.length === 4)
      this.wanted(link, payload);
    else if (type === HandshakeFrameType.Refuse)
      this.refused(link, payload.toString('latin1', 0, MAX_REASON));
    else if (type === HandshakeFrameType.Duplicate) this.duplicate(link);
    else if (type === HandshakeFrameType.Pulses && !link.accepted && !link.dialler) this.takePulses(link);
    else link.close(`control frame ${type} out of place`);
  }

  onMessage(link: PeerConnection, buffer: Buffer, start: number, end: number): boolean {
    if (!link.accepted) return this.pulses.get(link)!.receive(buffer, start, end);
    return this.handlers.onMessage(link.peer, buffer, start, end);
  }

  delaysLong(type: number): boolean {
    return this.handlers.delaysLong?.(type) === true;
  }

  onClosed(link: PeerConnection, wasUp: boolean, reason: string): void {
    this.links.delete(link);
    this.ownNonces.delete(link.opening.nonce);
    if (this.pulses.delete(link)) return;
    if (this.wished.get(link.nodeId) === link) this.wished.delete(link.nodeId);
    if (wasUp) this.wentDown(link, reason);
    else if (link.dialler) this.dialler.onFailed(link, this.outcomes.get(link) ?? { kind: 'failed', reason });
    else if (this.strangers.delete(link)) this.turnedAway(link.remote, reason);
  }

  private takePulses(link: PeerConnection): void {
    const main = this.byNode.get(link.nodeId);
    if (main?.boot !== link.boot) return link.close('pulses of a process that is not connected');
    this.closePulses(main);
    this.pulses.set(
      link,
      new LivenessPulseReceiver(main, (isWorking) => this.handlers.onPulse?.(main.peer, isWorking)),
    );
    link.raise(this.clock.elapsed());
  }

  private closePulses(main: PeerConnection): void {
    for (const [link, receiver] of this.pulses) if (receiver.main === main) link.close('not needed');
  }

  private turnedAway(from: string, reason: string): void {
    this.counters.failedHandshakes++;
    this.limitedLog.warn(
      'stranger',
      { from, reason },
      'rejected a connection to the bus port, which is only for the nodes of this cluster; if it came from one of them, resolve the cause that the reason field names',
    );
  }

  private take(socket: Socket): void {
    this.counters.taken++;
    if (this.strangers.size >= this.limits.maxHalfOpen) {
      const [oldest] = this.strangers;
      this.counters.pushedOut++;
      oldest?.close('too many handshakes are pending, and this was the oldest');
    }
    this.strangers.add(this.adopt(socket, false, socket.remoteAddress ?? 'unknown'));
  }

  private adopt(socket: Socket, dialler: boolean, remote: string): PeerConnection {
    const nonce = randomBytes(NONCE_BYTES).toString('hex');
    this.ownNonces.add(nonce);
    const link = new PeerConnection(this, socket, dialler, remote, {
      nodeId: this.nodeId,
      boot: this.boot,
      nonce,
    });
    this.links.add(link);
    return link;
  }

  /**
   * Handles an authenticated peer that has this node's id: this node itself, or a copy of it. The dialling
   * side records which and closes; the listening side waits for that.
   */
  private metOwnId(link: PeerConnection, self: boolean): boolean {
    if (!link.dialler) return true;
    this.outcomes.set(link, { kind: self ? 'self' : 'duplicate' });
    link.close(self ? 'this is ourselves' : 'a node with our own id');
    return false;
  }

  private greeted(link: PeerConnection, payload: Buffer): void {
    if (link.nodeId === this.nodeId) {
      link.close('a node with our own id');
      return;
    }
    const verdict = this.handlers.onHello(link.nodeId, payload);
    if (!verdict.accept) return this.refuse(link, verdict.reason);
    link.peer = verdict.peer;
    link.accepted = true;
    // The node with the smaller id waits for the peer's `Accept`, and chooses in `wanted` (see `pairing.ts`).
    if (this.nodeId < link.nodeId) return;
    const current = this.wished.get(link.nodeId) ?? this.byNode.get(link.nodeId);
    if (!shouldAcceptPeerConnection(current, link)) {
      this.duplicate(link);
      return;
    }
    this.wished.set(link.nodeId, link);
    this.sendWish(link);
  }

  private wanted(link: PeerConnection, payload: Buffer): void {
    const current = this.byNode.get(link.nodeId);
    if (this.nodeId < link.nodeId) {
      link.wish = payload.readUInt32BE(0);
      if (resolveDuplicateConnection(current, link) === 'duplicate') {
        link.closeWith(HandshakeFrameType.Duplicate, DUPLICATE);
        return;
      }
      this.sendWish(link);
    }
    current?.close('replaced by a new connection');
    this.raise(link);
  }

  private sendWish(link: PeerConnection): void {
    const wish = Buffer.allocUnsafe(4);
    wish.writeUInt32BE(this.wishes++ >>> 0);
    link.control(HandshakeFrameType.Accept, wish);
  }

  private refuse(link: PeerConnection, reason: string): void {
    this.noteRefusal(link, 'unwanted', reason, 'refused the connection from another node');
    link.closeWith(HandshakeFrameType.Refuse, reason);
  }

  private refused(link: PeerConnection, reason: string): void {
    this.noteRefusal(link, 'refused', reason, 'another node refused the connection from this node');
    link.close(`refused: ${reason}`);
  }

  private noteRefusal(
    link: PeerConnection,
    kind: 'refused' | 'unwanted',
    reason: string,
    text: string,
  ): void {
    this.counters.refused++;
    this.outcomes.set(link, { kind, nodeId: link.nodeId, reason });
    // Members refuse the first call of every node that joins. Only the refused node knows if that lasts.
    if (this.isNormal(reason) || (kind === 'unwanted' && reason === OWN_ADDRESS_UNKNOWN_REASON)) return;
    this.limitedLog.warn('refusal', { node: link.nodeId, address: link.remote, reason }, text);
  }

  /** Whether connections fail for this reason in a healthy cluster, so that it deserves no warning. */
  private isNormal(reason: string): boolean {
    const isStarting = this.clock.elapsed() - this.attachedAt < PEER_STARTUP_WARNING_GRACE_MS;
    return (
      reason === DUPLICATE ||
      (isStarting && (reason === OWN_ADDRESS_UNKNOWN_REASON || NOT_THERE.test(reason)))
    );
  }

  private duplicate(link: PeerConnection): void {
    if (this.byNode.has(link.nodeId)) this.outcomes.set(link, { kind: 'up', nodeId: link.nodeId });
    link.close(DUPLICATE);
  }

  private raise(link: PeerConnection): void {
    if (link.isClosed) return;
    // Two different nodes were accepted under the same address before either had finished connecting.
    if (this.byPeer[link.peer] !== undefined)
      return link.close('another node is connected under its address');
    this.wished.delete(link.nodeId);
    this.ownNonces.delete(link.opening.nonce);
    this.byNode.set(link.nodeId, link);
    this.byPeer[link.peer] = link;
    link.raise(this.clock.elapsed());
    this.handlers.onUp(link.peer, { remote: link.remote, dialled: link.dialler });
    this.dialler.onUp(link);
  }

  private wentDown(link: PeerConnection, reason: string): void {
    this.closePulses(link);
    this.byNode.delete(link.nodeId);
    this.byPeer[link.peer] = undefined;
    const stoodFor = this.clock.elapsed() - link.upSince;
    this.dialler.onNodeDown(link, stoodFor >= this.limits.backoffMaxMs);
    this.handlers.onDown(link.peer, reason);
  }

  private armTick(): void {
    const { heartbeatMs } = this.limits;
    const tick = (): void => {
      this.armTick();
      for (const link of [...this.byNode.values()]) link.tick();
    };
    this.cancelTick = this.after(heartbeatMs, tick, heartbeatMs % TIMER_ALIGNMENT_MS === 0);
  }
}

function flushLink(link: PeerConnection): void {
  link.flush();
}
