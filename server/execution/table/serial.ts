import { type Level, SERIAL } from '../../../cluster/ring/index.js';
import type { CommandRow } from './table.js';

/** The levels a command is asked for at. */
export interface Levels {
  readonly readLevel: Level;
  readonly writeLevel: Level;
}

/** The level that a call runs at: linearizable ones do whatever their clients ask for. */
export function levelOf(
  row: CommandRow,
  call: Levels & { readonly serial: boolean; readonly isPromoted?: boolean },
): Level {
  if (call.serial && !call.isPromoted) return SERIAL;
  return row.isWrite ? call.writeLevel : call.readLevel;
}

/**
 * Whether a command goes through the register of its slot: because its client asks for it, or because its meaning is "only if", and then
 * no level of its client's makes it less.
 */
export function isSerial(row: CommandRow, argv: readonly string[], levels: Levels): boolean {
  const level = row.isWrite ? levels.writeLevel : levels.readLevel;
  if (level === SERIAL) return row.hasKeys;
  const { serial } = row;
  if (serial === undefined) return false;
  return serial === true || serial(argv);
}
