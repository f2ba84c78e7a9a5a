import { slotOf } from '../../../../cluster/ring/index.js';
import { Failure, hasSlotSteps, type Lanes } from '../../../../cluster/rpc/index.js';
import { hasPeers } from '../../../services/call/index.js';
import { countedKeys } from '../../../services/table/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { ExecRun } from '../transactions/exec-run.js';
import { callerOf, withScriptReports } from './script-caller.js';

/**
 * Whether a script or SORT must be assumed to touch keys in any slot, so that no later command of its
 * connection may overtake it. Returns false only for a script with declared keys in a sharded cluster. There
 * only a plain read-only script can reach other slots, and it need not hold back reads (see `Hold`).
 */
export function mayTouchAnything({ argv, row, server }: CommandCall): boolean {
  if (!row.isScript || countedKeys(2, argv).length === 0) return true;
  return !hasPeers(server) || server.topology()!.unsharded;
}

/**
 * Returns the slot whose register could run this script as a step, or undefined if there is none. This works
 * before the call's keys are added.
 */
export function slotForSteps({ argv, row, serial, server }: CommandCall): number | undefined {
  if (!serial || !row.isScript || !row.isWrite || !(Number(argv[2]) > 0) || argv.length < 4) return undefined;
  const slot = slotOf(argv[3]);
  const topology = server.topology();
  return topology !== null && hasSlotSteps(topology, slot) ? slot : undefined;
}

/**
 * Starts EVAL, FCALL or SORT as a transaction of one command. In a cluster, a script that may write goes
 * through its slot's register.
 */
export function startScript(executor: ExecHost, call: CommandCall, lanes?: Lanes): void {
  const { argv, row, db, client, settings, now } = call;
  const { server } = executor;
  // The call needs its keys only to order the pipeline, which the register already does for a step. The
  // `ExecRun` fetches the records.
  if (call.slotHold !== 'step' || !row.isScript) call.takeKeys(row.keysOf(argv, db));
  if (call.remembered && !row.isScript)
    for (let i = 0; i < call.keys.count; i++)
      server.tracking.expect(client, call.keys.at(i).key, call.keys.at(i).slot);
  const reader = row.spec.readsAs?.(argv);
  const queued = [{ argv, row: reader === undefined ? row : server.table.named(reader)!, db }];
  const caller = callerOf(server, client, queued, call.remembered);
  const input = { client, settings, queued, watches: [], caller };
  client.scriptsUnderWay++;
  const done = withScriptReports(server, input, (outcome) => {
    client.scriptsUnderWay--;
    if (outcome instanceof Failure) return call.finish(outcome);
    call.reply.raw(outcome![0]);
    call.finish(null);
  });
  const run = new ExecRun(executor, input, now, done);
  run.serial ||= call.serial;
  let latest = run;
  run.hasRun = () => {
    if (!latest.serial) call.markRun();
  };
  run.begin = (next) => {
    latest = next;
    if (next.mayBeJoint) next.makeJoint();
    if (server.hotReads.on && next.isWrite) server.hotReads.written(next.keys);
    // In a cluster, a script without keys starts here, and moves on with its first key.
    if (next.keys.count === 0 && !executor.node.topology.alone) next.start();
    else next.route(lanes);
  };
  run.begin(run);
}
