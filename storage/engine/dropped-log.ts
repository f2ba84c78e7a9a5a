import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** What RocksDB left out of its write-ahead log when it was opened. */
export interface DroppedLog {
  readonly bytes: number;
  /** RocksDB's word for the worst of it. */
  readonly reason: string;
  /** Only a last write that had never been completed. */
  readonly isTornTail: boolean;
}

/** Whether more is missing than an unclean stop may leave unfinished. */
export function isLoss(dropped: DroppedLog | null, isAfterCleanStop: boolean): dropped is DroppedLog {
  return dropped !== null && (isAfterCleanStop || !dropped.isTornTail);
}

/** `LOG`, and `LOG.old.<time>` of opens before, if nobody has taken note of those. */
const EVENTS = /^LOG(\.old\.\d+)?$/;
const DROPPED = /: dropping (\d+) bytes(?:; (.*))?$/gm;
const TORN = /truncated record body|truncated header|error reading trailing data/;

/**
 * Without `paranoid_checks`, which the binding has off, RocksDB skips what is damaged in its log, goes on behind it, and says so nowhere but in
 * its log of events. null: it has read all there was.
 */
export function droppedLog(folder: string): DroppedLog | null {
  const drops = eventsIn(folder).flatMap((name) => [
    ...readFileSync(join(folder, name), 'latin1').matchAll(DROPPED),
  ]);
  if (drops.length === 0) return null;
  const damage = drops.find(([, , reason = '']) => !TORN.test(reason));
  return {
    bytes: drops.reduce((sum, [, bytes]) => sum + Number(bytes), 0),
    reason: (damage ?? drops[0])[2] ?? 'a gap before it',
    isTornTail: damage === undefined,
  };
}

/** What they say was taken note of, for good. The one in use goes on without a name. */
export function forgetEvents(folder: string): void {
  for (const name of eventsIn(folder)) rmSync(join(folder, name), { force: true });
}

function eventsIn(folder: string): string[] {
  return readdirSync(folder).filter((name) => EVENTS.test(name));
}
