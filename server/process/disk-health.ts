import type { DroppedLog } from '../../storage/engine/dropped-log.js';
import { isCorruption } from '../../storage/engine/engine.js';
import type { EngineHealth, EngineWatch } from '../../storage/engine/engine-rocksdb.js';

export interface DiskHealthEffects {
  readonly log: { error(text: string): void; fatal(text: string): void };
  /** ms, going on evenly. */
  elapsed(): number;
  /** Remembers it for the next start. */
  damaged(what: string): void;
  /** The node cannot go on: the process ends, whatever its threads wait for. */
  end(): void;
}

/** How often the same thing is said. */
const SAY_EVERY_MS = 60_000;
/** Writes that are stopped while for so long one merge after the other fails will not go on. */
const STOPPED_FOR_MS = 10_000;

/** With so much room, and for so long, it is not for the lack of it that tables cannot be merged. */
const ROOM_TO_MERGE_BYTES = 512 << 20;
const ROOM_FOR_MS = 10_000;
/** RocksDB that has not closed by then never will: see `RocksEngine`. */
const CLOSES_WITHIN_MS = 10_000;

/** What an operator can do about a database that is damaged. */
export function wayOut(alone: boolean): string {
  return alone
    ? 'stop the node if it is running, and restore the data folder from a backup'
    : 'restart this node with --rebuild yes, which moves the database aside and copies the data from the other nodes';
}

/** Of a log that was damaged. */
export function lossIn(folder: string, { bytes, reason }: DroppedLog): string {
  return `the log of the database in ${folder} was damaged (${reason}): ${bytes} bytes of it are lost, which may have held acknowledged writes`;
}

/** What becomes of these writes. */
export function wayBack(alone: boolean): string {
  return alone
    ? 'the database is opened without them; if those writes matter, restore the data folder from a backup'
    : 'the node starts anyway, and automatically gets back those writes that other nodes hold';
}

/**
 * Tells damage from a disk that is full, or was a moment ago: tables cannot be merged, and there has been
 * room for it.
 */
export class Merges {
  private known = 0;
  private roomSince: number | undefined;

  /** Whether one has failed since the last look that should not have. */
  fail({ backgroundErrors, roomBytes }: EngineHealth, now: number): boolean {
    const isNew = backgroundErrors > this.known;
    this.known = backgroundErrors;
    if (roomBytes <= ROOM_TO_MERGE_BYTES) this.roomSince = undefined;
    else this.roomSince ??= now;
    return isNew && this.roomSince !== undefined && now - this.roomSince >= ROOM_FOR_MS;
  }
}

/**
 * Says so when the database itself is damaged, and ends the node when it can no longer write for that:
 * RocksDB holds writes back for ever once damaged tables keep it from merging the others, and tells nobody.
 * It ends the node too when the database does not close.
 */
export class DiskHealth implements EngineWatch {
  private saidAt = Number.NEGATIVE_INFINITY;
  private readonly merges = new Merges();
  private stoppedSince: number | undefined;

  constructor(
    private readonly folder: string,
    private readonly alone: boolean,
    private readonly effects: DiskHealthEffects,
  ) {}

  /** The engine could not read something. */
  failed(error: Error): void {
    if (isCorruption(error)) this.say(error.message);
  }

  /** Nobody above would know: the next start makes up for it. */
  lostSome(dropped: DroppedLog): void {
    this.effects.log.fatal(`${lossIn(this.folder, dropped)}; the node exits: start it again`);
    this.effects.end();
  }

  /** The engine begins to close, perhaps to be opened anew; returns what is to be run when it has. */
  closing(): () => void {
    const timer = setTimeout(() => {
      this.effects.log.fatal(
        `the database in ${this.folder} does not close, so the process exits without closing it; all acknowledged writes are in its write-ahead log, which the next start replays`,
      );
      this.effects.end();
    }, CLOSES_WITHIN_MS);
    return () => clearTimeout(timer);
  }

  /** To be called about once a second. */
  check(health: EngineHealth): void {
    const now = this.effects.elapsed();
    if (!health.writesStopped) this.stoppedSince = undefined;
    if (!this.merges.fail(health, now)) return;
    this.say(
      'this is not certain, but inferred from RocksDB compactions that fail although the disk has free space',
    );
    if (health.writesStopped) this.stoppedSince ??= now;
    if (this.stoppedSince === undefined || now - this.stoppedSince < STOPPED_FOR_MS) return;
    this.effects.log.fatal(
      `the database in ${this.folder} is probably damaged and takes no more writes, so the node exits: ${wayOut(this.alone)}`,
    );
    this.effects.end();
  }

  private say(what: string): void {
    const now = this.effects.elapsed();
    if (now - this.saidAt < SAY_EVERY_MS) return;
    this.saidAt = now;
    this.effects.damaged(what);
    this.effects.log.error(`the database in ${this.folder} is damaged: ${what}; ${wayOut(this.alone)}`);
  }
}
