import { slotOf } from '../../../../cluster/ring/index.js';
import { logDenial } from '../../../commands/index.js';
import {
  asksForReplicas,
  hasPeers,
  haveTooFewReplicas,
  type ServerCall,
  type ServerContext,
} from '../../../services/call/index.js';
import type { ExecDone } from '../../../services/client/index.js';
import type { KeyRef } from '../../../services/table/index.js';
import type { RunInput } from '../atomic-run.js';
import type { Queue, ScriptCaller } from '../call-codec.js';

/**
 * Captures the caller of a request. Returns undefined if the request has no script, or if its scripts need
 * neither limits nor reports. `remembers` says whether CLIENT TRACKING applies.
 */
export function callerOf(call: ServerCall, queued: Queue, remembers: boolean): ScriptCaller | undefined {
  const { server, client } = call;
  const isMonitored = server.stats.monitors.on;
  const { name, rights } = client.user;
  const { isOverBound } = server.memory;
  const { renames } = server.table.names;
  // Check replicas here only if all writes are scripts. A transaction with other writes has passed that check
  // as a whole.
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

/**
 * Returns the caller to send with a forwarded request, or undefined if the other node does not need it. SORT
 * needs none, because the client's node checks its rights.
 */
export function callerToForward({ caller, queued }: RunInput): ScriptCaller | undefined {
  if (caller === undefined || !queued.some(({ row }) => row.isScript)) return undefined;
  const isLimited =
    !caller.rights.isAll || caller.lacksReplicas || caller.isOutOfMemory || caller.renames.length > 0;
  return isLimited || caller.isMonitored || caller.reads === 'reported' ? caller : undefined;
}

/**
 * Wraps `done`, so that the scripts' reports first reach MONITOR, ACL LOG and CLIENT TRACKING. Call this on
 * the client's node before the request starts.
 */
export function withScriptReports(server: ServerContext, input: RunInput, done: ExecDone): ExecDone {
  const { client, queued, caller } = input;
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

/**
 * Returns the slots that the request's scripts can read, or null for any slot. Only a writing request in a
 * sharded cluster is confined to the slot of its keys.
 */
function slotsOf(server: ServerContext, queued: Queue): number[] | null {
  if (server.topology()!.unsharded || !queued.some(({ row }) => row.isWrite)) return null;
  const refs = keysOf(queued);
  return refs.length === 0 ? null : refs.map(({ key }) => slotOf(key));
}

export function keysOf(queued: Queue): KeyRef[] {
  return queued.flatMap(({ row, argv, db }) => (row.hasKeys ? row.keysOf(argv, db) : []));
}
