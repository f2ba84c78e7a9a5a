import type { ChangeListener, ChangeOrigin } from '../../../cluster/change-feed/index.js';
import { SLOTS, slotOf } from '../../../cluster/ring/index.js';
import { type ClientState, ClientTracking, type TrackingOptions } from '../client/index.js';
import { brokenRedirect, invalidation } from './invalidation.js';
import { PeerEchoes } from './peer-echoes.js';
import { PrefixTable } from './prefix-table.js';
import { RecentChanges } from './recent-changes.js';
import { TrackingTable } from './tracking-table.js';

/** The services that `Tracking` needs from the server. */
export interface TrackingHost {
  client(id: number): ClientState | undefined;
  /** The most keys in the tracking table. 0 means no limit. */
  maxKeys(): number;
  /** Schedules a call of `Tracking.flush` for the end of this turn of the event loop. */
  plan(): void;
  /**
   * Whether this node applies every step of an unsharded cluster, and the client's read level finds each step
   * that any replica has applied.
   */
  readsEveryStep(client: ClientState): boolean;
  livePeers(): number;
  readonly changes: {
    listen(listener: ChangeListener | null): void;
    follow(slot: number): void;
    followAll(): void;
  };
}

/**
 * When change reports for some slots are lost, their tracked keys are invalidated one by one, up to this
 * number. If there are more, clients are told to invalidate all keys.
 */
const MAX_NAMED = 1000;

/**
 * CLIENT TRACKING: server-assisted caching in clients
 * (https://redis.io/docs/latest/develop/reference/client-side-caching/).
 *
 * A client that has read a key gets an invalidation at the latest when any replica that answered the read
 * knows of a change. The invalidation never precedes the reply that it invalidates. One change may cause
 * several invalidations: each replica reports the change on arrival, because a read at a low consistency
 * level may have returned the older value in between.
 */
export class Tracking implements ChangeListener {
  readonly table = new TrackingTable((id) => this.host.client(id) !== undefined);
  /** The tracking client whose command is running, or null. NOLOOP treats changes as this client's own. */
  private writer: ClientState | null = null;
  private isInScript = false;
  private readonly recent = new RecentChanges();
  private readonly prefixes = new PrefixTable();
  private readonly clients = new Set<ClientState>();
  private broadcasting = 0;
  private readonly echoes = new PeerEchoes();
  /**
   * Whether peers' duplicate change reports may be dropped, which requires `readsEveryStep` for all tracking
   * clients. Undefined means that it must be computed again, after a tick or a call of `enable`.
   */
  private dropsEchoes: boolean | undefined;

  constructor(private readonly host: TrackingHost) {}

  get clientCount(): number {
    return this.clients.size;
  }

  get prefixCount(): number {
    return this.prefixes.size;
  }

  /**
   * Turns tracking on. The command (`client-tracking.ts`) has already checked that the options are compatible
   * with each other and with the client's earlier ones.
   */
  enable(client: ClientState, options: TrackingOptions): void {
    if (this.clients.size === 0) this.host.changes.listen(this);
    this.clients.add(client);
    this.dropsEchoes = undefined;
    if (client.tracking === null) {
      client.tracking = new ClientTracking(options);
      if (options.bcast) this.broadcasting++;
    }
    const { tracking } = client;
    tracking.options = options;
    tracking.brokenRedirect = false;
    if (!options.bcast) return;
    this.host.changes.followAll();
    for (const prefix of options.prefixes.length === 0 ? [''] : options.prefixes) {
      tracking.prefixes.add(prefix);
      this.prefixes.add(prefix, client);
    }
  }

  /** Turns tracking off for a client. This is also called when its connection closes. */
  disable(client: ClientState): void {
    const { tracking } = client;
    if (tracking === null) return;
    for (const prefix of tracking.prefixes) this.prefixes.delete(prefix, client);
    if (tracking.options.bcast) this.broadcasting--;
    client.tracking = null;
    this.clients.delete(client);
    if (this.clients.size > 0) return;
    this.table.clear();
    this.host.changes.listen(null);
  }

  /**
   * Call this before reading a key from other nodes. It subscribes to the slot's changes and tracks the key.
   */
  expect(client: ClientState, key: string, slot: number): void {
    this.host.changes.follow(slot);
    this.remember(client, key, slot);
  }

  /**
   * Call this before a script runs in a cluster. `slots` are the slots that the script can read, or null for
   * all. The returned function must be called once, with the keys that the script read, before the client is
   * answered.
   */
  expectScript(client: ClientState, slots: readonly number[] | null): (keys: readonly string[]) => void {
    if (slots === null) this.host.changes.followAll();
    else for (const slot of slots) this.host.changes.follow(slot);
    const since = this.recent.begin();
    return (keys) => {
      for (const key of client.tracking === null ? [] : keys) {
        if (this.recent.hasChanged(key, since)) this.tell(client, [key]);
        else this.remember(client, key, slotOf(key));
      }
      this.recent.end();
    };
  }

  /** Records that the client has read the key, and evicts keys if the table exceeds its limit. */
  remember(client: ClientState, key: string, slot: number): void {
    this.table.add(key, slot, client.id);
    const most = this.host.maxKeys();
    if (most > 0) while (this.table.keys > most) this.giveUpOne();
  }

  // --- changes ---

  /** Runs `work`, and attributes its changes to `client` for NOLOOP. */
  writing<Result>(client: ClientState, work: () => Result): Result {
    const before = this.writer;
    this.writer = client;
    try {
      return work();
    } finally {
      this.writer = before;
    }
  }

  /** Runs `work` as a script. As in Redis, BCAST clients get a script's changes even with NOLOOP. */
  scripted<Result>(work: () => Result): Result {
    const before = this.isInScript;
    this.isInScript = true;
    try {
      return work();
    } finally {
      this.isInScript = before;
    }
  }

  changed(key: string, slot: number, origin: ChangeOrigin = 'write'): void {
    this.recent.add(key);
    if (this.broadcasting > 0 && !this.isEcho(key, origin)) this.broadcast(key);
    this.invalidate(key, slot);
  }

  tick(elapsedMs: number): void {
    this.dropsEchoes = undefined;
    for (const key of this.echoes.takeOverdue(elapsedMs)) this.broadcast(key);
  }

  private isEcho(key: string, origin: ChangeOrigin): boolean {
    this.dropsEchoes ??= [...this.clients].every((client) => this.host.readsEveryStep(client));
    if (this.dropsEchoes && origin === 'proposal') this.echoes.noteApplied(key, this.host.livePeers());
    return this.dropsEchoes && origin === 'peer' && this.echoes.absorbs(key);
  }

  private broadcast(key: string): void {
    this.prefixes.changed(key, this.isInScript ? null : this.writer);
    this.host.plan();
  }

  flushed(): void {
    this.recent.addAll();
    this.table.clear();
    for (const client of this.clients) this.tell(client, null);
  }

  lost(isLost: (slot: number) => boolean): void {
    this.recent.addAll();
    const slots: number[] = [];
    let keys = 0;
    for (let slot = 0; slot < SLOTS; slot++) {
      if (!this.table.has(slot) || !isLost(slot)) continue;
      slots.push(slot);
      keys += this.table.keyCount(slot);
    }
    if (keys > MAX_NAMED) return this.flushed();
    for (const slot of slots) for (const key of this.table.keysOf(slot)) this.invalidate(key, slot);
    if (this.broadcasting > 0 && anySlot(isLost))
      for (const client of this.clients) if (client.tracking!.options.bcast) this.tell(client, null);
  }

  needs(slot: number): boolean {
    return this.broadcasting > 0 || this.recent.isNoting || this.table.has(slot);
  }

  /** Sends the BCAST invalidations that were collected during this turn of the event loop. */
  flush(): void {
    if (this.broadcasting > 0) this.prefixes.take((client, keys) => this.tell(client, keys));
  }

  private invalidate(key: string, slot: number): void {
    for (const id of this.table.take(key, slot)) {
      const client = this.host.client(id);
      if (client === undefined || client.tracking === null) continue;
      const { bcast, noloop } = client.tracking.options;
      if (bcast || (noloop && client === this.writer)) continue;
      this.tell(client, [key]);
    }
  }

  /**
   * Evicts one key from the tracking table. As in Redis, its clients get an invalidation as if it had
   * changed.
   */
  private giveUpOne(): void {
    const { key, slot } = this.table.next()!;
    this.invalidate(key, slot);
  }

  /** Sends an invalidation to the client or its REDIRECT target. A null `keys` invalidates all keys. */
  private tell(client: ClientState, keys: readonly string[] | null): void {
    const tracking = client.tracking!;
    const { redirect } = tracking.options;
    const to = redirect === 0 ? client : this.host.client(redirect);
    if (to === undefined) {
      tracking.brokenRedirect = true;
      if (client.resp === 3) client.push(brokenRedirect(redirect));
      return;
    }
    const slots = keys === null ? null : new Set(keys.map(slotOf));
    const push = (): void => {
      const bytes = invalidation(to, redirect !== 0, keys);
      if (bytes !== null) to.push(bytes, to === client ? slots : null);
    };
    // A redirected invalidation waits for the client's pending replies on these slots. The order of arrival
    // over two connections still cannot be guaranteed.
    if (to === client) push();
    else client.whenAnswered(push, slots);
  }
}

function anySlot(isSo: (slot: number) => boolean): boolean {
  for (let slot = 0; slot < SLOTS; slot++) if (isSo(slot)) return true;
  return false;
}
