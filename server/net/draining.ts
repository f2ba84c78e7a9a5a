import type { ClientState } from '../client/index.js';
import type { Connection, ConnectionWatcher } from './connection.js';
import { PausingHabit } from './pausing-habit.js';

/** A client that is silent for so long is idle, ms. Of the others it shows meanwhile how long they pause between two commands. */
const IDLE_MS = 250;
/** A client that has paused so often after a command, and never gone on at once, pauses after the next one too. */
const ENOUGH_PAUSES = 8;
/** After so many ms a silence is taken for a pause, though no command has foretold it. */
const GUESSING_MS = 600;
/** A shorter pause that a command foretells is used from its very beginning only: delays may be most of what was measured. */
const LONG_PAUSE_MS = 100;
/** Who has not paused for so many ms never does: the connection ends with a reply. */
const LAST_REPLY_MS = 1000;
/** After so many ms the same goes for a client whose pauses the node has missed. */
const LAST_PAUSE_MS = 1750;
/** After so many ms a connection takes no more commands, and ends when it has answered those it has. */
const LAST_COMMANDS_MS = 2000;
/** A client whose commands take long is watched beyond these times, until it has sent so many, for half of the node's patience at most. */
const ENOUGH_COMMANDS = 16;
/** So many ms clients may take to close their side. Many never do before they use the connection again. */
const LINGER_MS = 1000;
/** Between two looks. */
const LOOK_MS = 2;

/** A client's connection as draining sees it. */
export type DrainedConnection = Pick<
  Connection,
  'ended' | 'atRest' | 'unread' | 'watcher' | 'end' | 'finish' | 'destroy'
> & { readonly client: Pick<ClientState, 'lastCommand'> };

export interface DrainingHost {
  /** Those that are open now. */
  connections(): Iterable<DrainedConnection>;
  /** So many have yet to be let in. */
  arriving(): number;
  /** By a clock that cannot be set. */
  elapsedMs(): number;
  setTimer(ms: number, run: () => void): void;
  /** Runs it right after everything that has reached this machine has been read. */
  afterReading(run: () => void): void;
}

/**
 * Ends the connections of a node that stops. A command that crosses the end of its connection on the way stays without an answer. So each
 * connection ends as early as can be in a pause that its client makes between two commands, right after the node has read whatever had arrived.
 */
export class Draining {
  /** From then on only connections with slow commands take more, ms after the beginning. */
  readonly lastCommandsMs: number;
  private readonly beganAt: number;
  private readonly watches = new Map<DrainedConnection, Watch>();
  /** When there was a connection last that had not ended, or had replies to be read. */
  private lastOpenAt: number;

  /** `patienceMs`: whatever is left then is cut off. `isMoving`: its client was told to go, and goes by itself. */
  constructor(
    private readonly host: DrainingHost,
    private readonly patienceMs: number,
    private readonly isMoving: (connection: DrainedConnection) => boolean,
    private readonly done: () => void,
  ) {
    this.lastCommandsMs = Math.min(LAST_COMMANDS_MS, patienceMs / 2);
    this.beganAt = host.elapsedMs();
    this.lastOpenAt = this.beganAt;
  }

  look(): void {
    const { host } = this;
    const now = host.elapsedMs();
    const lasted = now - this.beganAt;
    const connections = [...host.connections()];
    const isAwaited = lasted < this.lastCommandsMs && host.arriving() > 0;
    if (isAwaited || connections.some(({ ended, unread }) => !ended || unread > 0)) this.lastOpenAt = now;
    const areGone = connections.length === 0 && !isAwaited;
    if (areGone || lasted >= this.patienceMs || now - this.lastOpenAt >= LINGER_MS) {
      for (const connection of connections) connection.destroy();
      return this.done();
    }
    const open = connections.filter(({ ended }) => !ended);
    const staying = open.filter((one) => !this.isMoving(one));
    const isGranted = (one: DrainedConnection): boolean =>
      lasted < this.patienceMs / 2 && this.watches.get(one)?.isLearning === true;
    if (lasted >= this.lastCommandsMs) for (const one of open) if (!isGranted(one)) one.finish();
    this.endNext(staying.map((one) => this.watchOf(one)).filter((watch) => watch.pauses()));
  }

  private watchOf(connection: DrainedConnection): Watch {
    const watch = this.watches.get(connection) ?? new Watch(connection, this.host, this.beganAt);
    this.watches.set(connection, watch);
    return watch;
  }

  private endNext(due: Watch[]): void {
    const { host } = this;
    const next = due.pop();
    if (next === undefined) return host.setTimer(LOOK_MS, () => this.look());
    host.afterReading(() => {
      if (next.pauses()) next.connection.end();
      this.endNext(due);
    });
  }
}

/** Learns when the client of one connection pauses. */
class Watch implements ConnectionWatcher {
  private readonly habit = new PausingHabit();
  /** Since then nothing has come or gone. */
  private silentSince: number;
  /** The silence has begun with the reply to this command; null: with anything else. */
  private after: string | null = null;

  constructor(
    readonly connection: DrainedConnection,
    private readonly host: DrainingHost,
    private readonly beganAt: number,
  ) {
    this.silentSince = host.elapsedMs();
    connection.watcher = this;
  }

  /** The client is at work, and has sent too little to tell when it pauses. */
  get isLearning(): boolean {
    return this.habit.count > 0 && this.habit.count < ENOUGH_COMMANDS;
  }

  heard(): void {
    const now = this.host.elapsedMs();
    if (this.after !== null) this.habit.note(this.after, now - this.silentSince);
    this.after = null;
    this.silentSince = now;
  }

  /** An end right behind the last reply of a round shares that reply's delays, and the client has its whole pause to see it. */
  answered(): void {
    const { connection, host } = this;
    const now = host.elapsedMs();
    this.silentSince = now;
    this.after = connection.atRest ? connection.client.lastCommand : null;
    if (this.after === null || now - this.beganAt < IDLE_MS) return;
    const { usualMs } = this.habit;
    const lastOfRounds = this.habit.lastOfRounds();
    const isLate = now - this.beganAt >= LAST_REPLY_MS;
    const isOver = usualMs === 0 ? isLate : now - this.beganAt >= LAST_PAUSE_MS;
    const isHopeless = isOver && this.habit.count >= ENOUGH_COMMANDS;
    // Its next command is as good as sent; but many libraries look whether a connection has ended before they use it again (redis-py, go-redis).
    if (isHopeless && lastOfRounds.size === 0) return connection.end();
    const pauses = lastOfRounds.get(this.after);
    if (pauses === undefined) return;
    if (!isLate && (pauses.count < ENOUGH_PAUSES || pauses.shortestMs < usualMs / 3)) return;
    host.afterReading(() => {
      const isEarly = host.elapsedMs() - now <= pauses.shortestMs / 4;
      if (isEarly && this.after !== null && connection.atRest) connection.end();
    });
  }

  /** Whether the client is idle, or by the length of its silence early in a pause. */
  pauses(): boolean {
    if (!this.connection.atRest) return false;
    const now = this.host.elapsedMs();
    const silentMs = now - this.silentSince;
    if (silentMs >= IDLE_MS) return true;
    if (this.after === null || now - this.beganAt < GUESSING_MS) return false;
    const { usualMs } = this.habit;
    if (silentMs <= usualMs / 4 || silentMs > usualMs / 2) return false;
    const lastOfRounds = this.habit.lastOfRounds();
    if (lastOfRounds.size === 0) return true;
    const shortestMs = lastOfRounds.get(this.after)?.shortestMs;
    if (shortestMs === undefined) return false;
    // One far below the usual pause is the way to the client and back.
    if (shortestMs < usualMs / 3) return true;
    return shortestMs >= LONG_PAUSE_MS && silentMs <= shortestMs / 2;
  }
}
