// A cluster that has sharded itself sends the writes that depend on the old value through their slot's
// register.

import { slotOf } from '../../../cluster/ring/index.js';
import type { QueuedCommand } from '../../services/client/index.js';
import type { CommandCall } from './command-call.js';
import type { ExecHost } from './exec-host.js';
import { isLong } from './pieces/long-command.js';
import { isLongSet } from './pieces/long-set.js';
import { becomesStep } from './router.js';

/** Whether the command writes, and its effect or reply depends on what its keys held. */
export function dependsOnValue({ row, argv }: Pick<QueuedCommand, 'row' | 'argv'>): boolean {
  return (
    row.isWrite &&
    row.spec.readsAs?.(argv) === undefined &&
    !(row.answersAlike && row.spec.overwrites?.(argv) === true)
  );
}

/**
 * Promotes the call if it is such a write, with keys of one slot. This works before its keys are added. If
 * `followsSteps`, a plain write of one key is promoted too. Otherwise each `EXPIRE` behind its `SET` would
 * hold up the whole pipeline.
 */
export function promoteIfDependent(host: ExecHost, call: CommandCall, followsSteps = false): void {
  if (!call.isWrite || call.serial || !host.node.ready || !host.node.topology.hasSerialWrites) return;
  const { row, argv, db } = call;
  const isPiece = call.hold !== undefined || call.isStaged || call.client.isImporting;
  if (isPiece || !row.fetchesKeys || !becomesStep(host, call, false)) return;
  if (!dependsOnValue(call) && !(followsSteps && row.oneKey && call.overwrites && !isLongSet(call))) return;
  if (row.oneKey || (!isLong(call) && new Set(row.keysOf(argv, db).map(({ key }) => slotOf(key))).size === 1))
    call.promote();
}
