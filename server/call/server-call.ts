import type { BlockingService } from '../../cluster/blocking/index.js';
import type { SlotRanges } from '../../cluster/consensus/index.js';
import type { Random } from '../../cluster/environment.js';
import type { Eviction } from '../../cluster/eviction/index.js';
import type { ManualFailover } from '../../cluster/handover/index.js';
import type { AntiEntropyAdminApi, HintedHandoffStatus } from '../../cluster/healing/index.js';
import type { MemberLoadQueries } from '../../cluster/keyspace/index.js';
import type { YieldingWork } from '../../cluster/long-work.js';
import type { FullDisks, MemberView } from '../../cluster/membership/index.js';
import type { NodeAvailability } from '../../cluster/node/index.js';
import type { AutoSharding, RingChangeStatus, RingControl } from '../../cluster/rebalance/index.js';
import type { ConsistencyLevel, Topology } from '../../cluster/ring/index.js';
import type {
  CollectionType,
  ElementMap,
  KeyRecord,
  RangeWrite,
  Version,
  WriterIdInternTable,
} from '../../storage/values/index.js';
import type { AclLog, AclRights, Users } from '../clients/acl/index.js';
import type { Subscribers } from '../clients/pubsub/index.js';
import type { ClientState, ClientTotals, CommandExecutionTime } from '../clients/state/index.js';
import type { ClientSideCaching } from '../clients/tracking/index.js';
import type {
  CommandHandlerContext,
  CommandSpec,
  CommandTable,
  CommandTableEntry,
  Elements,
} from '../command-table/index.js';
import type { TypeIndexQuery, TypeIndexQueryRunner } from '../gatherer/index.js';
import type { HotKeyCache, HotKeys } from '../monitoring/hot-keys/index.js';
import type { CrossSlotUseRecorder } from '../monitoring/sharding/index.js';
import type {
  NODE_REPORT_PINGS_OPTION,
  NODE_REPORT_SETTINGS_OPTION,
  NodeReport,
  PeerRoundTrips,
  Stats,
} from '../monitoring/stats/index.js';
import type { ReplyBytes, ReplyWriter } from '../protocol/resp/index.js';
import type { ScriptCache } from '../scripts/index.js';
import type { FtAggregateRunner } from '../search/aggregate/index.js';
import type { ClusterIndexManager } from '../search/catalog/index.js';
import type { KeyspaceEventClass, Settings } from '../settings/config/index.js';
import type { ConflictPolicies } from '../values/conflict-policies/index.js';
import type { ReplicaPreloadAdvisor } from '../values/data-types/index.js';
import type { VectorMemoryBudget } from '../values/nearest/index.js';
import type { BackupService } from './backups.js';
import type { ContinuousImportStatus } from './followed-import.js';
import type { Keyspace } from './keyspace.js';
import type { InitialDataLoadTracker } from './origin.js';
import type { PsyncReplicaService } from './replicas.js';
import type { ReplicationRoles } from './roles.js';
import type { SharedSettings } from './shared-settings.js';
import type { SlotMasters } from './slot-masters.js';
import type { WaitCommandTracker } from './synced-copies.js';

/**
 * A reply that a handler completes asynchronously. It keeps its place in the reply order, and the
 * connection's next commands wait for it.
 */
export interface DeferredReply {
  readonly reply: ReplyWriter;
  /** Call once, after the reply is written. */
  done(): void;
}

/** The request that a command belongs to. Only a transaction or script has the optional members. */
export interface CommandParentRequest {
  /** The client's levels. A forwarded command's `client` is a stand-in that lacks them. */
  readonly readLevel: ConsistencyLevel;
  readonly writeLevel: ConsistencyLevel;
  /**
   * When the client's node received the request, in Unix ms of this node's clock. Redis would have run it
   * then, while here it may have waited for a commit.
   */
  receivedAt: number;
  readonly workingSet: {
    /** Throws a `Refusal` if values of this length, or the memory `needed` for them, exceed a request's. */
    expectValues(bytes: number, needed?: number): void;
  };
  /** True if its flushes have run with its other writes, so that only the search indexes remain to drop. */
  readonly hasFlushed?: boolean;
  /** True if its scripts lack the memory of a large request, and can get it by starting again. */
  readonly mayRestartLarge?: boolean;
  /** Waits for the memory of a large request, and keeps it until the reply. */
  makeRoom?(done: () => void): void;
  /** True while it holds keys, so that it must wait for no transaction. */
  readonly holdsKeys?: boolean;
  /** In a part of a transaction across shards: the slots that the running walk or query answers for. */
  readonly share?: SlotRanges | undefined;
  /**
   * Returns the keys of a stored database that may match. Throws `DataNotLoaded` until they are looked up.
   */
  candidatesOf?(query: TypeIndexQuery, db: number): string[];
}

/**
 * A `CommandHandlerContext` with access to the client and the server, for connection, server and keyspace
 * commands.
 */
export interface ServerCommandContext extends CommandHandlerContext {
  /** Writes one piece of a long value to a key of the internal database, and renews that key's expiry. */
  stagePiece(name: string, piece: RangeWrite, expireAt: number): void;
  /** True if the command runs as a step of an unsharded cluster's register. */
  readonly isInStep: boolean;
  /** True if the command runs inside a transaction or script. */
  readonly isInner: boolean;
  /** True if such a command was called by a script. */
  readonly isOfScript: boolean;
  readonly whole: CommandParentRequest;
  /** When the command began, by `preciseNow`. A command that waits sets it anew, for its latency. */
  startedAt: number;
  /** True if the command was replicated from a Redis that `ringkv import --follow` follows. */
  readonly isReplayed: boolean;
  /** For a blocking command, the key to take from, once the client's turn has come in that key's queue. */
  readonly chosen: string | undefined;
  /** The user's rights. In a forwarded script, `client` is a stand-in that lacks them. */
  readonly rights: AclRights;
  readonly client: ClientState;
  readonly server: ServerContext;
  readonly row: CommandTableEntry;
  /**
   * The number of keys fetched for the command. It is 0 for a command marked `alone`, except inside a
   * transaction or script.
   */
  readonly keys: { readonly count: number };
  /** Maps database numbers to stored databases, as of the start of the command. */
  readonly physical: readonly number[];
  /** Returns the key's whole record with all siblings, for commands that show versions. */
  recordOf(key: string, db?: number): KeyRecord | null;
  /**
   * Wraps the elements of one of the key's versions, so that reading them counts against the memory limit.
   */
  viewOf(key: string, elements: ElementMap): Elements;
  /**
   * Returns the string of one of the key's versions, or null for a tombstone. A long string counts against
   * `max-command-memory`.
   */
  wholeText(key: string, version: Version): string | null;
  /**
   * Writes a version that replaces exactly the versions that `context` covers. A null payload deletes those
   * versions.
   */
  supersede(key: string, context: readonly number[], payload: string | null, expireAt: number): void;
  /**
   * Returns the usable part of a causal context that a client has sent back. Returns null if the context is
   * too far ahead of this node's clock.
   */
  admitContext(key: string, context: readonly number[]): readonly number[] | null;
  /**
   * Runs `steps`, and then `finish` with their result, as the handler's last action. Other clients are served
   * between long steps. The handler may then run a second time, on the same records and at the same time, and
   * that run's `finish` gets the result. So only `finish` may write or reply, and after their first yield the
   * steps may use only values and meters that they have already got from the call.
   */
  compute<Result>(steps: YieldingWork<Result>, finish: (result: Result) => void): void;
  /** Whether `replyFromText` can pause while it writes a short reply. That needs a plain read. */
  readonly mayReplyLater: boolean;
  /** Defers the reply. The handler must then write it to the returned object, and not to `call.reply`. */
  later(): DeferredReply;
  /**
   * Calls `tell` once it is certain that the command, and any transaction or script around it, has taken
   * effect.
   */
  whenCertain(tell: () => void): void;
  /** Publishes a keyspace event once the command has taken effect. The row must be marked `notifies`. */
  notify(type: KeyspaceEventClass, name: string, key: string): void;
}

export type ServerCommandSpec = CommandSpec<ServerCommandContext>;

/** A connection to another member. */
export interface PeerConnectionInfo {
  /** The member's number. */
  readonly peer: number;
  /** True if this node opened the connection. */
  readonly dialled: boolean;
  /** When the connection was opened, in Unix ms. */
  readonly sinceMs: number;
  /** The bytes queued for sending that the kernel has not taken yet. */
  readonly queuedBytes: number;
}

/** The parts of the running server that commands may use. It is built once at start-up. */
export interface ServerContext {
  readonly settings: Settings;
  readonly table: CommandTable;
  /** Connected clients by id, in order of connecting. */
  readonly clients: ReadonlyMap<number, ClientState>;
  readonly census: ClientTotals;
  readonly users: Users;
  /** The entries of ACL LOG. */
  readonly denials: AclLog;
  readonly stats: Stats;
  readonly keyspace: Keyspace;
  readonly policies: ConflictPolicies;
  /** The state of CLIENT TRACKING. */
  readonly tracking: ClientSideCaching;
  readonly subscribers: Subscribers;
  readonly keyEvents: KeyspaceEventHook;
  readonly blocking: BlockingCommandRunner;
  /** Enforces `maxmemory`. */
  readonly memory: Eviction;
  readonly fullDisks: Pick<
    FullDisks,
    'isOwnFull' | 'refusedSlots' | 'holdsWrites' | 'refuses' | 'isSpent' | 'fits' | 'holdPiece'
  >;
  readonly hotKeys: HotKeys;
  readonly hotReads: HotKeyCache;
  readonly scripts: ScriptCache;
  readonly random: Random;
  readonly search: ClusterIndexManager;
  readonly queries: TypeIndexQueryRunner;
  readonly vectorMemory: VectorMemoryBudget;
  readonly preloads: ReplicaPreloadAdvisor;
  readonly aggregator: FtAggregateRunner;
  readonly crossSlot: CrossSlotUseRecorder;
  readonly autoSharding: Pick<AutoSharding, 'newcomers' | 'shardsWithNewcomers' | 'unlessUsed'>;
  readonly failover: Pick<ManualFailover, 'ask'>;
  readonly backups: BackupService;
  readonly replicas: PsyncReplicaService;
  readonly origin: InitialDataLoadTracker;
  readonly followed: ContinuousImportStatus;
  readonly sharedSettings: Pick<SharedSettings, 'share' | 'answer'>;
  readonly availability: Pick<NodeAvailability, 'serves' | 'isCutOff' | 'outageMs' | 'isOutOfService'>;
  readonly roles: ReplicationRoles;
  readonly masters: SlotMasters;
  /** Returns why a joining node has to wait for an operator, or null if it need not. */
  shardingObjection(): string | null;
  /** Writes a script's `redis.log` line to the server's log. */
  logOfScript(text: string, isWarning: boolean): void;
  /**
   * Maps each database number that a client may SELECT to its stored database. Each SWAPDB creates a new
   * array.
   */
  physicalDatabases(): readonly number[];
  readonly startedMs: number;
  /** 40 hex digits, new for each start (INFO run_id). */
  readonly runId: string;
  /**
   * The INFO fields of parts that commands cannot reach (storage, cluster, cache), by section and field name.
   */
  readonly roundTrips: PeerRoundTrips;
  infoSections(): Readonly<Record<string, Readonly<Record<string, string | number>>>>;
  /** A monotonic time in fractional ms, for measuring latencies. */
  preciseNow(): number;
  /** Reports an unexpected exception from a command's handler. */
  failed(command: string, error: Error): void;
  nowMs(): number;
  setTimer(ms: number, run: () => void): void;
  /** Queues a slice of a command's long work. Nobody times out behind work that advances. */
  soon(slice: () => void): void;
  /** Pauses clients until this time in Unix ms (CLIENT PAUSE). With `writesOnly`, reads continue. */
  pause(untilMs: number, writesOnly: boolean): void;
  unpause(): void;
  /** Waits for the writes that began before the pause. `isDrained` is false if the pause does not last. */
  drainWrites(done: (isDrained: boolean) => void): void;
  /** Holds all commands until this time in Unix ms (DEBUG SLEEP), independently of CLIENT PAUSE. */
  sleep(untilMs: number): void;
  /**
   * Runs a command for a client at the given consistency level. `done` gets the reply, possibly before this
   * returns. With a `time`, the command is the client's own, and counts as a call.
   */
  execute(
    client: ClientState,
    argv: readonly string[],
    level: ConsistencyLevel,
    done: (reply: ReplyBytes) => void,
    time?: CommandExecutionTime,
  ): void;
  /** Runs a command that names no keys as an atomic step of its own, which may touch any key. */
  executeAsStep(client: ClientState, argv: readonly string[], done: (reply: ReplyBytes) => void): void;
  /** Runs commands with keys as one transaction. The reply is their first error, or else their last reply. */
  executeAll(
    client: ClientState,
    commands: readonly (readonly string[])[],
    done: (reply: ReplyBytes) => void,
  ): void;
  /** Returns the error line that says why this node does not serve keys yet. */
  formingText(): string;
  /** Returns the ring and which members are up, or null while the cluster is forming. */
  topology(): Topology | null;
  /** Returns the controls for changing the ring, or null while the cluster is forming. */
  ring(): RingControl | null;
  /** Returns the progress of the current ring change, or null while the cluster is forming. */
  ringFigures(): RingChangeStatus | null;
  /** Asks the members for their load. Call this only after the cluster has formed. */
  readonly loads: MemberLoadQueries['ask'];
  /**
   * Collects each member's report about itself, by member number. Call this only after the cluster has
   * formed.
   */
  reports(
    done: (reports: readonly (NodeReport | undefined)[]) => void,
    question?: typeof NODE_REPORT_PINGS_OPTION | typeof NODE_REPORT_SETTINGS_OPTION,
  ): void;
  /** Returns the controls of anti-entropy repair, or null while the cluster is forming. */
  repair(): AntiEntropyAdminApi | null;
  /**
   * Returns figures on the hints kept for members that missed writes, or null while the cluster is forming.
   */
  hints(): readonly HintedHandoffStatus[] | null;
  /** Whether the disk refuses writes, and how many damaged records are not replaced yet. */
  diskTroubles(): { readonly refuses: boolean; readonly damaged: number };
  /** Returns this node's view of each member, by member number. It is empty while the cluster is forming. */
  memberViews(): readonly MemberView[];
  /** The connections to other members. */
  links(): readonly PeerConnectionInfo[];
  readonly writers: WriterIdInternTable;
  /** The number of replicas that must have a write at this level before it is acknowledged. */
  writeReplicas(level: ConsistencyLevel): number;
  readonly syncedCopies: WaitCommandTracker;
  /** Counts the live keys of a slot on this node's disk. */
  keysHere(db: number, slot: number): number;
  /** Returns the databases that have keys on this node's disk, or all of them while it counts its keys. */
  databasesHere(): number[];
  /** Begins a graceful stop, after which the process exits. */
  shutdown(): void;
}

/** What a blocking command waits for, and what it does then. */
export interface BlockingCondition {
  /** How long to wait, in ms. 0 means for ever. */
  readonly timeoutMs: number;
  /** The keys to wait for. The command takes from the first one that has elements. */
  readonly keys: readonly string[];
  readonly type: CollectionType;
  /**
   * For a stream: describes which of its entries the command waits for, in the form that `available` takes.
   */
  readonly of?: (key: string) => string;
  /** The most elements that the command takes. The default is one. */
  readonly most?: number;
  /**
   * Whether the mere passing of time has given the command something to take from this key. It is undefined
   * if that cannot happen.
   */
  readonly isDue?: ((call: CommandHandlerContext, key: string) => boolean) | undefined;
  /** Called when the client begins to wait for this key. */
  arrives?(call: CommandHandlerContext, key: string): void;
  /** A further key that the command writes, such as the destination of `BLMOVE`. */
  readonly target?: string;
  /** Takes from `key`, which has elements, and writes the reply. */
  take(call: ServerCommandContext, key: string): void;
  /** Writes the reply for when there is nothing to take inside a transaction, where commands never block. */
  nothing(reply: ReplyWriter): void;
}

/** A command that reads several streams, which may be in several slots, and may wait for them. */
export interface MultiStreamRead extends Omit<BlockingCondition, 'timeoutMs'> {
  /** How long to wait, in ms. 0 means for ever, and undefined means that the command does not block. */
  readonly timeoutMs: number | undefined;
  /** True if the command replies at once, whatever the streams hold. */
  readonly neverWaits?: boolean;
  /** Reads all streams, and writes the reply. */
  readAll(call: ServerCommandContext): void;
  /** The streams whose ID is `$`, each with the index of that argument. A blocked client needs a fixed ID. */
  readonly fromLastId: readonly { readonly key: string; readonly at: number }[];
}

/** Runs blocking commands such as `BLPOP`, which wait until a key has an element to take. */
export interface BlockingCommandRunner {
  /** The cluster's wait queues, which decide which blocked client is served next. */
  readonly blocking: BlockingService;
  /** True once the node is stopping, so that no client may begin to wait. */
  readonly isStopping: boolean;
  start(call: ServerCommandContext, awaited: BlockingCondition): void;
  /** Runs `XREAD` or `XREADGROUP`. With `BLOCK`, it waits if the streams have no new entries. */
  read(call: ServerCommandContext, reading: MultiStreamRead): void;
}

/** Produces keyspace notifications. While `isOn`, commands with keys are run through `run`. */
export interface KeyspaceEventHook {
  readonly isOn: boolean;
  run(call: ServerCommandContext): void;
}

/**
 * Runs the command's handler. The cast is safe, because the server's table holds only `ServerCommandSpec`s.
 */
export function runCommandHandler(call: ServerCommandContext): void {
  (call.row.spec as ServerCommandSpec).run(call);
}

/**
 * Whether the cluster has other members. A single node needs no register, because nothing can come between a
 * command's reads and its writes.
 */
export function hasPeers(server: ServerContext): boolean {
  const topology = server.topology();
  return topology !== null && !topology.alone;
}
