import type { BlockedClient } from '../../../cluster/blocking/index.js';
import { WriteOrder } from '../../../cluster/replication/index.js';
import { DEFAULT, type Level } from '../../../cluster/ring/index.js';
import { Lanes } from '../../../cluster/rpc/index.js';
import { OPEN_DEFAULT, type User } from '../../settings/acl/index.js';
import type { ReplyBytes, RespVersion } from '../resp/index.js';
import type { ClientSubscriptions } from './client-subscriptions.js';
import type { ClientTracking } from './client-tracking.js';
import type { ClientTransaction } from './client-transaction.js';
import { ClientWrites } from './client-writes.js';
import { RoutingDetector } from './routing-detector.js';

/** CLIENT REPLY modes; `skip-next` becomes `skip` for exactly one command. */
export type ReplyMode = 'on' | 'off' | 'skip-next' | 'skip';

interface SyncOptions {
  /** It wants a file, and no writes after it. */
  rdbOnly: boolean;
  /** It takes a file whose length is not told beforehand. */
  takesEndMark: boolean;
  /** `rdb-filter-only`; null: everything. */
  only: readonly 'functions'[] | null;
}

/**
 * What a connection carries between commands: everything CLIENT, HELLO, AUTH, SELECT and KV.CONSISTENCY can
 * see or change. The queue of replies and the parser are the session's own
 * (`server/connections/net/session.ts`).
 */
export class ClientState {
  /** The setting that names the place where it has connected, or `process` for HTTP and loaders. */
  via: 'port' | 'tls-port' | 'unixsocket' | 'process' = 'port';
  name = '';
  libName = '';
  libVersion = '';
  /** As it is at this moment: it is replaced when the user is changed. */
  user: User = OPEN_DEFAULT;
  /** Its own changes of users that are not answered yet. */
  userChanges = 0;
  authenticated: boolean;
  db = 0;
  resp: RespVersion = 2;
  replyMode: ReplyMode = 'on';
  noEvict = false;
  noTouch = false;
  readonlyMode = false;
  /** KV.IMPORT: it is never redirected, and its transactions may span slots. */
  isImporting = false;
  /**
   * The node's own connection that loads the files of a Redis at its start. No check for clients applies to
   * it.
   */
  isLoader = false;
  /** KV.FOLLOW JOIN; 0: it is no importer. */
  followRun = 0;
  /** Whether it sends its keys to the nodes that coordinate them: then it can follow a MOVED. */
  routing = new RoutingDetector();
  readLevel: Level = DEFAULT;
  writeLevel: Level = DEFAULT;
  /** Unix ms. */
  lastCommandMs: number;
  lastCommand = 'NULL';
  bytesIn = 0;
  bytesOut = 0;
  commandsRun = 0;
  readonly writes = new ClientWrites();
  /** Commands queued by MULTI, -1 outside a transaction (as CLIENT LIST prints it). */
  queued = -1;
  watching = 0;
  closeAfterReply = false;
  /** Its connection has ended, or it has closed its own half. */
  hasLeft = false;
  /** CLIENT TRACKING; null: off. */
  tracking: ClientTracking | null = null;
  /**
   * CLIENT MAINT_NOTIFICATIONS: before the node stops it is told an `endpoint`, or to connect to its `own`
   * address again; null: nothing.
   */
  movesTo: 'endpoint' | 'own' | null = null;
  /** SUBSCRIBE and the like; null: never. */
  subscriptions: ClientSubscriptions | null = null;
  /** The command under way that may wait. */
  blocked: BlockedClient | null = null;
  /** Whether CLIENT PAUSE holds up its next command. */
  isPaused: () => boolean = () => false;
  /** They keep its writes in their order: those that this node coordinates, and those that it forwards. */
  readonly order = new WriteOrder();
  readonly lanes = new Lanes();
  /** MULTI and WATCH; set once, when the session is made. */
  transaction!: ClientTransaction;
  /** REPLCONF: what SYNC is to send. */
  syncOptions: SyncOptions | null = null;
  /**
   * Writes a part of an answer that is too long for memory, for a command that runs alone. `done` when the
   * kernel has it, or never will.
   */
  transfer: (bytes: Buffer, done: (error?: Error | null) => void) => void = () => {};
  /** Sends bytes that are no reply, `whenAnswered`. */
  push: (bytes: ReplyBytes, slots?: ReadonlySet<number> | null) => void = () => {};
  /**
   * Runs once all commands under way are answered that are about these slots (null: all commands): at once if
   * there are none. Not at all once the connection has ended.
   */
  whenAnswered: (run: () => void, slots: ReadonlySet<number> | null) => void = () => {};

  constructor(
    readonly id: number,
    readonly address: string,
    readonly localAddress: string,
    /** Unix ms. */
    readonly createdMs: number,
    needsPassword: boolean,
    /** Ends the connection at once, or after the replies under way when it is the caller's own. */
    readonly kill: () => void,
    /** Bytes waiting to be read by the client, and bytes of a command not yet complete. */
    readonly buffers: () => { output: number; input: number },
  ) {
    this.authenticated = !needsPassword;
    this.lastCommandMs = createdMs;
  }

  /** Makes it a connection of this user, at the user's levels. */
  become(user: User, authenticated: boolean = user.isOpen): void {
    this.user = user;
    this.authenticated = authenticated;
    this.readLevel = user.login.read;
    this.writeLevel = user.login.write;
  }

  /** As INFO and CLIENT LIST count it. */
  get countsAsBlocked(): boolean {
    return this.blocked?.isBlocked === true || this.isPaused();
  }

  /** It reads messages: in RESP2 these are all it may get, besides the answers to a few commands. */
  get subscribed(): boolean {
    return this.subscriptions !== null && this.subscriptions.size > 0;
  }
}
