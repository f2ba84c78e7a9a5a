import { ifReadable, type Operation } from '../../../../cluster/replication/index.js';
import { INTERNAL_DB } from '../../../../storage/records/index.js';
import {
  haveFieldsExpired,
  type KeyRecord,
  packStrings,
  unpackStrings,
  visibleCollection,
  type WriterTable,
} from '../../../../storage/values/index.js';
import type { ExecHost } from '../exec-host.js';
import { fingerprint, isAlive } from '../transactions/watch-read.js';

/**
 * A flush leaves no trace in a record, so the highest mark is a part of each key's fingerprint. It tells of
 * the flush of another database too, whose transaction may have written the key in several stages.
 */
export function printOf({ coordinator }: ExecHost, operation: Operation, index: number): string {
  const [record, { now }] = [operation.record(index), operation.request];
  const print = fingerprint(record, now, coordinator.writers);
  const left = isAlive(print) ? fieldsLeft(record!, now, coordinator.writers) : 0;
  return `${coordinator.marks!.own.highest} ${left} ${print}`;
}

/** Returns the number of a hash's fields once one of them has expired, and otherwise infinity. */
function fieldsLeft(record: KeyRecord, now: number, writers: WriterTable): number {
  if (!record.siblings.some((version) => haveFieldsExpired(version, now))) return Infinity;
  return ifReadable(() => visibleCollection(record, now, writers)?.collection.elements.size) ?? Infinity;
}

export const markIn = (print: string): string => print.slice(0, print.indexOf(' '));

/** Returns the fingerprints of the operation's keys, as one text. */
export function printsOf(host: ExecHost, operation: Operation): string {
  return packStrings(
    operation.places.flatMap(({ db }, i) => (db === INTERNAL_DB ? [] : [printOf(host, operation, i)])),
  )!;
}

export const unpackPrints = (text: string): string[] => unpackStrings(text) ?? [];

function parse(print: string): { mark: string; left: number; versions: string } {
  const [mark, left] = print.split(' ', 2);
  return { mark, left: Number(left), versions: print.slice(mark.length + left.length + 2) };
}

/**
 * Whether a key was not written between two looks, and nothing of it has expired. `isHeld` means that nothing
 * could write it. An expiry then does not count, nor does a tombstone which only one of them has seen.
 */
export function isUnchanged(earlier: string, later: string, isHeld = false): boolean {
  if (earlier === later) return true;
  const [before, after] = [parse(earlier), parse(later)];
  if (before.mark !== after.mark) return false;
  // More is left at the later look if its clock is behind.
  if (before.versions.slice(1) === after.versions.slice(1)) return isHeld || after.left >= before.left;
  return !isAlive(before.versions) && (after.versions === '' || (isHeld && !isAlive(after.versions)));
}
