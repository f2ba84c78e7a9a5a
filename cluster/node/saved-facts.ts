import type { Done, StorageEngine } from '../../storage/engine/index.js';
import {
  COUNTS_ROW,
  PREFIXES_ROW,
  readPrefixes,
  readSummaryLog,
  type SavedSummaries,
  SCRUB_ROW,
} from '../../storage/indexes/index.js';
import {
  checked,
  DamagedRow,
  jsonRow,
  metaKey,
  parseJsonRow,
  verifiedContent,
} from '../../storage/records/index.js';
import type { Slew } from '../../storage/values/index.js';
import { dropProposals, readRegisters, type SavedRegisters } from '../consensus/index.js';
import { readVoted, type SavedVoted, SEARCH_INDEXES, USERS } from '../facts/index.js';
import { FLUSH_ROW } from '../flush/index.js';
import {
  DROPS_ROW,
  type Drop,
  FLUSHED_SLOTS_ROW,
  FLUSHING_ROW,
  type FlushedSlots,
  parseDrops,
  SWEPT_ROW,
} from '../healing/index.js';
import {
  type CrossSlotUse,
  FolderGenerations,
  GENERATIONS_ROW,
  MEMBERS_ROW,
  type SavedGenerations,
  type SavedStarts,
  STARTS_ROW,
} from '../membership/index.js';
import { CROSS_SLOT_ROW, forgetMemory, RING_VOTES_ROW, readVotes, type Votes } from '../rebalance/index.js';
import { parseSavedRing, type SavedRing } from '../ring/index.js';
import type { HybridClock } from '../versions/index.js';
import { SLEW_ROW } from './clock-slews.js';

const CLOCK_ROW = metaKey('clock');
const STORED_ROW = metaKey('abandoned clock');
const TREES_ROW = metaKey('trees');
/**
 * The row with the summary of which keys can be on disk. It starts with the checksums of the key counts and
 * Merkle trees that were saved with it, because older releases rewrite those two and leave this row stale.
 */
const KEYS_ROW = metaKey('keys');
/** The row with `SavedSummaries.newest`. It starts with the same checksums. */
const NEWEST_ROW = metaKey('newest');

const CLOCK_BYTES = 8;

/**
 * Reports that the saved reading of the hybrid clock was corrupt and has been deleted. The node must use a
 * new incarnation even after a clean shutdown. Otherwise a clock that was set back could produce the same
 * version id (dot) twice.
 */
export class LostClock extends DamagedRow {
  constructor() {
    super("the node's last clock reading");
  }
}

/** The state about itself that a node reads from disk at startup. */
export interface SavedFacts {
  readonly clock: number;
  /** `HybridClock.stored`, if it was ever above the clock at a clean stop. Otherwise 0. */
  readonly stored: number;
  readonly slew: Slew | undefined;
  /** When the node last swept an expired key, in Unix ms by its clock of that time. */
  readonly sweptAtMs: number;
  readonly unfinishedDrops: readonly Drop[];
  readonly marks: readonly number[] | undefined;
  /** The databases whose flushed records are not all deleted yet. */
  readonly flushing: readonly number[];
  readonly flushedSlots: readonly FlushedSlots[];
  readonly ring: SavedRing | undefined;
  /** The slot prefixes by which the rows are placed (`Rehash`). Older releases did not save them. */
  readonly placedBy?: readonly string[] | undefined;
  /** The node's votes on the next ring, or undefined if the disk has no record of votes. */
  readonly ringVotes: Votes | undefined;
  /**
   * The process starts of peers that this node has seen, by which it recognizes a peer with an outdated data
   * folder. It is undefined if the row is missing or damaged, and they are then learned again.
   */
  readonly starts: SavedStarts | undefined;
  /**
   * The numbers that show whether each member's data folder predates a purged tombstone (see
   * `FolderGenerations`). It is undefined if the row is missing or damaged, and peers then treat this folder
   * as outdated.
   */
  readonly folderGenerations: SavedGenerations | undefined;
  readonly registers: SavedRegisters;
  /**
   * The kinds of commands that clients have used with keys in different slots, which a sharded cluster would
   * refuse. The list is empty if the row is damaged, and the other members then report them again.
   */
  readonly crossSlot: readonly CrossSlotUse[];
  readonly users: SavedVoted;
  readonly searchIndexes: SavedVoted;
  /** True if the disk may have lost rows, so large values must be checked for missing pages. See `Scrub`. */
  readonly isScrubDue: boolean;
  /** The saved key counts and Merkle trees. Without them the records must be counted. */
  readonly summaries: SavedSummaries | undefined;
}

/**
 * Reads the node's saved state at startup. It deletes the key counts and Merkle trees of a clean shutdown,
 * which the next write outdates. It fails if a flush mark (the time of a database's last flush) has no
 * checksum and is above `latestMark`, a hybrid clock reading.
 */
export function readFacts(
  engine: StorageEngine,
  latestMark: number,
  done: (error: Error | null, facts: SavedFacts | undefined) => void,
): void {
  const rows = [
    GENERATIONS_ROW,
    ...[USERS, SEARCH_INDEXES].flatMap(({ row, caughtUpRow }) => [row, caughtUpRow]),
    SCRUB_ROW,
    NEWEST_ROW,
    DROPS_ROW,
    CLOCK_ROW,
    FLUSH_ROW,
    MEMBERS_ROW,
    RING_VOTES_ROW,
    STARTS_ROW,
    COUNTS_ROW,
    TREES_ROW,
    FLUSHING_ROW,
    STORED_ROW,
    KEYS_ROW,
    CROSS_SLOT_ROW,
    SLEW_ROW,
    SWEPT_ROW,
    FLUSHED_SLOTS_ROW,
    PREFIXES_ROW,
  ];
  engine.getMany(rows, (error, values) => {
    if (error) return done(error, undefined);
    const [generationsRow, users, usersCaughtUp, indexes, indexesCaughtUp, scrub, newest, drops, ...own] =
      values;
    const [clock, marks, members, votes, starts, counts, trees, flushing, stored, keys, uses, slew, swept] =
      own;
    const [flushedSlots, prefixes] = own.slice(-2);
    const folderGenerations =
      generationsRow && (parseJsonRow(generationsRow) as SavedGenerations | undefined);
    readRegisters(engine, (failed, registers) => {
      if (registers === undefined) return done(failed, undefined);
      if (counts === undefined || trees === undefined)
        readSummaryLog(engine, counts, (summaries) => finish(registers, summaries));
      else
        finish(registers, {
          counts,
          trees,
          keys: keys && savedWith({ counts, trees }, keys),
          newest: newest && savedWith({ counts, trees }, newest),
        });
    });
    const finish = (registers: SavedRegisters, summaries: SavedSummaries | undefined): void => {
      const batch = engine.batch();
      if (summaries?.summaryLog === undefined) batch.del(COUNTS_ROW);
      batch.del(TREES_ROW);
      batch.del(KEYS_ROW);
      batch.del(NEWEST_ROW);
      const reading = clock === undefined ? 0 : readClock(clock);
      if (reading === undefined) {
        batch.del(CLOCK_ROW);
        return batch.write(true, (failure) => done(failure ?? new LostClock(), undefined));
      }
      const isOld = FolderGenerations.voidsProposals(folderGenerations);
      if (isOld) dropProposals(registers, batch);
      let facts: SavedFacts;
      try {
        facts = {
          clock: reading,
          stored: (stored && (parseJsonRow(stored) as number | undefined)) ?? 0,
          slew: slew && (parseJsonRow(slew) as Slew | undefined),
          sweptAtMs: (swept && (parseJsonRow(swept) as number | undefined)) ?? 0,
          unfinishedDrops: parseDrops(drops),
          marks: marks && readMarks(marks, latestMark),
          flushing: (flushing && (parseJsonRow(flushing) as number[] | undefined)) ?? [],
          flushedSlots: (flushedSlots && (parseJsonRow(flushedSlots) as FlushedSlots[] | undefined)) ?? [],
          ring: members && readRing(members),
          placedBy: prefixes && readPrefixes(prefixes),
          ringVotes: readVotes(votes),
          starts: starts && (parseJsonRow(starts) as SavedStarts | undefined),
          folderGenerations,
          registers: isOld ? { ...registers, proposals: [] } : registers,
          users: readVoted(USERS, users, usersCaughtUp),
          searchIndexes: readVoted(SEARCH_INDEXES, indexes, indexesCaughtUp),
          crossSlot: (uses && (parseJsonRow(uses) as CrossSlotUse[] | undefined)) ?? [],
          isScrubDue: scrub !== undefined,
          summaries,
        };
      } catch (damage) {
        return done(damage as Error, undefined);
      }
      // Rewrite the flush marks with a checksum, since older releases stored them without one.
      if (facts.marks !== undefined) batch.put(FLUSH_ROW, jsonRow(facts.marks));
      batch.write(false, (failure) => done(failure, failure === null ? facts : undefined));
    };
  });
}

/**
 * Prepares for a restart after the disk has lost unknown data. It deletes the key counts and Merkle trees,
 * schedules a check of large values, and marks the Paxos votes as lost, with a synced write. The next start
 * must use a new incarnation, and recovers as it would from a restored backup.
 */
export function forgetFacts(engine: StorageEngine, done: Done): void {
  const batch = engine.batch();
  batch.del(COUNTS_ROW);
  batch.del(TREES_ROW);
  batch.put(SCRUB_ROW, Buffer.alloc(0));
  batch.write(false, (error) => (error === null ? forgetMemory(engine, done) : done(error)));
}

/**
 * Saves the hybrid clock, and the key counts and Merkle trees if given, before a clean shutdown. The write is
 * synced.
 */
export function writeFacts(
  engine: StorageEngine,
  { latest, stored }: Pick<HybridClock, 'latest' | 'stored'>,
  summaries: SavedSummaries | undefined,
  done: Done,
): void {
  const reading = Buffer.alloc(CLOCK_BYTES);
  reading.writeDoubleBE(latest);
  const batch = engine.batch();
  batch.put(CLOCK_ROW, checked(reading));
  if (stored > latest) batch.put(STORED_ROW, jsonRow(stored));
  if (summaries === undefined) batch.del(COUNTS_ROW);
  else {
    batch.put(COUNTS_ROW, summaries.counts);
    batch.put(TREES_ROW, summaries.trees);
    const sum = sumOf(summaries);
    if (summaries.keys !== undefined) batch.put(KEYS_ROW, checked(Buffer.concat([sum, summaries.keys])));
    if (summaries.newest !== undefined)
      batch.put(NEWEST_ROW, checked(Buffer.concat([sum, summaries.newest])));
  }
  batch.write(true, done);
}

/**
 * Returns the checksums of the key counts and the Merkle trees, which together identify the set of records.
 */
function sumOf({ counts, trees }: SavedSummaries): Buffer {
  return Buffer.concat([counts, trees].map((row) => checked(row).subarray(0, 4)));
}

/**
 * Extracts a further summary. Returns undefined if the row is damaged or belongs to other counts and
 * trees.
 */
function savedWith(summaries: SavedSummaries, row: Buffer): Buffer | undefined {
  const body = verifiedContent(row);
  const sum = sumOf(summaries);
  return body?.subarray(0, sum.length).equals(sum) === true ? body.subarray(sum.length) : undefined;
}

/**
 * Parses the saved clock reading. Returns undefined if the row is damaged. Rows from older releases have no
 * checksum.
 */
function readClock(row: Buffer): number | undefined {
  const reading = row.length === CLOCK_BYTES ? row : verifiedContent(row);
  return reading?.length === CLOCK_BYTES ? reading.readDoubleBE(0) : undefined;
}

/**
 * Parses the flush marks (the time of each database's last flush), and throws if they are damaged. The node
 * cannot start without them, because flushed keys would reappear until a peer sent the marks.
 */
function readMarks(row: Buffer, latest: number): readonly number[] {
  const marks = parseJsonRow(row);
  if (!Array.isArray(marks) || !marks.every((mark) => Number.isSafeInteger(mark) && mark >= 0))
    throw new DamagedRow('the times of the last FLUSHALL and FLUSHDB');
  if (verifiedContent(row) === undefined && Math.max(...marks) > latest)
    throw new Error(
      "the data folder records a FLUSHALL or FLUSHDB in the future: correct this machine's clock; if the clock is right, the folder is damaged: start with an empty data folder, or from a backup",
    );
  return marks;
}

function readRing(row: Buffer): SavedRing {
  const ring = parseSavedRing(parseJsonRow(row));
  if (ring === undefined) throw new DamagedRow('the ring and its members');
  return ring;
}
