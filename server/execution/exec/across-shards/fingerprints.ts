import type { Operation } from '../../../../cluster/replication/index.js';
import { INTERNAL_DB } from '../../../../storage/records/index.js';
import { packStrings, unpackStrings } from '../../../../storage/values/index.js';
import type { ExecHost } from '../exec-host.js';
import { fingerprint, isAlive } from '../transactions/watch-read.js';

/**
 * A flush leaves no trace in a record, so the highest mark is a part of each key's fingerprint. It tells of
 * the flush of another database too, whose transaction may have written the key in several stages.
 */
export function printOf({ coordinator }: ExecHost, operation: Operation, index: number): string {
  const print = fingerprint(operation.record(index), operation.request.now, coordinator.writers);
  return `${coordinator.marks!.own.highest} ${print}`;
}

export const markIn = (print: string): string => print.slice(0, print.indexOf(' '));

/** Returns the fingerprints of the operation's keys, as one text. */
export function printsOf(host: ExecHost, operation: Operation): string {
  return packStrings(
    operation.places.flatMap(({ db }, i) => (db === INTERNAL_DB ? [] : [printOf(host, operation, i)])),
  )!;
}

export const unpackPrints = (text: string): string[] => unpackStrings(text) ?? [];

/**
 * Whether a key was not written between two looks. `isHeld` means that nothing could write it, so that a
 * tombstone which only one of them has seen does not count.
 */
export function isUnchanged(earlier: string, later: string, isHeld = false): boolean {
  if (earlier === later) return true;
  const [[mark, before], [laterMark, after]] = [earlier, later].map((print) => {
    const space = print.indexOf(' ');
    return [print.slice(0, space), print.slice(space + 1)];
  });
  if (mark !== laterMark) return false;
  // Two clocks may disagree on whether the same version has expired.
  if (before.slice(1) === after.slice(1)) return true;
  return !isAlive(before) && (after === '' || (isHeld && !isAlive(after)));
}
