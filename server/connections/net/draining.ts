import type { ClientState } from '../client/index.js';
import type { Connection, ConnectionWatcher } from './connection.js';
import { PausingHabit } from './pausing-habit.js';

// The longer a stop lasts, the less evidence of a pause the node asks for. The stages, in ms since the stop began:

/** The node only watches until then. It is also the silence after which a client counts as idle. */
const IDLE_MS = 250;
/** From then on a silence of the right length counts as a pause, even if no command predicts one. */
const GUESSING_MS = 600;
/** From then on a client that has never paused is disconnected together with a reply. */
const LAST_REPLY_MS = 1000;
/** From then on so is a client that pauses, but after no particular command. */
const LAST_PAUSE_MS = 1750;
/** From then on a connection takes no more commands, and ends once it has answered those that it has. */
const LAST_COMMANDS_MS = 2000;

/** A command predicts a pause once the client has paused after it this often, and has never gone on at once. */
const ENOUGH_PAUSES = 8;
/** A predicted pause shorter than this is used only at its start, because on a busy machine most of it is delay, ms. */
const LONG_PAUSE_MS = 100;
/** A client with slow commands is watched beyond the stages until it has sent this many, for half of `patienceMs` at most. */
const ENOUGH_COMMANDS = 16;

/** How long clients may take to close their side, ms. Many do not close it before they use the connection again. */
const LINGER_MS = 1000;
/** The time between two looks at all connections, ms. */
const LOOK_MS = 2;

/** A client's connection as draining sees it. */
export type DrainedConnection = Pick<
  Connection,
  'ended' | 'atRest' | 'unread' | 'watcher' | 'end' | 'finish' | 'destroy'
> & { readonly client: Pick<ClientState, 'lastCommand'> };

export interface DrainingHost {
  /** The open connections. */
  connections(): Iterable<DrainedConnection>;
  /** The number of connections that are still being accepted. */
  arriving(): number;
  /** From a monotonic clock. */
  elapsedMs(): number;
  setTimer(ms: number, run: () => void): void;
  /** Calls `run` right after all data that has reached this machine has been read. */
  afterReading(run: () => void): void;
}

/**
 * Ends the connections of a stopping node. A command that crosses the end of its connection on the wire gets no
 * reply. So each connection ends early in a pause between two of its client's commands, right after the node has read
 * all input, or behind a reply if the client never pauses. That matters to node-redis and GLIDE, which fail such a command.
 * Clients that sent `CLIENT MAINT_NOTIFICATIONS` are told to leave first.
 */
export class Draining {
  /** After this many ms only connections with slow commands take more commands. */
  readonly lastCommandsMs: number;
  private readonly beganAt: number;
  private readonly watches = new Map<DrainedConnection, Watch>();
  /** The last time at which a connection was open or had unread replies. */
  private lastOpenAt: number;

  /** Connections left after `patienceMs` are cut. `isMoving`: the client was told to move, and closes by itself. */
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
  /** The time of the last input or reply. */
  private silentSince: number;
  /** The command whose reply began the silence; null if something else began it. */
  private after: string | null = null;

  constructor(
    readonly connection: DrainedConnection,
    private readonly host: DrainingHost,
    private readonly beganAt: number,
  ) {
    this.silentSince = host.elapsedMs();
    connection.watcher = this;
  }

  /** The client is active, but has sent too few commands to show when it pauses. */
  get isLearning(): boolean {
    return this.habit.count > 0 && this.habit.count < ENOUGH_COMMANDS;
  }

  heard(): void {
    const now = this.host.elapsedMs();
    if (this.after !== null) this.habit.note(this.after, now - this.silentSince);
    this.after = null;
    this.silentSince = now;
  }

  /**
   * Ends the connection right behind the last reply of a round. The end then shares that reply's delays, and the
   * client has its whole pause to notice it.
   */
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
    // The next command is about to be sent. But many libraries (redis-py, go-redis) check a connection before they
    // use it again.
    if (isHopeless && lastOfRounds.size === 0) return connection.end();
    const pauses = lastOfRounds.get(this.after);
    if (pauses === undefined) return;
    if (!isLate && (pauses.count < ENOUGH_PAUSES || pauses.shortestMs < usualMs / 3)) return;
    host.afterReading(() => {
      const isEarly = host.elapsedMs() - now <= pauses.shortestMs / 4;
      if (isEarly && this.after !== null && connection.atRest) connection.end();
    });
  }

  /** Whether the client is idle, or early in a pause, judging by the length of its silence. */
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
    // A silence far below the usual pause is only the round trip to the client.
    if (shortestMs < usualMs / 3) return true;
    return shortestMs >= LONG_PAUSE_MS && silentMs <= shortestMs / 2;
  }
}
