import { slotOf } from '../../../cluster/ring/index.js';
import type { CommandCall, Executor } from '../../execution/exec/index.js';
import { countedKeys } from '../../execution/table/index.js';
import type { Admission, Applicant } from './admission.js';
import type { Hold } from './pending-slots.js';

/** Whether its reply may hold something of these slots. A script reads keys that it has not declared. */
export function isAbout(call: CommandCall, slots: ReadonlySet<number>): boolean {
  if (call.row.alone || call.row.isScript) return true;
  for (let i = 0; i < call.keys.count; i++) if (slots.has(call.keys.at(i).slot)) return true;
  return false;
}

export function usesKeys({ row }: CommandCall): boolean {
  return row.hasKeys || row.isWrite || row.spec.name === 'exec' || row.spec.name === 'kv.at';
}

/** Whether the command counts for `Admission`. A blocking command must not keep out the write that it waits for. */
export function takesRoom(call: CommandCall): boolean {
  const { row, argv, server } = call;
  if (row.fetchesKeys) return true;
  const inner = row.spec.name === 'kv.at' ? server.table.find(argv.slice(2)) : row;
  return usesKeys(call) && inner?.spec.flags.includes('blocking') !== true;
}

/** A command that took room has ended. */
export function giveRoomBack(call: CommandCall, session: Applicant, admission: Admission): void {
  admission.ended(session, call.admittedBytes);
  call.admittedBytes = 0;
  const { server } = call;
  // A single node commits all that waits at once, so its window stays open.
  if (server.topology()?.alone === false) admission.window.ended(server.preciseNow() - call.startedAt);
}

export function holdOf(call: CommandCall): Hold {
  if (call.isSlotStep) return 'slot step';
  // A register has a queue of its own: what comes after must not overtake it, nor it what came before.
  if (call.serial && !call.isJoint) return 'exclusive';
  if (!call.isWrite) return 'read';
  return call.row.oneKey ? 'write' : 'exclusive';
}

/** Also when the write is inside of another command. */
export function mayWrite({ row, argv, client, server }: CommandCall): boolean {
  if (row.isWrite || !row.alone) return row.isWrite;
  if (row.spec.name === 'exec') return client.transaction.writes;
  if (row.spec.name !== 'kv.at') return false;
  const inner = server.table.resolve(argv.slice(2));
  return typeof inner !== 'string' && inner.isWrite;
}

/** A script that names no key begins on this node, so it has no place among steps. */
export function isStep(call: CommandCall, executor: Executor): boolean {
  const { row, argv, db } = call;
  if (!executor.isStep(call)) return false;
  return !row.reaches || (row.isScript ? countedKeys(2, argv) : row.keysOf(argv, db)).length > 0;
}

/** Whether it would wait in the forwarder. It takes whatever way there is afterwards, and could overtake the commands before it. */
export function mayBeDiverted({ row, argv, db, isWrite, serial }: CommandCall, { node }: Executor): boolean {
  const { forwarder } = node;
  if (!forwarder.holdsAny || !(isWrite || serial)) return false;
  return row.keysOf(argv, db).some(({ key }) => forwarder.holds(slotOf(key)));
}

/** CLIENT CACHING is for one command, or for the transaction that it begins (Redis's `resetClient`). */
export function endCaching({ row, client }: CommandCall): void {
  const { tracking, queued } = client;
  if (tracking !== null && queued < 0 && row.parent?.spec.name !== 'client') tracking.caching = false;
}

export function isListing({ row }: CommandCall): boolean {
  return row.alone && row.spec.name === 'keys';
}
