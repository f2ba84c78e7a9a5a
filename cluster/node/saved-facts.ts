import type { Done, StorageEngine } from '../../storage/engine/index.js';
import { type SavedSummaries, SCRUB_ROW } from '../../storage/indexes/index.js';
import {
  checked,
  DamagedRow,
  jsonRow,
  metaKey,
  parseJsonRow,
  uncheckedBody,
} from '../../storage/records/index.js';
import { proposalRow, readRegisters, type SavedRegisters } from '../consensus/index.js';
import { CAUGHT_UP_ROW, readVoted, type SavedVoted, USERS_ROW } from '../facts/index.js';
import { FLUSHING_ROW } from '../healing/index.js';
import { FLUSH_ROW } from '../keyspace/index.js';
import {
  type CrossSlotUse,
  FolderMarks,
  MARKS_ROW,
  MEMBERS_ROW,
  type SavedMarks,
  type SavedStarts,
  STARTS_ROW,
} from '../membership/index.js';
import { CROSS_SLOT_ROW, forgetMemory, RING_VOTES_ROW, readVotes, type Votes } from '../rebalance/index.js';
import { parseSavedRing, type SavedRing } from '../ring/index.js';
import type { HybridClock } from '../versions/index.js';

const CLOCK_ROW = metaKey('clock');
const ABANDONED_ROW = metaKey('abandoned clock');
const COUNTS_ROW = metaKey('counts');
const TREES_ROW = metaKey('trees');
/** Of the keys there can be on the disk, behind the checksums of the summaries it belongs to: versions of before leave it as it is. */
const KEYS_ROW = metaKey('keys');

const CLOCK_BYTES = 8;

/**
 * The last reading of the hybrid clock is lost, which is known to the disk now: after a clean stop too the node must go on under a new
 * incarnation, or with a clock set back it could make the same dot twice.
 */
export class LostClock extends DamagedRow {
  constructor() {
    super('the clock');
  }
}

/** What a node kept about itself over its last stop. */
export interface SavedFacts {
  readonly clock: number;
  /** See `HybridClock.abandoned`. */
  readonly abandoned: number;
  readonly marks: readonly number[] | undefined;
  /** Databases whose flushed records were not all deleted yet. */
  readonly flushing: readonly number[];
  readonly ring: SavedRing | undefined;
  /** undefined: this disk has never been voted with. */
  readonly ringVotes: Votes | undefined;
  /** undefined: none were met, or the row is damaged: they are learned anew. */
  readonly starts: SavedStarts | undefined;
  /** undefined: there are none, or the row is damaged: then peers take the folder for an old one. */
  readonly folderMarks: SavedMarks | undefined;
  readonly registers: SavedRegisters;
  /** None if the row is damaged: the other members tell them again. */
  readonly crossSlot: readonly CrossSlotUse[];
  readonly users: SavedVoted;
  /** See `Scrub`. */
  readonly isScrubDue: boolean;
  /** Only after a clean stop. */
  readonly summaries: SavedSummaries | undefined;
}

/**
 * Reads them at the start. The summaries are taken out: they are true only after a clean stop. A flush mark without a checksum that is above
 * `latestMark`, a reading of the hybrid clock, is not believed.
 */
export function readFacts(
  engine: StorageEngine,
  latestMark: number,
  done: (error: Error | null, facts: SavedFacts | undefined) => void,
): void {
  const rows = [
    MARKS_ROW,
    USERS_ROW,
    CAUGHT_UP_ROW,
    SCRUB_ROW,
    CLOCK_ROW,
    FLUSH_ROW,
    MEMBERS_ROW,
    RING_VOTES_ROW,
    STARTS_ROW,
    COUNTS_ROW,
    TREES_ROW,
    FLUSHING_ROW,
    ABANDONED_ROW,
    KEYS_ROW,
    CROSS_SLOT_ROW,
  ];
  engine.getMany(rows, (error, values) => {
    if (error) return done(error, undefined);
    const [marksRow, users, caughtUp, scrub, ...own] = values;
    const [clock, marks, members, votes, starts, counts, trees, flushing, abandoned, keys, uses] = own;
    const folderMarks = marksRow && (parseJsonRow(marksRow) as SavedMarks | undefined);
    readRegisters(engine, (failed, registers) => {
      if (registers === undefined) return done(failed, undefined);
      finish(registers);
    });
    const finish = (registers: SavedRegisters): void => {
      const batch = engine.batch();
      batch.del(COUNTS_ROW);
      batch.del(TREES_ROW);
      batch.del(KEYS_ROW);
      const reading = clock === undefined ? 0 : readClock(clock);
      if (reading === undefined) {
        batch.del(CLOCK_ROW);
        return batch.write(true, (failure) => done(failure ?? new LostClock(), undefined));
      }
      const isOld = FolderMarks.voidsProposals(folderMarks);
      if (isOld) for (const proposal of registers.proposals) batch.del(proposalRow(proposal));
      let facts: SavedFacts;
      try {
        facts = {
          clock: reading,
          abandoned: (abandoned && (parseJsonRow(abandoned) as number | undefined)) ?? 0,
          marks: marks && readMarks(marks, latestMark),
          flushing: (flushing && (parseJsonRow(flushing) as number[] | undefined)) ?? [],
          ring: members && readRing(members),
          ringVotes: readVotes(votes),
          starts: starts && (parseJsonRow(starts) as SavedStarts | undefined),
          folderMarks,
          registers: isOld ? { ...registers, proposals: [] } : registers,
          users: readVoted(users, caughtUp),
          crossSlot: (uses && (parseJsonRow(uses) as CrossSlotUse[] | undefined)) ?? [],
          isScrubDue: scrub !== undefined,
          summaries:
            counts === undefined || trees === undefined
              ? undefined
              : { counts, trees, keys: keys && keysOf({ counts, trees }, keys) },
        };
      } catch (damage) {
        return done(damage as Error, undefined);
      }
      // On a disk from before they were checked they are not.
      if (facts.marks !== undefined) batch.put(FLUSH_ROW, jsonRow(facts.marks));
      batch.write(false, (failure) => done(failure, failure === null ? facts : undefined));
    };
  });
}

/**
 * The disk has lost nobody knows what: the summaries vouch for rows that are gone, and votes may be. The next start, which has to be under a new
 * incarnation, finds a disk like one that was set back to a backup, and makes up for it. Synced.
 */
export function forgetFacts(engine: StorageEngine, done: Done): void {
  const batch = engine.batch();
  batch.del(COUNTS_ROW);
  batch.del(TREES_ROW);
  batch.put(SCRUB_ROW, Buffer.alloc(0));
  batch.write(false, (error) => (error === null ? forgetMemory(engine, done) : done(error)));
}

/** Before a clean stop: the clock, and the summaries when they are true. Synced. */
export function writeFacts(
  engine: StorageEngine,
  { latest, abandoned }: Pick<HybridClock, 'latest' | 'abandoned'>,
  summaries: SavedSummaries | undefined,
  done: Done,
): void {
  const reading = Buffer.alloc(CLOCK_BYTES);
  reading.writeDoubleBE(latest);
  const batch = engine.batch();
  batch.put(CLOCK_ROW, checked(reading));
  if (abandoned > 0) batch.put(ABANDONED_ROW, jsonRow(abandoned));
  if (summaries !== undefined) {
    batch.put(COUNTS_ROW, summaries.counts);
    batch.put(TREES_ROW, summaries.trees);
    if (summaries.keys !== undefined)
      batch.put(KEYS_ROW, checked(Buffer.concat([sumOf(summaries), summaries.keys])));
  }
  batch.write(true, done);
}

/** The checksums of both: the same trees are those of the same records. */
function sumOf({ counts, trees }: SavedSummaries): Buffer {
  return Buffer.concat([counts, trees].map((row) => checked(row).subarray(0, 4)));
}

/** undefined: it is damaged, or from before other records were written. */
function keysOf(summaries: SavedSummaries, row: Buffer): Buffer | undefined {
  const body = uncheckedBody(row);
  const sum = sumOf(summaries);
  return body?.subarray(0, sum.length).equals(sum) === true ? body.subarray(sum.length) : undefined;
}

/** undefined: it is damaged. From before it was checked it has only the reading. */
function readClock(row: Buffer): number | undefined {
  const reading = row.length === CLOCK_BYTES ? row : uncheckedBody(row);
  return reading?.length === CLOCK_BYTES ? reading.readDoubleBE(0) : undefined;
}

/** Peers know the marks too, but not before they are met, and until then what was flushed would be seen again. */
function readMarks(row: Buffer, latest: number): readonly number[] {
  const marks = parseJsonRow(row);
  if (!Array.isArray(marks) || !marks.every((mark) => Number.isSafeInteger(mark) && mark >= 0))
    throw new DamagedRow('the flush marks');
  if (uncheckedBody(row) === undefined && Math.max(...marks) > latest)
    throw new Error(
      'a database was flushed in the future, by what the disk says: set the clock of this machine right; if it is, the row of the flush marks is damaged: start with an empty data folder, or from a backup',
    );
  return marks;
}

function readRing(row: Buffer): SavedRing {
  const ring = parseSavedRing(parseJsonRow(row));
  if (ring === undefined) throw new DamagedRow('the ring and its members');
  return ring;
}
