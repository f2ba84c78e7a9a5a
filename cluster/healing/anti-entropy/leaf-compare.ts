import { type HashRange, LEAVES, leafOf, leafRange, type SlotTrees } from '../../../storage/indexes/index.js';
import { INTERNAL_DB } from '../../../storage/records/index.js';
import type { FrameReader } from '../../rpc/index.js';
import { NOTHING, type Sum, same } from './shared-slots.js';

/** Keys of one slot and database that are not the same on two nodes. */
export interface DifferingRange extends HashRange {
  /** One of the two has nothing there at all. */
  readonly empty: 'ours' | 'theirs' | null;
}

/**
 * The leaves of a slot that differ from a peer's (undefined: all empty), neighbours together. Leaves of which neither has anything part nobody:
 * of a slot with few keys that would make as many ranges as keys, and each range is a walk over the disk.
 */
export function differingRanges(
  trees: SlotTrees,
  db: number,
  slot: number,
  theirs: readonly Sum[] | undefined,
): DifferingRange[] {
  const ranges: DifferingRange[] = [];
  // Most of a node's databases are empty; their leaves need not be gone through.
  if (theirs === undefined && trees.isEmpty(db, slot)) return ranges;
  let last: DifferingRange | undefined;
  for (let leaf = 0; leaf < LEAVES; leaf++) {
    const our = { a: trees.leafA(db, slot, leaf), b: trees.leafB(db, slot, leaf) };
    const their = theirs?.[leaf] ?? NOTHING;
    if (same(our, their)) {
      if (!same(our, NOTHING)) last = undefined;
      continue;
    }
    const { from, to } = leafRange(leaf);
    const empty = same(our, NOTHING) ? 'ours' : same(their, NOTHING) ? 'theirs' : null;
    if (last === undefined) ranges.push({ db, slot, from, to, empty });
    else ranges[ranges.length - 1] = { ...last, to, empty: last.empty === empty ? empty : null };
    last = ranges[ranges.length - 1];
  }
  return ranges;
}

export function leavesOf({ from, to }: HashRange): number {
  return leafOf(to) - leafOf(from) + 1;
}

/** Set in a slot's number if a database's number follows it. Without it the internal database is meant. */
export const NAMES_DATABASE = 0x8000;

/**
 * For each of the slots, the ranges that differ from the leaves that a peer has sent. The first 16 databases come
 * behind a bit mask. The leaves of the others come last, each behind its slot's number.
 */
export function readDiffering(
  trees: SlotTrees,
  slots: readonly number[],
  body: FrameReader,
): DifferingRange[][] {
  const differing = slots.map((slot) => {
    const used = body.u16();
    const ranges: DifferingRange[] = [];
    for (let db = 0; db < INTERNAL_DB; db++)
      ranges.push(
        ...differingRanges(trees, db, slot, ((used >> db) & 1) === 1 ? readLeaves(body) : undefined),
      );
    return ranges;
  });
  const later = new Map<number, Map<number, Sum[]>>();
  for (const db of trees.databases) if (db >= INTERNAL_DB) later.set(db, new Map());
  while (body.ok && body.left > 0) {
    const slot = body.u16();
    const db = slot & NAMES_DATABASE ? body.u8() : INTERNAL_DB;
    later.set(db, (later.get(db) ?? new Map()).set(slot & ~NAMES_DATABASE, readLeaves(body)));
  }
  for (const [db, leaves] of later)
    for (const [i, slot] of slots.entries())
      differing[i].push(...differingRanges(trees, db, slot, leaves.get(slot)));
  return differing;
}

function readLeaves(body: FrameReader): Sum[] {
  return Array.from({ length: LEAVES }, () => ({ a: body.u32(), b: body.u32() }));
}
