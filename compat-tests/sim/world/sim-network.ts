import { messagesOf, type Roughness, roughen } from './rough-frames.js';
import type { EventQueue } from './sim-clock.js';
import { Connection, End, type Endpoint, type Parcel } from './sim-connection.js';
import type { SimRandom } from './sim-random.js';

/** Most latency that the 'slow wire' fault adds to a link, in ms. */
export const SLOWEST_WIRE_MS = 3000;

export const HEARTBEAT_MS = 200;
const SILENCE_MS = 5000;
const HANDSHAKE_MS = 3000;
/** TCP's first retransmission timeout, in ms. It doubles with each retry. */
const RESENT_MS = 200;
const MOST_RESENT = 5;

/** Called for every parcel that reaches a node. */
export type NetworkObserver = (from: Endpoint, to: Endpoint, parcel: Parcel) => void;

/** Most extra delay of a reordered or duplicated message, in ms. */
const STRAY_MS = 3000;

/**
 * The network between simulated nodes. Frames of one connection arrive in order. A cut link holds them back,
 * as TCP would retransmit them, until it is repaired or one end gives up. When a connection ends, a random
 * tail of the data in transit is lost.
 *
 * With `roughness` set, it behaves worse than TCP: single messages are lost, duplicated or reordered.
 */
export class SimNetwork {
  observe: NetworkObserver = () => {};
  /**
   * Called when a node closes a connection because of a malformed message. Correct nodes never cause this on
   * a reliable connection.
   */
  nonsense: (peer: number, to: Endpoint, type: number) => void = () => {};
  /** Rewrites each frame as it is sent, so that tests can drop or alter messages. */
  meddle: (frame: Buffer) => Buffer = (frame) => frame;
  /** Returns the one-way latency of a parcel, in ms. By default it is usually short and occasionally long. */
  delay: (from: string, to: string) => number = () => this.usualDelay();
  /** Returns the bandwidth from one address to another, in bytes per ms. */
  bandwidth: (from: string, to: string) => number = () => Number.POSITIVE_INFINITY;
  /**
   * Probabilities of losing, duplicating or reordering single messages. If null, the network keeps TCP's
   * guarantees.
   */
  roughness: Roughness | null = null;
  /**
   * Simulated time at which a message was last lost, duplicated or reordered. For a while afterwards a node
   * may rightly reject a message as malformed.
   */
  strayedAt = Number.NEGATIVE_INFINITY;
  private readonly processes = new Map<string, Endpoint>();
  private readonly connections = new Set<Connection>();
  private readonly cuts = new Set<string>();
  /** Extra latency of slow links in ms, keyed by `from>to`. */
  private readonly lags = new Map<string, number>();
  /** For each address, the share of packets to it that are lost and must be retransmitted. */
  private readonly losses = new Map<string, number>();

  constructor(
    readonly queue: EventQueue,
    readonly random: SimRandom,
  ) {
    this.armTick();
  }

  /** Registers a process as listening on its address. */
  plug(transport: Endpoint): void {
    this.processes.set(transport.address, transport);
  }

  at(address: string): Endpoint | undefined {
    const transport = this.processes.get(address);
    return transport === undefined || transport.dead ? undefined : transport;
  }

  // --- what can go wrong ---

  /** Blocks all traffic from one address to another, in that direction only. */
  cut(from: string, to: string): void {
    this.cuts.add(`${from}>${to}`);
  }

  cutBoth(a: string, b: string): void {
    this.cut(a, b);
    this.cut(b, a);
  }

  /** Adds `ms` of latency to everything sent from one address to another. */
  lag(from: string, to: string, ms: number): void {
    this.lags.set(`${from}>${to}`, ms);
  }

  /**
   * Sets the share of packets to this address that are lost; 0 ends the loss. TCP retransmits them, which
   * delays the data behind them.
   */
  lose(to: string, share: number): void {
    if (share > 0) this.losses.set(to, share);
    else this.losses.delete(to);
  }

  mend(from: string, to: string): void {
    this.cuts.delete(`${from}>${to}`);
    this.lags.delete(`${from}>${to}`);
    this.pumpAll();
  }

  /**
   * Time until everything in transit is due to arrive, in ms. Repeated packet loss can make this longer than
   * any link's latency.
   */
  get drainsInMs(): number {
    const ends = [...this.connections].flatMap(({ ends }) => ends);
    return Math.max(0, ...ends.map(({ inbox }) => (inbox.at(-1)?.at ?? 0) - this.queue.now));
  }

  healAll(): void {
    this.cuts.clear();
    this.lags.clear();
    this.losses.clear();
    this.roughness = null;
    this.pumpAll();
  }

  /** Delivers all parcels that are due, for example after a link is repaired or a frozen process resumes. */
  pumpAll(): void {
    for (const connection of [...this.connections])
      for (const end of connection.ends) this.pump(connection, end);
  }

  isCut(from: string, to: string): boolean {
    return this.cuts.size > 0 && this.cuts.has(`${from}>${to}`);
  }

  /**
   * Breaks the connections between two addresses. Each end receives part of the data in transit, and then the
   * close.
   */
  reset(a: string, b: string): void {
    for (const connection of this.connections) {
      const [one, two] = connection.ends;
      const addresses = [one.transport.address, two.transport.address];
      if (!addresses.includes(a) || !addresses.includes(b)) continue;
      for (const end of connection.ends) {
        this.loseTail(end);
        this.send(connection, connection.other(end), { kind: 'end' });
      }
    }
  }

  /** Makes the process at one address close its connections to another. */
  drop(at: string, to: string): void {
    for (const connection of [...this.connections])
      for (const end of connection.ends)
        if (
          end.transport.address === at &&
          connection.other(end).transport.address === to &&
          !end.transport.frozen
        )
          this.close(connection, end, 'connection reset');
  }

  /** Closes a dead process's connections. Its peers are notified, unless the whole machine has failed. */
  died(transport: Endpoint, withMachine: boolean): void {
    for (const connection of this.connections) {
      for (const end of connection.ends) {
        if (end.transport !== transport || end.closed) continue;
        end.closed = true;
        this.loseTail(connection.other(end));
        if (!withMachine) this.send(connection, end, { kind: 'end' });
      }
    }
  }

  // --- connections ---

  /**
   * Starts a connection attempt with the greeting `hello`. `failed` is called if no process listens or the
   * handshake times out.
   */
  dial(from: Endpoint, to: string, hello: Buffer, failed: (reason: string) => void): void {
    const arrive = (patienceMs: number): void => {
      const target = this.at(to);
      if (from.dead) return;
      const busyMs = (target?.busyUntil ?? 0) - this.queue.now;
      if (busyMs > 0 && busyMs < patienceMs) {
        // The kernel has accepted the connection, and the greeting waits in it.
        this.queue.at(target!.busyUntil, () => arrive(patienceMs - busyMs));
      } else if (this.isCut(from.address, to) || this.isCut(to, from.address) || target?.frozen) {
        this.queue.after(patienceMs, () => failed('no handshake in time'));
      } else if (target === undefined) {
        failed('connection refused');
      } else if (this.between(from, target) !== undefined) {
        from.duplicate(to, target.nodeId);
      } else {
        this.open(from, target, hello);
      }
    };
    this.queue.after(this.delay(from.address, to), () => arrive(HANDSHAKE_MS));
  }

  send(connection: Connection, from: End, parcel: Parcel): void {
    const to = connection.other(from);
    if (parcel.kind === 'frame') {
      let bytes = this.meddle(parcel.bytes);
      if (this.roughness !== null) {
        const sent = bytes;
        bytes = roughen(sent, this.roughness, this.random, (stray) => this.sendStray(connection, to, stray));
        if (bytes !== sent) this.strayedAt = this.queue.now;
      }
      if (bytes.length === 0) return;
      parcel = { kind: 'frame', bytes };
    }
    const resent = this.resentFor(to);
    const delayMs = this.delay(from.transport.address, to.transport.address);
    const arrives = this.queue.now + delayMs + this.lagOf(from, to) + resent;
    if (resent > 0) to.stalledUntil = Math.max(to.stalledUntil, arrives);
    const bandwidth = this.bandwidth(from.transport.address, to.transport.address);
    if (parcel.kind !== 'frame' || bandwidth === Number.POSITIVE_INFINITY)
      return this.carry(connection, to, parcel, arrives, 0);
    // Deliver the messages separately, because the first ones of a long frame arrive well before the last.
    for (const bytes of messagesOf(parcel.bytes))
      this.carry(connection, to, { kind: 'frame', bytes }, arrives, bytes.length / bandwidth);
  }

  private carry(connection: Connection, to: End, parcel: Parcel, arrives: number, takesMs: number): void {
    const at = Math.max(to.inbox.at(-1)?.at ?? 0, arrives) + takesMs;
    to.inbox.push({ at, takesMs, parcel });
    this.queue.at(at, () => this.pump(connection, to));
  }

  /** Delivers a message out of order after a random delay, if the connection is still up and not cut. */
  private sendStray(connection: Connection, to: End, bytes: Buffer): void {
    const from = connection.other(to);
    const delayMs = this.delay(from.transport.address, to.transport.address);
    this.queue.after(delayMs + this.random.between(0, STRAY_MS), () => {
      if (!to.open || !to.up || this.isCut(from.transport.address, to.transport.address)) return;
      this.strayedAt = this.queue.now;
      this.arrive(connection, to, { kind: 'frame', bytes });
    });
  }

  /** Closes one end. The other end receives part of the data in transit, and then the close. */
  close(connection: Connection, end: End, reason: string): void {
    if (end.closed) return;
    end.closed = true;
    this.loseTail(connection.other(end));
    this.send(connection, end, { kind: 'end' });
    end.transport.ended(end, reason);
  }

  private open(from: Endpoint, target: Endpoint, hello: Buffer): void {
    for (const stale of [...this.connections]) {
      for (const end of stale.ends) {
        if (end.open && end.transport === target && stale.other(end).transport.nodeId === from.nodeId)
          this.close(stale, end, 'replaced by a new connection');
      }
    }
    const { now } = this.queue;
    const dialler = new End(from, true, target.address, now);
    const listener = new End(target, false, '', now);
    const connection = new Connection(dialler, listener);
    this.connections.add(connection);
    const reason = target.greeted(listener, from.nodeId, hello);
    if (reason === null) {
      this.send(connection, listener, { kind: 'welcome', hello: target.hello() });
    } else {
      this.send(connection, listener, { kind: 'refuse', reason });
      listener.closed = true;
    }
  }

  /**
   * Returns the connection between two processes whose ends are both open, even if its handshake is
   * incomplete.
   */
  private between(a: Endpoint, b: Endpoint): Connection | undefined {
    for (const connection of this.connections) {
      const [one, two] = connection.ends;
      const same =
        (one.transport === a && two.transport === b) || (one.transport === b && two.transport === a);
      if (same && one.open && two.open) return connection;
    }
    return undefined;
  }

  private pump(connection: Connection, to: End): void {
    const from = connection.other(to);
    while (to.inbox.length > 0 && to.inbox[0].at <= this.queue.now) {
      if (!to.open) {
        to.inbox.length = 0;
        return;
      }
      if (to.transport.frozen || this.isCut(from.transport.address, to.transport.address)) return;
      this.arrive(connection, to, to.inbox.shift()!.parcel);
    }
  }

  private arrive(connection: Connection, to: End, parcel: Parcel): void {
    const from = connection.other(to);
    to.heardAt = this.queue.now;
    to.signs++;
    this.observe(from.transport, to.transport, parcel);
    to.transport.receive(connection, to, from.transport.nodeId, parcel);
  }

  private lagOf(from: End, to: End): number {
    if (this.lags.size === 0) return 0;
    return this.lags.get(`${from.transport.address}>${to.transport.address}`) ?? 0;
  }

  /** Draws the delay that retransmissions add to one packet, in ms. */
  private resentFor({ transport }: End): number {
    const share = this.losses.get(transport.address) ?? 0;
    let times = 0;
    while (share > 0 && times < MOST_RESENT && this.random.chance(share)) times++;
    return RESENT_MS * (2 ** times - 1);
  }

  /** Drops a random tail of the parcels in transit to this end. */
  private loseTail(to: End): void {
    to.inbox.length = this.random.below(to.inbox.length + 1);
  }

  private armTick(): void {
    this.queue.after(HEARTBEAT_MS, () => {
      this.armTick();
      for (const connection of [...this.connections]) this.tick(connection);
    });
  }

  private tick(connection: Connection): void {
    const { now } = this.queue;
    for (const end of connection.ends) {
      const other = connection.other(end);
      const isPulse = other.transport.pulsesTo(end.transport.address);
      if (
        other.open &&
        (isPulse || !other.transport.frozen) &&
        end.stalledUntil <= now &&
        !this.isCut(other.transport.address, end.transport.address)
      ) {
        end.heardAt = now;
        end.signs++;
        if (isPulse) end.transport.pulsed(end);
      }
      if (end.transport.frozen) continue;
      if (end.open && now - end.heardAt > SILENCE_MS)
        this.close(connection, end, `nothing heard for ${SILENCE_MS} ms`);
      else if (end.open && !end.up && now - end.bornAt > HANDSHAKE_MS)
        this.close(connection, end, 'no handshake in time');
    }
    if (!connection.dialler.open && !connection.listener.open) this.connections.delete(connection);
  }

  private usualDelay(): number {
    const { random } = this;
    const luck = random.next();
    if (luck < 0.9) return random.between(0.1, 1.5);
    return luck < 0.995 ? random.between(1.5, 20) : random.between(20, 400);
  }
}
