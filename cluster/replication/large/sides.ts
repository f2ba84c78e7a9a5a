import { largeSiblings } from '../../../storage/records/index.js';
import {
  type Context,
  hlcIn,
  isHead,
  isLongCollection,
  joinContexts,
  type KeyRecord,
  LargeVersion,
  makeRecord,
  SingleRecord,
} from '../../../storage/values/index.js';
import { merge, sameRecord } from '../../versions/index.js';

const NONE: readonly KeyRecord[] = [];

/**
 * A record that holds large collections, as a record for each of them: mostly one, and more where several coordinators have written the key. Each
 * differs little from what a replica has. If the record also has other versions (a DEL, a string, a small collection), these make one more side, the
 * last, which travels whole: `isLarge` is false of it.
 *
 * Merged, in any order, the sides are the record again, and each may arrive alone. None: the record has no large collection, or one writer has two
 * versions in it, which no two contexts can tell apart. It then travels whole.
 */
export function sidesOf(record: KeyRecord | null): readonly KeyRecord[] {
  const large = largeSiblings(record);
  if (large === undefined) return NONE;
  const { context, siblings } = record!;
  if (siblings.length === 1) return [record!];
  const { writers } = large[0];
  const small = siblings.filter((version) => !(version instanceof LargeVersion));
  const groups = small.length === 0 ? large.map((one) => [one]) : [...large.map((one) => [one]), small];
  // A side claims no more than its writer had seen: a replica that gets it alone must keep what only another side has replaced.
  const claims = groups.map((_, i) => (i < large.length ? seenBy(large[i], context) : []));
  for (let i = 0; i < context.length; i += 2) {
    const [writer, hlc] = [context[i], context[i + 1]];
    if (claims.some((claim) => hlcIn(claim, writer) === hlc)) continue;
    // Index -1 is the last side.
    const owner = groups.findIndex((group) => group.some((version) => version.writer === writer));
    claims.splice(owner, 1, joinContexts(claims.at(owner)!, [writer, hlc], writers));
  }
  const sides = groups.map((group, i) => makeRecord(claims[i], group));
  const whole = sides.reduce((all, side) => merge(all, side, writers));
  return sameRecord(whole, record) ? sides : NONE;
}

/** The part of a record's context that the version's writer had seen. */
function seenBy({ collection }: LargeVersion, context: Context): Context {
  const seen: number[] = [];
  for (let i = 0; i < context.length; i += 2) {
    const hlc = Math.min(context[i + 1], hlcIn(collection.context, context[i]));
    if (hlc > 0) seen.push(context[i], hlc);
  }
  return seen;
}

/** Whether the record, as it was read from the disk, may have several sides: it has to be loaded to tell them. */
export function mayHaveSides(record: KeyRecord): boolean {
  if (record instanceof SingleRecord || record.siblings.length < 2) return false;
  return record.siblings.some((version) => isHead(version) || isLongCollection(version));
}

/** Nodes that lack some of it ask for the parts: it need not be sent whole. */
export function comesInParts(record: KeyRecord | null): boolean {
  return sidesOf(record).length > 0;
}
