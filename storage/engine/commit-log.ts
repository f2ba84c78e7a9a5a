import { AppendStalls } from './append-stalls.js';
import type { DroppedLog } from './dropped-log.js';
import type { Done } from './engine.js';
import { SYSTEM_CLOCK } from './log-clock.js';
import type { LogFile } from './log-file.js';
import { LogFrame, type ReadFrame, Slabs, seqBefore } from './log-frame.js';
import { LogReader } from './log-reader.js';

export interface CommitLogOptions {
  /** With so much in a file the other one takes its turn. What is in both is read again after a crash. */
  readonly longBytes: number;
  /** Not more often: the database is synced each time. */
  readonly turnEveryMs: number;
}

const DEFAULTS: CommitLogOptions = { longBytes: 8 << 20, turnEveryMs: 1000 };
/** What is longer is not written while the event loop waits. */
const AT_ONCE_BYTES = 256 * 1024;
/** Longer frames gain less by zeros ahead of them than the zeros cost. */
const RESERVED_FRAME_BYTES = 32 * 1024;
const NOT_SYNCED = 'IO error: While syncing the commit log: it has failed before';

/** In RocksDB's words, which those above know. */
function refusalOf(error: NodeJS.ErrnoException): Error {
  const reason = error.code === 'ENOSPC' ? 'No space left on device' : error.message;
  return new Error(`IO error: While appending to the commit log: ${reason}`);
}

/**
 * The log in front of the database: two files that take turns. One grows; the other has what the database may not have synced yet, and is
 * emptied when it has. A file begins with the frame that follows the last one of the other.
 */
export class CommitLog {
  /** The one that grows. */
  private file: LogFile;
  private other: LogFile;
  private turnedAt = Number.NEGATIVE_INFINITY;
  private readonly stalls = new AppendStalls();
  /** Bytes may be left of a frame that was refused, or the disk has failed to sync: nothing may follow before `clear`. */
  isBroken = false;
  /** Some of the other file may not be synced. */
  private otherUnsynced = false;
  private syncing = false;
  /** They share the next sync. */
  private readonly waitingForSync: Done[] = [];

  constructor(
    files: readonly [LogFile, LogFile],
    private readonly options = DEFAULTS,
    private readonly clock = SYSTEM_CLOCK,
  ) {
    [this.file, this.other] = files;
  }

  get bytes(): number {
    return this.file.size + this.other.size;
  }

  /** All or nothing: what could not be written whole is cut off again. `done` may run at once. */
  append(bytes: Buffer, done: Done, willSync = false): void {
    const { file } = this;
    const from = file.size;
    const end = (error: Error | null): void => {
      if (error !== null) this.cut(from);
      done(error && refusalOf(error));
    };
    const began = this.clock.elapsed();
    if (bytes.length > AT_ONCE_BYTES || this.stalls.isBusy(began)) return file.appendLater(bytes, end);
    if (willSync && bytes.length <= RESERVED_FRAME_BYTES) file.reserve(bytes.length);
    try {
      file.append(bytes);
    } catch (error) {
      return end(error as Error);
    }
    this.stalls.appended(began, this.clock.elapsed());
    end(null);
  }

  /** The last frame was refused. */
  cut(size: number): void {
    try {
      this.file.cut(size);
    } catch {
      this.isBroken = true;
    }
  }

  /** Where the next frame will begin. */
  get end(): number {
    return this.file.size;
  }

  /**
   * What was appended before survives a loss of power. One sync runs at a time: the system tells only one caller of what it could not write, and
   * then takes it for written. So a sync beside one that fails, or after it, proves nothing.
   */
  sync(done: Done): void {
    this.waitingForSync.push(done);
    if (!this.syncing) this.syncNext();
  }

  private syncNext(): void {
    const waiting = this.waitingForSync.splice(0);
    this.syncing = waiting.length > 0;
    if (!this.syncing) return;
    const end = (error: Error | null): void => {
      this.syncNext();
      for (const done of waiting) done(error);
    };
    if (this.isBroken) return this.clock.defer(() => end(new Error(NOT_SYNCED)));
    this.syncFiles((error) => {
      if (error !== null) this.isBroken = true;
      end(error);
    });
  }

  private syncFiles(end: Done): void {
    if (!this.otherUnsynced) return this.file.sync(end);
    const { file, other, turnedAt } = this;
    other.sync((error) => {
      if (error !== null) return end(error);
      if (this.turnedAt === turnedAt) this.otherUnsynced = false;
      file.sync(end);
    });
  }

  /** Whether the files have changed places, and the one before can be released once the database has synced what is in it. */
  turn(): boolean {
    const now = this.clock.elapsed();
    const { longBytes, turnEveryMs } = this.options;
    if (this.file.size < longBytes || this.other.size > 0 || now - this.turnedAt < turnEveryMs) return false;
    [this.file, this.other] = [this.other, this.file];
    this.turnedAt = now;
    this.otherUnsynced = true;
    return true;
  }

  /** The database has synced all that the other file has. */
  release(): void {
    this.otherUnsynced = false;
    try {
      this.other.cut(0);
    } catch {
      this.isBroken = true;
    }
  }

  /**
   * The database has synced everything up to `seq`. Throws when the disk does not let the log begin anew. Its first frame tells where it
   * begins: a database that knows less has lost something.
   */
  clear(seq: number): void {
    this.file.cut(0);
    this.other.cut(0);
    this.otherUnsynced = false;
    this.file.append(new LogFrame(new Slabs()).seal(seq));
    this.isBroken = false;
  }

  /** Makes `clear` durable. Otherwise a power loss could bring back dropped frames, whose numbers new frames reuse. */
  syncCleared(done: Done): void {
    this.otherUnsynced = true;
    this.sync(done);
  }

  close(): void {
    this.file.close();
    this.other.close();
  }

  /** The database has everything. */
  remove(): void {
    this.file.remove();
    this.other.remove();
  }

  /**
   * After which frame the database may lack something that is here, if it says that it has everything up to `seq`. After a loss of power RocksDB's
   * log may lack a part and have what follows. So all is read that it had not synced, unless this log has lost more than the database.
   */
  from(seq: number): number {
    let after = -1;
    let last = -1;
    for (const reader of this.readers()) {
      if (reader.isEmpty) continue;
      // A loss of power may have brought back what the file had before it was emptied.
      if (reader.after !== last) after = reader.after;
      while (reader.next() !== undefined) last = reader.last;
    }
    return last < seq ? seq : Math.min(seq, after);
  }

  /** The frames behind `seq`, in order, up to the first that is missing or damaged; returns what is lost by that. */
  *framesAfter(seq: number): Generator<ReadFrame, DroppedLog | null> {
    let next = seq + 1;
    let rest: DroppedLog | null = null;
    for (const reader of this.readers()) {
      let isAny = false;
      for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
        isAny = true;
        if (seqBefore(frame) >= next) return reader.lost('a gap before it', frame.length);
        if (frame.seq < next) continue;
        yield frame;
        next++;
      }
      // A torn end of one file does not matter where the other goes on. Damage does: the database may lack a part of what it has not synced.
      if (rest === null || (isAny && rest.isTornTail)) rest = reader.rest();
    }
    return rest;
  }

  /** Of both files, in the order in which they were written. */
  private readers(): LogReader[] {
    const files = [this.file, this.other].filter((file) => file.size > 0);
    return files.map((file) => new LogReader(file)).sort((a, b) => a.after - b.after);
  }
}
