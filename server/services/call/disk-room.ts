import { slotOf } from '../../../cluster/ring/index.js';
import type { CommandRow, KeyRef } from '../table/index.js';
import type { ServerContext } from './server-call.js';

export const DISK_FULL = 'OOM command not allowed when the disk is full: delete keys, or add disk space';

/**
 * What the disks of a request's keys lack. `full`: too few have room for new data. `spent`: their reserve is
 * used up too, and the rest is for deletes alone.
 */
export type DiskLack = 'full' | 'spent';

/** A request without keys may write to any slot. */
export function diskLackOf(keys: readonly KeyRef[], { fullDisks }: ServerContext): DiskLack | undefined {
  const slots = keys.length === 0 ? [undefined] : keys.map(({ key }) => slotOf(key));
  if (slots.some((slot) => fullDisks.isSpent(slot))) return 'spent';
  return slots.some((slot) => fullDisks.refuses(slot)) ? 'full' : undefined;
}

/**
 * Whether such disks refuse the command. They refuse the writes that `maxmemory` refuses, but let a worker
 * take a job from a queue for as long as the reserve lasts.
 */
export function isRefusedBy(lack: DiskLack | undefined, { isWrite, spec }: CommandRow): boolean {
  if (lack === undefined || !isWrite || !spec.flags.includes('denyoom')) return false;
  return lack === 'spent' || !spec.movesElement;
}
