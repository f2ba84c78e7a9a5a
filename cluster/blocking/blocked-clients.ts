import { TICK_MS } from '../context/index.js';
import type { Clock } from '../environment.js';
import { NO_MEMBER, type Topology } from '../ring/index.js';
import { type PeerId, PeerRequestIdGenerator } from '../rpc/index.js';
import { BlockedClient, type BlockedClientHost, type BlockingCommand } from './blocked-client.js';

/**
 * Roughly how often each client queues again at remote coordinators, in case a wake-up message was lost, in
 * ms.
 */
const POLL_MS = 300_000;
/**
 * The most clients that queue again in one tick after losing their places, as in a failover, so that other
 * work is not starved.
 */
const MOVED_IN_A_TICK = 500;
/**
 * The interval in ms at which clients that could not be queued try again, and at which clients with an
 * `isRestless` command have their keys checked again.
 */
const RETRY_MS = 1000;

/** All blocked clients that are connected to this node, whichever nodes coordinate their keys. */
export class BlockedClients {
  private readonly clients = new Map<number, BlockedClient>();
  private readonly unqueued = new Set<BlockedClient>();
  private readonly failed = new Set<BlockedClient>();
  private readonly restless = new Set<BlockedClient>();
  private readonly host: BlockedClientHost;
  private polled = this.clients.values();
  private pollsDue = 0;
  /**
   * Allocates client ids. They are separate from request numbers, because a client may wait indefinitely and
   * send many requests meanwhile.
   */
  private readonly ids = new PeerRequestIdGenerator(1);
  private topologyThen: Topology | null = null;
  private membershipVersion = 0;
  private retryAt = 0;

  constructor(
    clock: Clock,
    private readonly topology: () => Topology,
    private readonly leave: (coordinator: PeerId, id: number) => void,
    delays: BlockedClientHost['delays'] = () => false,
  ) {
    this.host = {
      clock,
      topology,
      leave,
      delays,
      later: (client) => this.failed.add(client),
      ended: (client) => {
        this.clients.delete(client.id);
        this.unqueued.delete(client);
        this.failed.delete(client);
        this.restless.delete(client);
      },
    };
  }

  get size(): number {
    return this.clients.size;
  }

  /** Registers a blocking command. The caller must start it by calling `go` on the result. */
  add(command: BlockingCommand): BlockedClient {
    const client = new BlockedClient(this.host, this.ids.next(), command);
    this.clients.set(client.id, client);
    if (command.isRestless) this.restless.add(client);
    return client;
  }

  /** Handles a coordinator's message that it is a client's turn to pop. */
  called(coordinator: PeerId, id: number, slot: number): void {
    const client = this.clients.get(id);
    if (client === undefined) this.leave(coordinator, id);
    else client.called(slot);
  }

  /**
   * Schedules clients to queue again if this coordinator has dropped them, or if their coordinator has
   * changed.
   */
  forgottenBy(coordinator: PeerId): void {
    for (const client of this.clients.values())
      if (client.missesPlace(coordinator)) this.unqueued.add(client);
  }

  tick(elapsedMs: number): void {
    if (this.clients.size === 0) {
      // An iterator that stands still would keep the clients that came and went between two ticks.
      this.polled = this.clients.values();
      return;
    }
    const topology = this.topology();
    if (topology !== this.topologyThen || topology.membershipVersion !== this.membershipVersion)
      this.forgottenBy(NO_MEMBER);
    this.topologyThen = topology;
    this.membershipVersion = topology.membershipVersion;
    if (elapsedMs >= this.retryAt) {
      this.retryAt = elapsedMs + RETRY_MS;
      for (const client of this.failed) if (client.missesPlace()) this.unqueued.add(client);
      this.failed.clear();
      for (const client of this.restless) client.requeue();
    }
    let moved = 0;
    for (const client of this.unqueued) {
      if (moved++ === MOVED_IN_A_TICK) break;
      this.unqueued.delete(client);
      client.go();
    }
    this.poll();
  }

  /** Lets one tick's share of the clients ask again. */
  poll(): void {
    this.pollsDue += (this.clients.size * TICK_MS) / POLL_MS;
    for (; this.pollsDue >= 1; this.pollsDue--) {
      let next = this.polled.next();
      if (next.done) {
        this.polled = this.clients.values();
        next = this.polled.next();
      }
      next.value?.askAgain();
    }
  }
}
