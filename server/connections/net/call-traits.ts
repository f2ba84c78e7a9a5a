import { slotOf } from '../../../cluster/ring/index.js';
import { hasSlotSteps } from '../../../cluster/rpc/index.js';
import { argumentBytes, type CommandCall, type Executor } from '../../execution/exec/index.js';
import { hasPeers } from '../../services/call/index.js';
import { countedKeys, type WaitGroup } from '../../services/table/index.js';
import { carriedBy } from './command-checks.js';
import type { Hold } from './pending-slots.js';

/**
 * Whether the call's reply may contain data from these slots. Always true for a script, which can read
 * undeclared keys, and for a command that always runs alone, such as EXEC.
 */
export function mayReadSlots(call: CommandCall, slots: ReadonlySet<number>): boolean {
  if (call.row.alone || call.row.isScript) return true;
  for (let i = 0; i < call.keys.count; i++) if (slots.has(call.keys.at(i).slot)) return true;
  return false;
}

export function usesKeys({ row }: CommandCall): boolean {
  return row.hasKeys || row.isWrite || row.spec.carries !== undefined;
}

/**
 * Whether `Admission` counts the command while it runs. It counts KEYS and those that use keys, except
 * blocking commands, which could keep out the write that they wait for.
 */
export function countsForAdmission(call: CommandCall): boolean {
  const { row, argv, server } = call;
  if (row.fetchesKeys || isListing(call)) return true;
  const inner = row.spec.carries === 'arguments' ? server.table.find(argv.slice(2)) : row;
  return usesKeys(call) && inner?.spec.flags.includes('blocking') !== true;
}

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
 * Returns the slot whose register could run this script or promoted write as a step, or undefined if there is
 * none. This works before the call's keys are added.
 */
export function slotForSteps({ argv, row, serial, isPromoted, server }: CommandCall): number | undefined {
  if (!serial || !row.isWrite) return undefined;
  if (row.isScript ? !(Number(argv[2]) > 0) || argv.length < 4 : !isPromoted || !row.oneKey) return undefined;
  const slot = slotOf(argv[row.isScript ? 3 : 1]);
  const topology = server.topology();
  return topology !== null && hasSlotSteps(topology, slot) ? slot : undefined;
}

export function holdOf(call: CommandCall): Hold {
  if (call.isSlotStep) return 'slot step';
  // A linearizable command waits in the register's own queue. Hold its slot exclusively, so that it stays in
  // order with the commands before and after it.
  if (call.serial && !call.isJoint) return 'exclusive';
  if (!call.isWrite) return call.row.reaches ? 'wide read' : 'read';
  return call.row.oneKey ? 'write' : 'exclusive';
}

/** Whether the command may write, including through the commands inside an EXEC or KV.AT. */
export function mayWrite(call: CommandCall): boolean {
  if (!call.row.alone || call.row.spec.carries === undefined) return call.row.isWrite;
  return carriedBy(call).some(({ row }) => row.isWrite);
}

/**
 * Whether the register of an unsharded cluster keeps the call in order with its connection's other steps.
 * Returns false for a script without declared keys, because such a script starts on this node.
 */
export function isStep(call: CommandCall, executor: Executor): boolean {
  const { row, argv, db } = call;
  if (!executor.isStep(call)) return false;
  return !row.reaches || (row.isScript ? countedKeys(2, argv) : row.keysOf(argv, db)).length > 0;
}

/**
 * Whether the call is a write or is linearizable, and the forwarder is holding back requests for one of its
 * slots. The call could then take a different route than earlier commands, and overtake them.
 */
export function mayBeDiverted({ row, argv, db, isWrite, serial }: CommandCall, { node }: Executor): boolean {
  const { forwarder } = node;
  if (!forwarder.holdsAny || !(isWrite || serial)) return false;
  return row.keysOf(argv, db).some(({ key }) => forwarder.holds(slotOf(key)));
}

/**
 * Resets CLIENT CACHING, which applies only to the next command or transaction (as in Redis's `resetClient`).
 */
export function endCaching({ row, client }: CommandCall): void {
  const { tracking, queued } = client;
  if (tracking !== null && queued < 0 && row.parent?.spec.name !== 'client') tracking.caching = false;
}

export function isListing({ row }: CommandCall): boolean {
  return row.alone && row.spec.name === 'keys';
}

/** A longer command waits by itself, so that a pipeline's arguments are not all in memory at once. */
const MOST_SHARING_BYTES = 32 * 1024;

export function waitGroupOf({ row, argv }: CommandCall): WaitGroup | undefined {
  const group = row.alone ? row.spec.waitGroup : undefined;
  return group !== undefined && argumentBytes(argv) <= MOST_SHARING_BYTES ? group : undefined;
}

/** Whether the call may start while commands of the group are in progress. PING and the like always may. */
export function mayJoin(call: CommandCall, group: WaitGroup): boolean {
  return call.row.alone ? waitGroupOf(call) === group : !call.row.hasKeys;
}
