import { slotOf } from '../../../../cluster/ring/index.js';
import { logDenial } from '../../../commands/index.js';
import type { ClientState, ExecDone, QueuedCommand } from '../../../connections/client/index.js';
import type { Rights } from '../../../settings/acl/index.js';
import type { Rename } from '../../../settings/config/index.js';
import { asksForReplicas, hasPeers, haveTooFewReplicas, type ServerContext } from '../../call/index.js';
import type { KeyRef } from '../../table/index.js';

/** What the scripts of a request have to know of their client, wherever they run. It is fixed when the request begins. */
export interface ScriptCaller {
  readonly userName: string;
  readonly rights: Rights;
  /** `rename-command` of the client's node. */
  readonly renames: readonly Rename[];
  /** It may write, and has begun above `maxmemory` with nothing to evict. */
  readonly isOutOfMemory: boolean;
  /** `min-replicas-to-write` refuses each of its writes. */
  readonly lacksReplicas: boolean;
  /** Somebody runs MONITOR on the client's node. */
  readonly isMonitored: boolean;
  /** CLIENT TRACKING: a node alone remembers the keys as they are read. In a cluster they come back in the report. */
  readonly reads: 'ignored' | 'remembered' | 'reported';
}

interface CalledRequest {
  readonly client: ClientState;
  readonly queued: readonly QueuedCommand[];
  readonly caller?: ScriptCaller | undefined;
}

/** Undefined: the request has no script, or nothing limits it and nobody has to be told anything. `remembers`: CLIENT TRACKING applies to the request. */
export function callerOf(
  server: ServerContext,
  client: ClientState,
  queued: readonly QueuedCommand[],
  remembers: boolean,
): ScriptCaller | undefined {
  const isMonitored = server.stats.monitors.on;
  const { name, rights } = client.user;
  const { isOverBound } = server.memory;
  const { renames } = server.table.names;
  // A transaction with other writes has passed the check as a whole.
  const lacksReplicas =
    asksForReplicas(server) &&
    queued.every(({ row }) => row.isScript || !row.isWrite) &&
    queued.some(({ row }) => row.isWrite) &&
    haveTooFewReplicas(keysOf(queued), server);
  const isFree = rights.isAll && !lacksReplicas && renames.length === 0 && !isOverBound;
  if (isFree && !isMonitored && client.tracking === null) return undefined;
  if (!queued.some(({ row }) => row.reaches)) return undefined;
  const reads = !remembers ? 'ignored' : hasPeers(server) ? 'reported' : 'remembered';
  const isOutOfMemory = isOverBound && queued.some(({ row }) => row.isScript && row.isWrite);
  return { userName: name, rights, renames, isOutOfMemory, lacksReplicas, isMonitored, reads };
}

/** What goes to another node with the request; undefined: it would make no difference there. SORT's rights are checked on the client's node. */
export function travelling({ caller, queued }: CalledRequest): ScriptCaller | undefined {
  if (caller === undefined || !queued.some(({ row }) => row.isScript)) return undefined;
  const isLimited =
    !caller.rights.isAll || caller.lacksReplicas || caller.isOutOfMemory || caller.renames.length > 0;
  return isLimited || caller.isMonitored || caller.reads === 'reported' ? caller : undefined;
}

/** On the client's node, before the request starts. The result passes on the scripts' reports, and then calls `done`. */
export function takingReports(
  server: ServerContext,
  { client, queued, caller }: CalledRequest,
  done: ExecDone,
): ExecDone {
  const scripts = caller === undefined ? [] : queued.filter(({ row }) => row.isScript);
  if (scripts.length === 0) return done;
  const remember =
    caller!.reads === 'reported' ? server.tracking.expectScript(client, slotsOf(server, queued)) : undefined;
  return (outcome, reports = []) => {
    for (const [i, { shown, denials }] of reports.entries()) {
      server.stats.monitors.noteCalls(scripts[i].argv, shown);
      for (const denial of denials) logDenial(server, client, denial, 'lua', caller!.userName);
    }
    remember?.(reports.flatMap(({ reads }) => [...reads]));
    done(outcome);
  };
}

/** Where its scripts can read; null: anywhere. Only a request that writes in a sharded cluster is bound to the slot of its keys. */
function slotsOf(server: ServerContext, queued: readonly QueuedCommand[]): number[] | null {
  if (server.topology()!.unsharded || !queued.some(({ row }) => row.isWrite)) return null;
  const refs = keysOf(queued);
  return refs.length === 0 ? null : refs.map(({ key }) => slotOf(key));
}

export function keysOf(queued: readonly QueuedCommand[]): KeyRef[] {
  return queued.flatMap(({ row, argv, db }) => (row.hasKeys ? row.keysOf(argv, db) : []));
}
