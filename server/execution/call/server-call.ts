import type { Blocking } from '../../../cluster/blocking/index.js';
import type { Eviction } from '../../../cluster/eviction/index.js';
import type { HandoffFigures, RepairControl } from '../../../cluster/healing/index.js';
import type { Loads } from '../../../cluster/keyspace/index.js';
import type { MemberView } from '../../../cluster/membership/index.js';
import type { Availability } from '../../../cluster/node/index.js';
import type { RingControl, RingFigures } from '../../../cluster/rebalance/index.js';
import type { Level, Topology } from '../../../cluster/ring/index.js';
import type {
  CollectionType,
  ElementMap,
  KeyRecord,
  RangeWrite,
  Version,
  WriterTable,
} from '../../../storage/values/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { ReplyBytes, ReplyWriter } from '../../connections/resp/index.js';
import type { Subscribers } from '../../messaging/pubsub/index.js';
import type { Tracking } from '../../messaging/tracking/index.js';
import type { NodeReport, Stats } from '../../monitoring/observe/index.js';
import type { Scripts } from '../../scripts/index.js';
import type { DenialLog, Users } from '../../settings/acl/index.js';
import type { Settings } from '../../settings/config/index.js';
import type { HotKeys, HotReads } from '../hot-keys/index.js';
import type { ConflictPolicies } from '../policies/index.js';
import type { CrossSlotWatch } from '../sharding/index.js';
import type { Call, CommandRow, CommandSpec, CommandTable, Elements } from '../table/index.js';
import type { BackupCalls } from './backups.js';
import type { FollowedImport } from './followed-import.js';
import type { Keyspace } from './keyspace.js';
import type { Origin } from './origin.js';
import type { Roles } from './roles.js';
import type { SharedEvents } from './shared-events.js';
import type { SyncedCopies } from './synced-copies.js';

/** A reply that comes later. It holds the command's place in the reply order; the connection's next commands wait. */
export interface LateReply {
  readonly reply: ReplyWriter;
  /** Call once, after the reply is written. */
  done(): void;
}

/** A call as commands of the server itself see it (connection, server and keyspace-wide families). */
export interface ServerCall extends Call {
  /** `patch` for a key of the internal database, with a new expiry. */
  stagePiece(name: string, piece: RangeWrite, expireAt: number): void;
  /** It runs in the register of an unsharded cluster. */
  readonly isInStep: boolean;
  /** A transaction or a script runs it. */
  readonly isInner: boolean;
  /** It is a command of a followed Redis. */
  readonly isFollower: boolean;
  readonly client: ClientState;
  readonly server: ServerContext;
  readonly row: CommandRow;
  /** How many keys were fetched for it: none for a row that is `alone`, unless a transaction or a script runs it. */
  readonly keys: { readonly count: number };
  /** The stored databases behind the numbers, as they were when the command began. */
  readonly physical: readonly number[];
  /** The whole record of a key, for commands that show versions. */
  recordOf(key: string, db?: number): KeyRecord | null;
  /** The elements of one of the key's versions. */
  viewOf(key: string, elements: ElementMap): Elements;
  /** The text of one of the key's versions; null of a tombstone. A long string counts against `max-command-memory`. */
  wholeText(key: string, version: Version): string | null;
  /** A new version takes the place of what `context` covers and of nothing else; null deletes that. */
  supersede(key: string, context: readonly number[], payload: string | null, expireAt: number): void;
  /** What counts of a context that the client has given back; null: it is too far ahead of this node's clock. */
  admitContext(key: string, context: readonly number[]): readonly number[] | null;
  /** From now on the reply comes through the returned object; nothing may be written to `call.reply`. */
  later(): LateReply;
  /** Runs it when the command, and the transaction or script that it is in, has taken place for certain. */
  whenCertain(tell: () => void): void;
  /**
   * For a row that `reaches`: makes these keys readable, as if it named them. False: they are in another slot of the cluster, and the command may not
   * touch them.
   */
  reach(keys: Iterable<string>): boolean;
}

export type ServerCommandSpec = CommandSpec<ServerCall>;

/** A connection to another member. */
export interface LinkView {
  /** Its number. */
  readonly peer: number;
  /** By this node. */
  readonly dialled: boolean;
  /** Unix ms. */
  readonly sinceMs: number;
  /** Gathered, and not yet taken by the kernel. */
  readonly queuedBytes: number;
}

/** What commands may know of the running server; built once in the composition root. */
export interface ServerContext {
  readonly settings: Settings;
  readonly table: CommandTable;
  /** Connected clients by id, in order of connecting. */
  readonly clients: ReadonlyMap<number, ClientState>;
  readonly users: Users;
  /** ACL LOG. */
  readonly denials: DenialLog;
  readonly stats: Stats;
  readonly keyspace: Keyspace;
  readonly policies: ConflictPolicies;
  /** CLIENT TRACKING. */
  readonly tracking: Tracking;
  readonly subscribers: Subscribers;
  readonly keyEvents: CallWatcher;
  readonly blocking: BlockingCalls;
  /** `maxmemory`. */
  readonly memory: Eviction;
  readonly hotKeys: HotKeys;
  readonly hotReads: HotReads;
  readonly scripts: Scripts;
  readonly crossSlot: CrossSlotWatch;
  readonly backups: BackupCalls;
  readonly origin: Origin;
  readonly followed: FollowedImport;
  readonly sharedEvents: Pick<SharedEvents, 'share' | 'answer'>;
  readonly availability: Pick<Availability, 'serves' | 'isCutOff' | 'outageMs' | 'isOutOfService'>;
  readonly roles: Roles;
  /** Why a node that wants to join has to wait for an operator; null: none has to. */
  shardingObjection(): string | null;
  /** A line that a script has for the server's log. */
  logOfScript(text: string, isWarning: boolean): void;
  /** The stored database behind each number a client may SELECT; a new array after each SWAPDB. */
  physicalDatabases(): readonly number[];
  readonly startedMs: number;
  /** 40 hex digits, new for each start (INFO run_id). */
  readonly runId: string;
  /** INFO lines of parts that commands do not reach: storage, cluster, cache. Section name -> `field: value`. */
  infoSections(): Readonly<Record<string, Readonly<Record<string, string | number>>>>;
  /** Monotonic enough for latencies: ms with a fraction. */
  preciseNow(): number;
  /** A command's handler has thrown what it should not have; its client gets an error. */
  failed(command: string, error: Error): void;
  nowMs(): number;
  setTimer(ms: number, run: () => void): void;
  /** CLIENT PAUSE: until this Unix ms; `writesOnly` lets reads pass. */
  pause(untilMs: number, writesOnly: boolean): void;
  unpause(): void;
  /** DEBUG SLEEP: until this Unix ms, whatever becomes of pauses. */
  sleep(untilMs: number): void;
  /** Runs a command on behalf of a client, with levels of its own; `done` gets the reply, now or later. */
  execute(
    client: ClientState,
    argv: readonly string[],
    level: Level,
    done: (reply: ReplyBytes) => void,
  ): void;
  /** Why this node serves nothing yet: an error line. */
  formingText(): string;
  /** The ring and who of its members is up; null while the cluster is forming. */
  topology(): Topology | null;
  /** Changes of the ring; null while the cluster is forming. */
  ring(): RingControl | null;
  /** How far the change of the ring is that is under way; null while the cluster is forming. */
  ringFigures(): RingFigures | null;
  /** What the members of the ring carry; once the cluster has formed. */
  readonly loads: Loads['ask'];
  /** What the members of the ring tell of themselves, by their numbers; once the cluster has formed. */
  reports(done: (reports: readonly (NodeReport | undefined)[]) => void): void;
  /** Anti-entropy; null while the cluster is forming. */
  repair(): RepairControl | null;
  /** Who has missed writes that are kept for it; null while the cluster is forming. */
  hints(): readonly HandoffFigures[] | null;
  /** Whether the disk refuses writes, and how many damaged records are not replaced yet. */
  diskTroubles(): { readonly refuses: boolean; readonly damaged: number };
  /** The members by their numbers, as this node sees them; empty while the cluster is forming. */
  memberViews(): readonly MemberView[];
  /** The connections to other members. */
  links(): readonly LinkView[];
  readonly writers: WriterTable;
  /** Replicas that must have a write of this client before it is acknowledged. */
  writeReplicas(client: ClientState): number;
  readonly syncedCopies: SyncedCopies;
  /** The live keys of a slot on this node's disk. */
  keysHere(db: number, slot: number): number;
  /** Drains and exits; the process ends soon after. */
  shutdown(): void;
}

/** What a blocking command waits for, and what it does then. */
export interface Awaited {
  /** 0: it waits for ever. */
  readonly timeoutMs: number;
  /** It takes from the first of them that holds something. */
  readonly keys: readonly string[];
  readonly type: CollectionType;
  /** What of a stream, as `available` takes it. */
  readonly of?: (key: string) => string;
  /** So many elements it takes at most; by default one. */
  readonly most?: number;
  /** Whether time alone has brought it something in this key; undefined: it never does. */
  readonly isDue?: ((call: Call, key: string) => boolean) | undefined;
  /** The client begins to wait for this key. */
  arrives?(call: Call, key: string): void;
  /** A key that it touches as well. */
  readonly target?: string;
  /** `key` holds something. Replies. */
  take(call: ServerCall, key: string): void;
  /** The reply in a transaction, where nobody waits. */
  nothing(reply: ReplyWriter): void;
}

/** A command that reads several streams, which may be in several slots, and may wait for them. */
export interface Reading extends Omit<Awaited, 'timeoutMs'> {
  /** 0: it waits for ever; undefined: it does not wait. */
  readonly timeoutMs: number | undefined;
  /** It has an answer whatever the streams hold. */
  readonly neverWaits?: boolean;
  /** All keys at once. Replies. */
  readAll(call: ServerCall): void;
  /** The arguments to wait with, which do not depend on when they are read; undefined: they are so already. */
  readonly fix: ((call: Call) => readonly string[]) | undefined;
}

/** Carries out commands that wait until there is something to take. */
export interface BlockingCalls {
  /** The part of the cluster that knows whose turn it is. */
  readonly blocking: Blocking;
  start(call: ServerCall, awaited: Awaited): void;
  /** Reads streams, and waits if it has to. */
  read(call: ServerCall, reading: Reading): void;
}

/** Keyspace notifications: while they are on, commands with keys run through here. */
export interface CallWatcher {
  readonly isOn: boolean;
  run(call: ServerCall): void;
}

/** Runs the handler of the call's row. The server's table is made of `ServerCommandSpec`s. */
export function runCommand(call: ServerCall): void {
  (call.row.spec as ServerCommandSpec).run(call);
}

/** A node alone needs no register: nothing comes between a command's reads and its writes. */
export function hasPeers(server: ServerContext): boolean {
  const topology = server.topology();
  return topology !== null && !topology.alone;
}
