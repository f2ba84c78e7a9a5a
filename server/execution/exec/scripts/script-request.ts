import { ONLY_GROUP, slotOf } from '../../../../cluster/ring/index.js';
import { Failure, hasSlotSteps, type Lanes } from '../../../../cluster/rpc/index.js';
import type { ExecDone } from '../../../connections/client/index.js';
import { hasPeers } from '../../call/index.js';
import { countedKeys } from '../../table/index.js';
import { TURN_USED_UP } from '../call-codec.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { ExecRun } from '../transactions/exec-run.js';
import { endOrGoOn } from './long-script.js';
import { callerOf, takingReports } from './script-caller.js';

/** Whether keys in any slot may be touched: then nothing of its connection overtakes it. In a sharded cluster they are where the declared ones are. */
export function mayTouchAnything({ argv, row, server }: CommandCall): boolean {
  if (!row.isScript || countedKeys(2, argv).length === 0) return true;
  return !hasPeers(server) || server.topology()!.unsharded;
}

/** The slot whose register could take the call as a step; undefined: none. Its keys need not be taken yet. */
export function slotForSteps({ argv, row, serial, server }: CommandCall): number | undefined {
  if (!serial || !row.isScript || !row.isWrite || !(Number(argv[2]) > 0) || argv.length < 4) return undefined;
  const slot = slotOf(argv[3]);
  const topology = server.topology();
  return topology !== null && hasSlotSteps(topology, slot) ? slot : undefined;
}

/**
 * EVAL and its like, and SORT: a transaction of one command. Where the script may write, it goes through the register of its slot; where it only reads, it runs
 * here on what the levels say.
 */
export function startScript(executor: ExecHost, call: CommandCall, lanes?: Lanes): void {
  const { argv, row, db, client, settings, now } = call;
  const { server } = executor;
  // For the order of a pipeline, which a register keeps by itself. The records are the transaction's.
  if (call.slotHold !== 'step' || !row.isScript) call.takeKeys(row.keysOf(argv, db));
  if (call.remembered && !row.isScript)
    for (let i = 0; i < call.keys.count; i++)
      server.tracking.expect(client, call.keys.at(i).key, call.keys.at(i).slot);
  const reader = row.spec.readsAs?.(argv);
  const queued = [{ argv, row: reader === undefined ? row : server.table.named(reader)!, db }];
  const caller = callerOf(server, client, queued, call.remembered);
  const input = { client, settings, queued, watches: [], caller };
  const answer = takingReports(server, input, (outcome) => {
    if (outcome instanceof Failure) return call.finish(outcome);
    call.reply.raw(outcome![0]);
    call.finish(null);
  });
  const done: ExecDone = (outcome, reports) => {
    // The steps behind a long script wait for its end.
    const release =
      outcome === TURN_USED_UP ? lanes?.of(call.isSlotStep ? call.keys.slot : ONLY_GROUP).hold() : undefined;
    endOrGoOn(run, outcome, reports, (...last) => {
      answer(...last);
      release?.(server.preciseNow());
    });
  };
  const run: ExecRun = new ExecRun(executor, input, now, done);
  run.serial ||= call.serial;
  let latest = run;
  run.hasRun = () => {
    if (!latest.serial) call.markRun();
  };
  run.begin = (next) => {
    latest = next;
    if (next.mayBeJoint) next.makeJoint();
    if (server.hotReads.on && next.isWrite) server.hotReads.written(next.keys);
    if (next.keys.count === 0) next.start();
    else next.route(lanes);
  };
  run.begin(run);
}
