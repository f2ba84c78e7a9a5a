import { countWork } from '../values/index.js';
import type { Done, Range, StorageEngine, WriteBatch } from './engine.js';
import { SHORT_LIVED } from './engine.js';
import type { LogClock } from './log-clock.js';
import type { LogFrame, LoggedRow } from './log-frame.js';
import { byName, type NamedRow, RowIndex } from './row-index.js';

/** Rows wait so long for others that go to the database with them. */
const GATHER_MS = 200;
/** Or until there are so many: to hand them over takes a millisecond or two. */
const GATHER_ROWS = 1000;
const GATHER_BYTES = 1 << 20;
/** A full group waits for so many frames behind its last short-lived row. A proposal is deleted by then. */
const SHORT_LIFE_FRAMES = 2;
/** A larger group gets an index: many walks begin before the database has it. It is full, so its rows stay the same. */
const INDEXED_ROWS = 8 * GATHER_ROWS;
/** A database that has refused rows is asked again so often. */
const AGAIN_MS = 500;
/** With more under way the database is behind, and writers wait. */
const BEHIND_BYTES = 32 << 20;

/** Behind all other rows. Its value: the number of the frame up to which the database has everything that was in the log, f64. */
export const LOGGED_ROW = Buffer.alloc(16, 0xff);
const logged = Buffer.alloc(8);

/** With this batch the database has everything up to this frame. */
export function putLogged(batch: WriteBatch, seq: number): void {
  logged.writeDoubleBE(seq);
  batch.put(LOGGED_ROW, logged);
}

interface Group {
  readonly rows: Map<string, LoggedRow>;
  readonly frames: LogFrame[];
  bytes: number;
  /** Of the last frame with rows in it. */
  seq: number;
  /** Once it is full, it is handed over when the log has this frame. */
  dueSeq: number;
  index?: RowIndex;
}

/** The rows that are in the log and on their way to the database, which gets them by the hundred, and of several changes of a key the last. */
export class Backlog {
  /** The last one gathers, the first one is being written. */
  private readonly groups: Group[] = [];
  private bytes = 0;
  private writing = false;
  private isOver = false;
  private timer: unknown = null;
  private whenWritten: (() => void)[] = [];
  /** Why the database has refused the rows it was given last. They are kept. */
  refusal: Error | null = null;

  /** `seq`: of the last frame that the database has. */
  constructor(
    private readonly database: StorageEngine,
    private readonly clock: LogClock,
    private seq: number,
    /** The database has taken some rows, or refused them. */
    private readonly handedOver: () => void = () => {},
  ) {}

  /** Rows come a little faster than they are taken. */
  get grows(): boolean {
    return this.bytes > BEHIND_BYTES / 4 && this.refusal === null;
  }

  /** It will be behind, unless fewer rows come. */
  get lags(): boolean {
    return this.bytes > BEHIND_BYTES / 2 && this.refusal === null;
  }

  get isBehind(): boolean {
    return this.bytes > BEHIND_BYTES && this.refusal === null;
  }

  add(frame: LogFrame, seq: number, isSynced = false): void {
    let group = this.groups.at(-1);
    if (group === undefined || isFull(group) || (this.writing && this.groups.length === 1)) {
      group = { rows: new Map(), frames: [], bytes: 0, seq, dueSeq: 0 };
      this.groups.push(group);
    }
    for (const row of frame.rows) {
      countWork();
      if (row.name.charCodeAt(0) === SHORT_LIVED) {
        if (!row.isDeleted) group.dueSeq = seq + SHORT_LIFE_FRAMES;
        else if (isSynced) this.cancel(row);
      }
      group.rows.set(row.name, row);
    }
    group.frames.push(frame);
    group.bytes += frame.length;
    this.bytes += frame.length;
    group.seq = seq;
    this.seq = seq;
    this.plan();
  }

  /** The deletion is synced, so every replay of the log has it. The database need never get the row. */
  private cancel(deletion: LoggedRow): void {
    for (const { rows } of this.groups) if (rows.has(deletion.name)) rows.set(deletion.name, deletion);
  }

  /** The newest row of this key, if there is one. */
  find(name: string): LoggedRow | undefined {
    for (let i = this.groups.length - 1; i >= 0; i--) {
      const row = this.groups[i].rows.get(name);
      if (row === undefined) continue;
      row.frame.lend();
      return row;
    }
    return undefined;
  }

  get isEmpty(): boolean {
    return this.groups.length === 0;
  }

  /** In the order of the walk. */
  rowsIn({ from, to, reverse = false }: Range): NamedRow[] {
    const [first, end] = [from.latin1Slice(), to.latin1Slice()];
    const found: NamedRow[] = [];
    for (const group of this.groups) {
      if (group.rows.size > INDEXED_ROWS) {
        group.index ??= new RowIndex(group.rows);
        group.index.collect(first, end, found);
      } else
        for (const row of group.rows.values())
          if (row.name >= first && row.name < end) found.push([row.name, row]);
    }
    // The sort is stable, so the last row of a name is the newest.
    const newest = found.sort(byName).filter((row, i) => found[i + 1]?.[0] !== row[0]);
    for (const row of newest) row[1].frame.lend();
    return reverse ? newest.reverse() : newest;
  }

  /** The database has everything that is here, and has synced it; or it refuses. */
  settle(done: Done, upTo = this.seq): void {
    if (this.writing) return void this.whenWritten.push(() => this.settle(done, upTo));
    const isLast = this.groups.length === 0 || this.groups[0].seq >= upTo;
    this.handOver(isLast, (error) => (error !== null || isLast ? done(error) : this.settle(done, upTo)));
  }

  /** Runs when the database has caught up, or refuses. */
  whenCaughtUp(run: () => void): void {
    if (this.isBehind) this.whenWritten.push(() => this.whenCaughtUp(run));
    else run();
  }

  /** The database is about to close. */
  stop(): void {
    this.isOver = true;
    if (this.timer !== null) this.clock.clearTimer(this.timer);
  }

  private plan(): void {
    if (this.isOver || this.writing || this.groups.length === 0) return;
    const isDue =
      isFull(this.groups[0]) && (this.seq >= this.groups[0].dueSeq || this.bytes > BEHIND_BYTES / 4);
    if (this.refusal === null && isDue) return this.handOver(false, () => {});
    const wait = this.refusal === null ? GATHER_MS : AGAIN_MS;
    this.timer ??= this.clock.setTimer(wait, () => this.handOver(false, () => {}));
  }

  private handOver(sync: boolean, done: Done): void {
    if (this.timer !== null) this.clock.clearTimer(this.timer);
    this.timer = null;
    this.writing = true;
    const batch = this.database.batch();
    const group = this.groups.at(0);
    for (const row of group?.rows.values() ?? []) {
      countWork();
      row.addTo(batch);
    }
    putLogged(batch, group?.seq ?? this.seq);
    batch.write(sync, (error) => {
      this.writing = false;
      this.refusal = error;
      if (error === null && group !== undefined) {
        this.groups.shift();
        this.bytes -= group.bytes;
        for (const frame of group.frames) frame.release();
      }
      const waiting = this.whenWritten;
      this.whenWritten = [];
      done(error);
      for (const run of waiting) run();
      this.handedOver();
      this.plan();
    });
  }
}

function isFull({ rows, bytes }: Group): boolean {
  return rows.size >= GATHER_ROWS || bytes >= GATHER_BYTES;
}
