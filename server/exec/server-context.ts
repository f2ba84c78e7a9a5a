import type { RepairControl } from '../../cluster/healing/anti-entropy/anti-entropy.js';
import type { HandoffFigures } from '../../cluster/healing/handoff.js';
import type { Loads } from '../../cluster/keyspace/loads.js';
import type { MemberView } from '../../cluster/membership/member-view.js';
import type { Level } from '../../cluster/replication/levels.js';
import type { RingControl } from '../../cluster/ring/changes/ring-control.js';
import type { RingFigures } from '../../cluster/ring/changes/ring-meter.js';
import type { Topology } from '../../cluster/ring/topology.js';
import type { WriterTable } from '../../storage/records/writers.js';
import type { CommandTable } from '../commands/table.js';
import type { Settings } from '../config/settings.js';
import type { HotKeys } from '../hot-keys/hot-keys.js';
import type { HotReads } from '../hot-keys/hot-reads.js';
import type { ClientState } from '../net/client.js';
import type { KeyEvents } from '../notifications/key-events.js';
import type { NodeReport } from '../observe/node-report.js';
import type { Stats } from '../observe/stats.js';
import type { ConflictPolicies } from '../policies/conflict-policies.js';
import type { Subscribers } from '../pubsub/subscribers.js';
import type { ReplyBytes } from '../resp/reply.js';
import type { Scripts } from '../scripts/scripts.js';
import type { Tracking } from '../tracking/tracking.js';
import type { BlockingCommands } from './blocking-commands.js';
import type { Keyspace } from './keyspace.js';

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
  readonly stats: Stats;
  readonly keyspace: Keyspace;
  readonly policies: ConflictPolicies;
  /** CLIENT TRACKING. */
  readonly tracking: Tracking;
  readonly subscribers: Subscribers;
  readonly keyEvents: KeyEvents;
  readonly blocking: BlockingCommands;
  readonly hotKeys: HotKeys;
  readonly hotReads: HotReads;
  readonly scripts: Scripts;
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
  /** Drains and exits; the process ends soon after. */
  shutdown(): void;
}
