import { slotOf } from '../../../cluster/ring/index.js';
import { hasPeers, type ServerContext } from '../../call/index.js';
import type { ClientState, ExecDone, QueuedCommand } from '../../client/index.js';

/** What the scripts of a request have to know of their client, wherever they run. It is fixed when the request begins. */
export interface ScriptCaller {
  /** Somebody runs MONITOR on the client's node. */
  readonly isMonitored: boolean;
  /** CLIENT TRACKING: a node alone remembers the keys as they are read. In a cluster they come back in the report. */
  readonly reads: 'ignored' | 'remembered' | 'reported';
}

/** Undefined: the request has no script, or nobody has to be told anything. `remembers`: CLIENT TRACKING applies to the request. */
export function callerOf(
  server: ServerContext,
  client: ClientState,
  queued: readonly QueuedCommand[],
  remembers: boolean,
): ScriptCaller | undefined {
  const isMonitored = server.stats.monitors.on;
  if (!isMonitored && client.tracking === null) return undefined;
  if (!queued.some(({ row }) => row.reaches)) return undefined;
  return { isMonitored, reads: !remembers ? 'ignored' : hasPeers(server) ? 'reported' : 'remembered' };
}

/** Whether another node would run the request differently for this caller. */
export function mattersElsewhere({ isMonitored, reads }: ScriptCaller): boolean {
  return isMonitored || reads === 'reported';
}

/** On the client's node, before the request starts. The result passes on the scripts' reports, and then calls `done`. */
export function takingReports(
  server: ServerContext,
  {
    client,
    queued,
    caller,
  }: { client: ClientState; queued: readonly QueuedCommand[]; caller?: ScriptCaller | undefined },
  done: ExecDone,
): ExecDone {
  const scripts = caller === undefined ? [] : queued.filter(({ row }) => row.isScript);
  if (scripts.length === 0) return done;
  const remember =
    caller!.reads === 'reported' ? server.tracking.expectScript(client, slotsOf(server, queued)) : undefined;
  return (outcome, reports = []) => {
    for (const [i, { shown }] of reports.entries()) server.stats.monitors.noteCalls(scripts[i].argv, shown);
    remember?.(reports.flatMap(({ reads }) => [...reads]));
    done(outcome);
  };
}

/** Where its scripts can read; null: anywhere. Only a request that writes in a sharded cluster is bound to the slot of its keys. */
function slotsOf(server: ServerContext, queued: readonly QueuedCommand[]): number[] | null {
  if (server.topology()!.unsharded || !queued.some(({ row }) => row.isWrite)) return null;
  const refs = queued.flatMap(({ row, argv, db }) => (row.hasKeys ? row.keysOf(argv, db) : []));
  return refs.length === 0 ? null : refs.map(({ key }) => slotOf(key));
}
