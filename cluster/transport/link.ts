import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { FrameWriter } from '../rpc/frame-writer.js';
import type { NodeIdHex, PeerId } from '../rpc/index.js';
import type { Counters } from './counters.js';
import { type Control, controlFrame, Handshake, type HandshakeHost, type Opening } from './handshake.js';
import { MOST_FRAME_BYTES, type TransportLimits } from './limits.js';
import { MessageSplitter } from './message-splitter.js';
import { bindingOf } from './socket-listener.js';

/** How long a closed connection may take to deliver its last words before it is cut. */
const LINGER_MS = 1000;

/** What a link reports; all calls come from the event loop, never from inside `flush`. */
export interface LinkOwner {
  readonly limits: TransportLimits;
  readonly counters: Counters;
  readonly secret: string;
  /** Runs after `ms` unless the returned function is called first. */
  after(ms: number, run: () => void): () => void;
  onProven(link: Link, remote: Opening, version: number): boolean;
  onControl(link: Link, type: number, payload: Buffer): void;
  onMessage(link: Link, buffer: Buffer, start: number, end: number): boolean;
  /** Exactly once, whatever ended it. */
  onClosed(link: Link, wasUp: boolean, reason: string): void;
}

/**
 * One TCP connection to another node: first the handshake, then messages both ways.
 *
 * Outgoing bytes alternate between two buffers: while the socket has one, the next frame gathers in the other, and goes out
 * when the first is written. So an idle link adds no delay, and a busy one sends fewer, larger frames by itself.
 * (Measured, per frame of one 170-byte message: 0.9 µs with two buffers, 2.7 µs and more with a fresh one each.)
 */
export class Link implements HandshakeHost {
  /** Who is there; '' until it has proven itself. */
  nodeId: NodeIdHex = '';
  boot = '';
  /** The node's number for the peer; -1 until it has accepted it. */
  peer: PeerId = -1;
  /** Position of the other side's wish for this connection among its wishes; see `pairing.ts`. */
  wish = -1;
  /** We want this connection. */
  accepted = false;
  /** When the handshake was over, ms. */
  upSince = 0;
  /** Something waits in `out` and the transport knows it. */
  dirty = false;
  /** Rises with every chunk that arrives. */
  signs = 0;
  readonly out: FrameWriter;
  private phase: 'handshake' | 'up' | 'closed' = 'handshake';
  private readonly handshake: Handshake;
  private readonly splitter: MessageSplitter;
  private readonly cancelDeadline: () => void;
  /** Handed to the socket, not yet written. */
  private inFlight: Buffer | undefined;
  private sentSinceTick = false;
  private silentTicks = 0;
  private paused = false;

  constructor(
    private readonly owner: LinkOwner,
    private readonly socket: Socket,
    /** We dialled. */
    readonly dialler: boolean,
    /** The other end, for the log. */
    readonly remote: string,
    readonly opening: Opening,
  ) {
    const { limits } = owner;
    this.out = new FrameWriter(limits.maxFrameBytes);
    this.splitter = new MessageSplitter(MOST_FRAME_BYTES, (buffer, start, end) =>
      this.deliver(buffer, start, end),
    );
    this.handshake = new Handshake(
      dialler,
      opening,
      owner.secret,
      limits.maxHelloBytes,
      () => bindingOf(socket),
      this,
    );
    this.cancelDeadline = owner.after(limits.handshakeMs, () => this.close(this.lateness()));
    socket.setNoDelay(true);
    // Heartbeats see a dead peer sooner; this is for links the node has paused.
    socket.setKeepAlive(true, 10_000);
    socket.on('data', (chunk) => this.receive(chunk));
    socket.on('error', (error) => this.close(error.message));
    socket.on('end', () => this.close(this.farewell()));
    socket.on('close', () => this.close('connection closed'));
    const ready = socket instanceof TLSSocket ? 'secureConnect' : 'connect';
    if (dialler) socket.on(ready, () => this.handshake.start());
  }

  get isUp(): boolean {
    return this.phase === 'up';
  }

  get isClosed(): boolean {
    return this.phase === 'closed';
  }

  get queuedBytes(): number {
    return this.out.length + (this.inFlight?.length ?? 0);
  }

  /** See `Transport`. */
  get isHeldUp(): boolean {
    return this.inFlight !== undefined || this.splitter.isWithin;
  }

  /** The handshake is over: messages may flow. */
  raise(now: number): void {
    this.cancelDeadline();
    this.upSince = now;
    this.phase = 'up';
  }

  /** Hands the gathered frame to the socket, unless the one before is still on its way: then it follows that one. */
  flush(): void {
    this.dirty = false;
    if (this.phase !== 'up' || this.inFlight !== undefined || this.out.length === 0) return;
    const frame = this.out.take();
    this.inFlight = frame;
    this.sentSinceTick = true;
    this.owner.counters.writes++;
    this.owner.counters.bytesOut += frame.length;
    this.socket.write(frame, () => {
      this.inFlight = undefined;
      this.out.giveBack(frame);
      this.flush();
    });
  }

  /** Once every heartbeat period. Counts periods, not milliseconds: if this process slept, nobody else is to blame. */
  tick(): void {
    if (this.phase !== 'up') return;
    const { heartbeatMs, heartbeatTimeoutMs } = this.owner.limits;
    // That nobody reads what it sends is not the peer's fault.
    if (this.paused) this.signs++;
    else if (++this.silentTicks > heartbeatTimeoutMs / heartbeatMs) {
      this.close(`nothing heard for ${heartbeatTimeoutMs} ms`);
      return;
    }
    if (!this.sentSinceTick && this.inFlight === undefined) {
      this.out.empty();
      this.flush();
    }
    this.sentSinceTick = false;
  }

  /** The peer has given a sign of life. */
  countSign(): void {
    this.silentTicks = 0;
    this.signs++;
  }

  pause(): void {
    this.paused = true;
    this.socket.pause();
  }

  resume(): void {
    this.paused = false;
    this.silentTicks = 0;
    this.socket.resume();
  }

  /** A control frame of the handshake. */
  control(type: number, payload: Buffer): void {
    this.send(controlFrame(type, payload));
  }

  /** Says why, then closes. Only before the link is up. */
  closeWith(type: typeof Control.Refuse | typeof Control.Duplicate, text: string): void {
    this.control(type, Buffer.from(text.slice(0, 1024), 'latin1'));
    this.close(text, true);
  }

  /** Ends the link. With `gently` what was sent before is still delivered. */
  close(reason: string, gently = false): void {
    if (this.phase === 'closed') return;
    const wasUp = this.phase === 'up';
    this.phase = 'closed';
    this.cancelDeadline();
    if (gently) this.linger();
    else this.socket.destroy();
    this.owner.onClosed(this, wasUp, reason);
  }

  /** Ends the link; resolves when what was sent before is delivered, or after a while. */
  end(reason: string): Promise<void> {
    const ended = new Promise<void>((resolve) => this.socket.once('close', () => resolve()));
    this.close(reason, true);
    return ended;
  }

  send(bytes: Buffer): void {
    if (this.phase === 'handshake') this.socket.write(bytes);
  }

  onProven(remote: Opening, version: number): boolean {
    this.nodeId = remote.nodeId;
    this.boot = remote.boot;
    return this.owner.onProven(this, remote, version);
  }

  onControl(type: number, payload: Buffer): boolean {
    this.owner.onControl(this, type, payload);
    return this.phase === 'handshake';
  }

  onFailure(reason: string): void {
    this.close(reason);
  }

  private lateness(): string {
    if (this.socket.connecting)
      return 'no connection in time: nobody answers at its address, or its name is not found';
    // A server for clients takes the opening for the beginning of a command, and waits for the rest.
    return `no handshake in time${this.dialler ? ': is this its port for nodes, not that for clients?' : ''}`;
  }

  /** Who refuses a stranger does not say why; the likeliest causes are worth a hint. */
  private farewell(): string {
    if (!this.dialler || this.nodeId !== '') return 'closed by the other side';
    const tls =
      this.socket instanceof TLSSocket
        ? 'Does it talk by TLS too, and believe the certificate of this node'
        : 'Does it want TLS (tls-cluster)';
    return `closed by the other side during the handshake: is the cluster secret the same? ${tls}?`;
  }

  private linger(): void {
    const cancel = this.owner.after(LINGER_MS, () => this.socket.destroy());
    this.socket.once('close', cancel);
    this.socket.resume();
    // What has gathered behind a frame that is still on its way.
    if (this.out.length > 0) this.socket.write(this.out.take());
    this.socket.end();
  }

  private receive(chunk: Buffer): void {
    if (this.phase === 'closed') return;
    this.countSign();
    let rest = chunk;
    if (this.phase === 'handshake') {
      rest = this.handshake.feed(chunk);
      if (!this.isUp) return;
    }
    this.owner.counters.bytesIn += rest.length;
    const wrong = this.splitter.feed(rest);
    if (wrong !== undefined) this.close(wrong);
  }

  private deliver(buffer: Buffer, start: number, end: number): boolean {
    this.owner.counters.messagesIn++;
    if (!this.owner.onMessage(this, buffer, start, end)) this.close('sent a message that makes no sense');
    return this.phase === 'up';
  }
}
