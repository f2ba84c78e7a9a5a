import { NOTHING_UNSAVED, type Unsaved } from '../../values/index.js';

/** Tests make them smaller, so that checkpoints are frequent. */
export const JOURNAL = {
  /** A journal may have as many changes as half the collection has elements, within these bounds, and so many rows. */
  leastChanges: 64,
  mostChanges: 50_000,
  mostRows: 4096,
  /** Beyond that it may have a change and a row for so much memory of unsaved nodes. That spreads the cost of their checkpoint. */
  bytesPerChange: 80,
  bytesPerRow: 200,
  /** A load applies about so many changes in one turn. */
  replayedAtOnce: 256,
  /** A commit writes at least so many bytes of a checkpoint that is under way: some dozen pages. */
  sliceBytes: 256 * 1024,
};

/** A checkpoint proceeds so many times as fast as commits change nodes, but by no more than so many slices in one commit. */
const SLICE_FACTOR = 4;
const MOST_SLICES = 6;
/** A checkpoint of up to so many slices is written in one commit. */
const SHORT_SLICES = 3;

/** What a journal holds. */
export interface Journal {
  readonly changes: number;
  readonly bytes: number;
  /** Of the tree by name. */
  readonly unsaved: Unsaved;
}

export const NO_JOURNAL: Journal = { changes: 0, bytes: 0, unsaved: NOTHING_UNSAVED };

/** The bytes of a checkpoint that a commit writes whose changed nodes have so many. */
export function sliceFor(madeBytes: number): number {
  const { sliceBytes } = JOURNAL;
  return Math.max(sliceBytes, Math.min(MOST_SLICES * sliceBytes, SLICE_FACTOR * madeBytes));
}

/** Whether one commit may write a checkpoint of so many bytes. */
export function isShort(pageBytes: number): boolean {
  return pageBytes <= SHORT_SLICES * JOURNAL.sliceBytes;
}

/** Whether a journal of so many rows is long enough for a checkpoint. `memory`: that of the unsaved nodes of both trees. */
export function isLong(
  { changes, bytes, unsaved }: Journal,
  rows: number,
  memory: number,
  elements: { readonly size: number; readonly bytes: number },
): boolean {
  const most = Math.min(JOURNAL.mostChanges, Math.max(JOURNAL.leastChanges, elements.size / 2));
  if (changes > Math.max(most, memory / JOURNAL.bytesPerChange)) return true;
  if (rows >= Math.max(JOURNAL.mostRows, memory / JOURNAL.bytesPerRow)) return true;
  // Long values that are overwritten again and again.
  return bytes > 2 * Math.min(elements.bytes, Math.max(unsaved.memory, unsaved.pageBytes));
}
