import { type HashRange, LEAVES, leafOf, leafRange, type SlotTrees } from '../../../storage/indexes/index.js';
import { INTERNAL_DB } from '../../../storage/records/index.js';
import type { FrameReader } from '../../rpc/index.js';
import { NOTHING, type Sum, same } from './shared-slots.js';

/** A hash range, within one slot and database, in which two nodes hold different records. */
export interface DifferingRange extends HashRange {
  /** Which of the two nodes has no records in this range; null if both have some. */
  readonly empty: 'ours' | 'theirs' | null;
  /** The number of leaves in which only the peer has records, less that of the other differing leaves. */
  readonly lack: number;
  /** The sum of the peer's leaves. */
  readonly theirs: Sum;
}

/**
 * Returns the ranges in which a slot's Merkle leaves differ from the peer's. `theirs` is undefined if all its
 * leaves are empty. Adjacent leaves form one range, even across leaves that are empty on both nodes.
 * Otherwise a slot with few keys would yield one range, and so one disk scan, per key.
 */
export function differingRanges(
  trees: SlotTrees,
  db: number,
  slot: number,
  theirs: readonly Sum[] | undefined,
): DifferingRange[] {
  const ranges: DifferingRange[] = [];
  // Most databases are empty on both nodes, so skip their leaves.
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
    const lack = (last?.lack ?? 0) + (empty === 'ours' ? 1 : -1);
    if (last === undefined) ranges.push({ db, slot, from, to, empty, lack, theirs: their });
    else
      ranges[ranges.length - 1] = {
        ...last,
        to,
        empty: last.empty === empty ? empty : null,
        lack,
        theirs: plus(last.theirs, their),
      };
    last = ranges[ranges.length - 1];
  }
  return ranges;
}

/** Whether this node has in the range exactly what the peer had when their leaves were compared. */
export function hasCaughtUp(trees: SlotTrees, { db, slot, from, to, theirs }: DifferingRange): boolean {
  let ours = NOTHING;
  for (let leaf = leafOf(from); leaf <= leafOf(to); leaf++)
    ours = plus(ours, { a: trees.leafA(db, slot, leaf), b: trees.leafB(db, slot, leaf) });
  return same(ours, theirs);
}

function plus(x: Sum, y: Sum): Sum {
  return { a: (x.a + y.a) >>> 0, b: (x.b + y.b) >>> 0 };
}

export function leavesOf({ from, to }: HashRange): number {
  return leafOf(to) - leafOf(from) + 1;
}

/**
 * Flag in an encoded slot number: a database number follows. Without this flag the internal database is
 * meant.
 */
export const NAMES_DATABASE = 0x8000;

/**
 * Parses the Merkle leaves that a peer has sent, and returns for each slot the ranges that differ from this
 * node's. In the message, the leaves of the first 16 databases follow a bit mask. Those of other databases
 * come last, each after its slot number.
 */
export function readDiffering(
  trees: SlotTrees,
  slots: readonly number[],
  body: FrameReader,
): DifferingRange[][] {
  const { databases } = trees;
  const ours = databases.reduce((mask, db) => (db < INTERNAL_DB ? mask | (1 << db) : mask), 0);
  const differing = slots.map((slot) => {
    const used = body.u16();
    const ranges: DifferingRange[] = [];
    for (let db = 0; (used | ours) >> db > 0; db++) {
      const theirs = ((used >> db) & 1) === 1 ? readLeaves(body) : undefined;
      for (const range of differingRanges(trees, db, slot, theirs)) ranges.push(range);
    }
    return ranges;
  });
  const later = new Map<number, Map<number, Sum[]>>();
  for (const db of databases) if (db >= INTERNAL_DB) later.set(db, new Map());
  while (body.ok && body.left > 0) {
    const slot = body.u16();
    const db = slot & NAMES_DATABASE ? body.u8() : INTERNAL_DB;
    later.set(db, (later.get(db) ?? new Map()).set(slot & ~NAMES_DATABASE, readLeaves(body)));
  }
  for (const [db, leaves] of later)
    for (let i = 0; i < slots.length; i++)
      for (const range of differingRanges(trees, db, slots[i], leaves.get(slots[i])))
        differing[i].push(range);
  return differing;
}

function readLeaves(body: FrameReader): Sum[] {
  return Array.from({ length: LEAVES }, () => ({ a: body.u32(), b: body.u32() }));
}
