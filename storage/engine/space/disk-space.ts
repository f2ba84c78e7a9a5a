import { MIN_FREE_BYTES_TO_OPEN } from '../tables/disk-room.js';
import type { BallastFile } from './ballast.js';
import { ballastBytesFor, type DiskUse, diskReserveBytesFor } from './reserve.js';

/** With more free bytes than this, twice the largest reserve and ballast, a tick measures no more. */
const AMPLE_BYTES = 8 * 2 ** 30;
/**
 * The disk is measured again when the commit log has taken this share of the bytes above the reserve. A byte
 * is written about four times before it is in a table and covered by the reserve.
 */
const MEASURE_SHARE = 1 / 16;
const MEASURE_MIN_BYTES = 256 * 1024;
const MEASURE_MAX_BYTES = 32 << 20;
/** A full disk takes data again when this share of the reserve is free above it, so that it does not flap. */
const RELIEF_SHARE = 1 / 16;
/** The ballast grows when it lacks this share of its size. */
const BALLAST_STEP_SHARE = 1 / 8;

/** Writes that still pass may take so many memtables from the reserve before they wait. */
const LOAN_MEMTABLES = 3;
/** Beyond that loan, the live data may grow by this share of a memtable: the locks and notes of workers. */
const GROWTH_MAX_MEMTABLES = 1 / 4;
/** Writes wait at most so many ticks at a time: the grace period of freed pages, and a compaction. */
const HOLD_MAX_TICKS = 20;
/** At the reserve, writes wait for a compaction if at least this share of the tables is dead rows. */
const DEAD_MIN_SHARE = 1 / 3;

/**
 * - `near`: less than twice the reserve is free.
 * - `full`: the reserve is reached.
 * - `behind`: writes must wait until space is freed. Either those that still pass are using up the reserve,
 *   or it was reached only because deleted data is not compacted yet.
 * - `spent`: the rest of the reserve is for deletes, because the data still grows or the ballast is gone.
 */
export type DiskPressure = 'none' | 'near' | 'full' | 'behind' | 'spent';

export interface DiskSpaceMonitorDependencies {
  readonly freeBytes: () => number;
  readonly use: () => DiskUse;
  /** The size of the live keys, or undefined until they have been measured. */
  readonly liveBytes: () => number | undefined;
  readonly memtableBytes: number;
  readonly ballast: Pick<BallastFile, 'bytes' | 'growTo' | 'giveUp'>;
  /** The setting `disk-reserve`. */
  readonly reserve: () => number | 'auto';
  /** Whether the records of a flush wait for their deletion. */
  readonly isFlushed: () => boolean;
  /** Whether the cluster refuses new data for this node's sake. Otherwise the node goes on storing it. */
  readonly isNeeded: () => boolean;
  readonly measured: (freeBytes: number) => void;
  readonly changed: (pressure: DiskPressure, wasFull: boolean) => void;
  readonly gaveUpBallast: (bytes: number) => void;
}

/**
 * Watches the free space of the node's disk, says when the reserve is reached, and keeps the ballast.
 *
 * Promise: the ballast is given up only for deletes and compactions, never for new data.
 */
export class DiskSpaceMonitor {
  pressure: DiskPressure = 'none';
  /** The free bytes below which the disk counts as full, as of the last measurement. */
  reserveBytes = 0;
  /** The bytes that may be logged before the next measurement. */
  private unmeasuredBytes = 0;
  private isMeasured = false;
  /** The free and the own bytes together: at the last measurement, and as of the last tick. */
  private capacityBytes = 0;
  private tickedCapacityBytes = 0;
  private holdTicksLeft = 0;
  /** Whether the present hold began at the reserve, to spare new data a refusal. */
  private awaitsCompaction = false;
  /** Between two holds a memtable of writes may pass, because only deletes can end the shortage. */
  private bytesSinceHold = 0;
  /** The least live bytes since the loan from the reserve was exceeded. */
  private leastLiveBytes = Number.POSITIVE_INFINITY;
  /** Whether a flush came since the disk is full. Its rows take space until a compaction drops them. */
  private wasFlushed = false;

  constructor(private readonly world: DiskSpaceMonitorDependencies) {}

  get isFull(): boolean {
    return this.pressure !== 'none' && this.pressure !== 'near';
  }

  flushed(): void {
    this.wasFlushed = this.isFull;
  }

  /** Counts bytes that were logged. Returns true if `measure` is due, and then false until it has run. */
  logged(bytes: number): boolean {
    this.bytesSinceHold += bytes;
    this.unmeasuredBytes -= bytes;
    if (this.unmeasuredBytes > 0) return false;
    this.unmeasuredBytes = Number.POSITIVE_INFINITY;
    return true;
  }

  /**
   * Notices what other programs do to the disk. Must be called about once a second. `isFreeing` says whether
   * a compaction runs, or freed pages wait for their deletion.
   */
  tick(isFreeing: boolean): void {
    this.holdTicksLeft = isFreeing ? Math.max(0, this.holdTicksLeft - 1) : 0;
    const isAmple = this.isMeasured && this.pressure === 'none' && this.world.reserve() === 'auto';
    if (!isAmple || this.world.freeBytes() < AMPLE_BYTES) this.measure();
    this.tickedCapacityBytes = this.capacityBytes;
  }

  measure(): void {
    const { ballast, memtableBytes, reserve, changed } = this.world;
    const use = this.world.use();
    const [setting, held] = [reserve(), ballast.bytes];
    const wanted = setting === 0 ? 0 : ballastBytesFor(use, memtableBytes);
    const lacking = Math.max(0, wanted - held);
    // A lacking ballast counts, so that giving it up does not let new data in.
    const neededBytes = diskReserveBytesFor(use, memtableBytes) + lacking;
    this.reserveBytes = setting === 'auto' ? neededBytes : setting;
    const spare = use.freeBytes - this.reserveBytes;
    const [before, wasFull] = [this.pressure, this.isFull];
    this.capacityBytes = use.freeBytes + use.tableBytes + use.draftBytes + use.logBytes + held;
    // A table that is being deleted is neither listed nor free. So a loss of that size counts a tick later.
    const lostBytes = Math.min(use.tableBytes, Math.max(0, this.tickedCapacityBytes - this.capacityBytes));
    const isFull = spare < (wasFull ? RELIEF_SHARE * this.reserveBytes : -lostBytes);
    const isOverdrawn = neededBytes - use.freeBytes > LOAN_MEMTABLES * memtableBytes;
    if (!wasFull || before === 'behind') this.bytesSinceHold = 0;
    const hasGrown = this.hasGrown(isOverdrawn);
    if (isFull && !wasFull && this.isFilledByDeadRows(use, spare)) {
      this.awaitsCompaction = true;
      this.holdTicksLeft = HOLD_MAX_TICKS;
    } else if (!isFull || this.holdTicksLeft === 0) this.awaitsCompaction = false;
    if (!isFull) this.pressure = spare < this.reserveBytes ? 'near' : 'none';
    else if (this.awaitsCompaction) this.pressure = 'behind';
    else if (!isOverdrawn) this.pressure = 'full';
    else if (held === 0) this.pressure = 'spent';
    else if (this.holdsWrites()) this.pressure = 'behind';
    else this.pressure = hasGrown ? 'spent' : 'full';
    if (this.pressure !== 'behind') this.holdTicksLeft = 0;
    this.wasFlushed &&= isFull;
    this.isMeasured = true;
    const step = MEASURE_SHARE * (isFull ? use.freeBytes : spare);
    this.unmeasuredBytes = Math.min(MEASURE_MAX_BYTES, Math.max(MEASURE_MIN_BYTES, step));
    // A compaction gives back the space of its unfinished tables.
    this.world.measured(use.freeBytes + use.draftBytes);
    if (this.pressure !== before) changed(this.pressure, wasFull);
    if (isOverdrawn)
      this.makeRoomFor(
        MIN_FREE_BYTES_TO_OPEN + Math.min(use.logBytes, memtableBytes),
        use.freeBytes + use.draftBytes,
      );
    else if (lacking > BALLAST_STEP_SHARE * wanted) ballast.growTo(wanted);
  }

  /** Whether a compaction that writes so many bytes fits. With `mayTakeBallast`, the ballast counts too. */
  fitsCompaction(bytes: number, mayTakeBallast: boolean): boolean {
    const { freeBytes, ballast } = this.world;
    if (mayTakeBallast && freeBytes() <= bytes) {
      const use = this.world.use();
      const room = use.freeBytes + use.draftBytes;
      if (room + ballast.bytes > bytes) this.makeRoomFor(bytes, room, this.wasFlushed);
    }
    return freeBytes() > bytes;
  }

  /** Whether much of the tables is dead, and enough of it that a compaction would end the shortage. */
  private isFilledByDeadRows({ tableBytes, draftBytes }: DiskUse, spareBytes: number): boolean {
    const deadBytes = tableBytes - (this.world.liveBytes() ?? tableBytes);
    const lackingBytes = RELIEF_SHARE * this.reserveBytes - spareBytes;
    return deadBytes >= DEAD_MIN_SHARE * tableBytes && deadBytes + draftBytes > lackingBytes;
  }

  /** No compaction frees what scripts have added. A queue that is being drained only leaves dead rows. */
  private hasGrown(isOverdrawn: boolean): boolean {
    const bytes = isOverdrawn ? this.world.liveBytes() : undefined;
    this.leastLiveBytes =
      bytes === undefined ? Number.POSITIVE_INFINITY : Math.min(this.leastLiveBytes, bytes);
    return (bytes ?? 0) - this.leastLiveBytes > GROWTH_MAX_MEMTABLES * this.world.memtableBytes;
  }

  private holdsWrites(): boolean {
    const { isNeeded, memtableBytes } = this.world;
    if (isNeeded() && this.bytesSinceHold >= memtableBytes) this.holdTicksLeft = HOLD_MAX_TICKS;
    return this.holdTicksLeft > 0;
  }

  private makeRoomFor(bytes: number, freeBytes: number, dropsFlushedRows = false): void {
    const { ballast, isNeeded, isFlushed, gaveUpBallast } = this.world;
    const held = ballast.bytes;
    if (!this.isFull || freeBytes > bytes || held === 0) return;
    if (!isNeeded() && !isFlushed() && !dropsFlushedRows) return;
    ballast.giveUp();
    gaveUpBallast(held);
  }
}
