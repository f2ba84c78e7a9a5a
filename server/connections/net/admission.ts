import { TICK_MS } from '../../../cluster/node-part.js';
import type { Stats } from '../../services/observe/index.js';
import { type SettingValues, unmeasuredKeys } from '../../settings/config/index.js';
import { ByteWindow } from './byte-window.js';
import { ReadTurns, type Starter } from './read-turns.js';

/**
 * The node counts as lagging once this many ticks in a row were more than `max-lag` late. A single late tick
 * is only a pause.
 */
const LATE_TICKS = 3;
/** The most commands that a lagging node starts between two ticks. */
const LAGGING_COMMANDS = 256;
/** The most commands that a waiting session may start before the next session has its turn. */
const COMMANDS_PER_TURN = 16;
/**
 * Each session may have this many bytes of commands in progress, even if other sessions have used up the
 * node's byte limit.
 */
const SMALL_BYTES = 8 * 1024;
/**
 * The share of `max-requests` that is reserved for this node's own clients, however many requests other nodes
 * forward.
 */
const OWN_SHARE = 1 / 4;
/**
 * The node assumes that a long command is running once the commands in progress use this many times
 * `max-pending-write-bytes`.
 */
const OVERDRAWN = 2;
/** A read of at most this many keys is short. A longer one is charged for its values by `Weights`. */
export const SHORT_READ_KEYS = 16;

/** The part of a session that admission control uses. */
export interface Applicant extends Starter {
  /** The estimated memory of the session's commands in progress. `Admission` keeps it up to date. */
  admittedBytes: number;
}

/**
 * Limits the number and the bytes of the commands that this node's clients have in progress. At a limit,
 * sessions wait and take turns. A waiting session's socket is not read, which slows its client down.
 *
 * Only the client's own node holds a command back, and only before the command starts. An admitted command
 * never needs admission again, so nodes cannot deadlock on each other.
 */
export class Admission {
  readonly window = new ByteWindow();
  /**
   * The total bytes of the long commands that have ended. The listener resets it when it triggers a garbage
   * collection.
   */
  endedLongBytes = 0;
  private commands = 0;
  /**
   * The bytes of all commands in progress. Each session's first `SMALL_BYTES` are left out, so that many
   * small commands cannot keep a large one out.
   */
  private bytes = 0;
  /** The sessions that wait for admission, in the order of their turns. */
  private readonly held = new Set<Applicant>();
  /** The sessions that are running KEYS. Those in `waitingToList` wait to run it. */
  private readonly listing = new Set<Applicant>();
  private readonly waitingToList = new Set<Applicant>();
  /** Short reads share as many keys as fit into memory even if every value is long. */
  private readonly shortReads: ReadTurns;
  /** A read of more keys than that may take all the memory of one request, so such reads run one by one. */
  private readonly longReads = new ReadTurns((keys) => keys === 0 && !this.readers.areFull);
  private readonly mostReadKeys: number;
  private current: Applicant | null = null;
  private leftInTurn = 0;
  private leftUntilTick = 0;
  private lastTickMs = Number.POSITIVE_INFINITY;
  private lateTicks = 0;

  constructor(
    private readonly limits: Pick<
      SettingValues,
      'maxRequests' | 'maxLag' | 'maxPendingWriteBytes' | 'memoryLimit'
    >,
    /**
     * Returns the number of operations that this node is coordinating, for its own clients or for other
     * nodes, plus the calls that it has sent to other nodes and that have no reply yet.
     */
    private readonly requests: () => number,
    private readonly stats: Pick<Stats, 'held' | 'heldByLag'>,
    /**
     * `areFull` is true while clients' unread replies have used up their memory budget. A command then starts
     * only if its session stays within `SMALL_BYTES`.
     */
    private readonly readers: { readonly areFull: boolean } = { areFull: false },
  ) {
    this.mostReadKeys = unmeasuredKeys(limits);
    this.shortReads = new ReadTurns((keys) => keys < this.mostReadKeys, this.mostReadKeys >> 1);
  }

  get isHolding(): boolean {
    return this.held.size > 0 || this.shortReads.isHolding || this.longReads.isHolding;
  }

  get runsLongCommand(): boolean {
    return this.bytes >= OVERDRAWN * this.limits.maxPendingWriteBytes;
  }

  /**
   * Whether the session may start a command of this size, which reads `readKeys` keys. If not, the session is
   * queued, and its `pump` is called when its turn comes.
   */
  admits(session: Applicant, bytes: number, readKeys = 0): boolean {
    if (this.turnsOf(readKeys)?.admits(session, session === this.current) === false) return false;
    const hasTurn = this.held.size === 0 || (session === this.current && this.leftInTurn-- > 0);
    const mayStart = this.hasBytesLeft ? hasTurn : this.isSmall(session.admittedBytes + bytes, readKeys);
    if (mayStart && this.hasCommandsLeft) {
      if (this.lags) this.leftUntilTick--;
      return true;
    }
    if (this.held.has(session)) return false;
    this.held.add(session);
    this.stats.held++;
    if (this.lags) this.stats.heldByLag++;
    return false;
  }

  /**
   * Whether the session may start KEYS, whose reply is gathered in memory. At most `most` sessions run KEYS
   * at once. If this returns false, the session is queued, and is woken later to ask again.
   */
  admitsListing(session: Applicant, most: number): boolean {
    const [first = session] = this.waitingToList;
    if (first !== session || this.listing.size >= most || this.readers.areFull) {
      this.waitingToList.add(session);
      return false;
    }
    this.waitingToList.delete(session);
    this.listing.add(session);
    return true;
  }

  listingEnded(session: Applicant): void {
    this.listing.delete(session);
    this.waitingToList.delete(session);
    this.wakeListing();
  }

  private wakeListing(): void {
    const [first] = this.waitingToList;
    first?.wake();
  }

  began(session: Applicant, bytes: number, readKeys = 0): void {
    this.turnsOf(readKeys)?.began(session, readKeys);
    this.commands++;
    this.weigh(session, session.admittedBytes + bytes);
  }

  ended(session: Applicant, bytes: number, readKeys = 0): void {
    this.turnsOf(readKeys)?.ended(session, readKeys);
    this.commands--;
    if (bytes >= OVERDRAWN * this.limits.maxPendingWriteBytes) this.endedLongBytes += bytes;
    this.weigh(session, session.admittedBytes - bytes);
  }

  /** Removes a closed session from the queues. */
  forget(session: Applicant): void {
    this.held.delete(session);
    this.waitingToList.delete(session);
    this.shortReads.forget(session);
    this.longReads.forget(session);
  }

  /**
   * Lets the waiting sessions start commands in turn while there is room. Call this in each turn of the event
   * loop.
   */
  letIn(): void {
    this.shortReads.letIn();
    this.longReads.letIn();
    if (this.held.size === 0) return;
    // A session that has to wait again is added to the end of the set, so this loop reaches it again.
    for (const session of this.held) {
      if (!this.hasBytesLeft || !this.hasCommandsLeft) break;
      this.held.delete(session);
      this.current = session;
      this.leftInTurn = COMMANDS_PER_TURN;
      session.pump();
      session.wake();
    }
    this.current = null;
  }

  /** Detects lag and adjusts the byte window. Call this every `TICK_MS`. */
  tick(elapsedMs: number): void {
    const isLate = elapsedMs - this.lastTickMs - TICK_MS > this.limits.maxLag;
    this.lateTicks = isLate ? this.lateTicks + 1 : 0;
    this.lastTickMs = elapsedMs;
    this.leftUntilTick = LAGGING_COMMANDS;
    this.window.tick(elapsedMs, this.bytes);
    this.wakeListing();
  }

  private turnsOf(readKeys: number): ReadTurns | undefined {
    if (readKeys > this.mostReadKeys) return this.longReads;
    return readKeys > 0 && readKeys <= SHORT_READ_KEYS ? this.shortReads : undefined;
  }

  /** Whether a command may pass the byte limit. A read of several keys could add many unread bytes. */
  private isSmall(sessionBytes: number, readKeys: number): boolean {
    return sessionBytes <= SMALL_BYTES && !(readKeys > 2 && this.readers.areFull);
  }

  private weigh(session: Applicant, bytes: number): void {
    this.bytes += Math.max(bytes, SMALL_BYTES) - Math.max(session.admittedBytes, SMALL_BYTES);
    session.admittedBytes = bytes;
  }

  private get lags(): boolean {
    return this.lateTicks >= LATE_TICKS;
  }

  /**
   * Whether the commands in progress are below the byte limit, and unread replies are within their budget.
   * The last command may exceed the byte limit, so a command of any size can start eventually.
   */
  private get hasBytesLeft(): boolean {
    return (
      this.bytes < Math.min(this.limits.maxPendingWriteBytes, this.window.bytes) && !this.readers.areFull
    );
  }

  private get hasCommandsLeft(): boolean {
    const { maxRequests } = this.limits;
    if (this.lags && this.leftUntilTick <= 0) return false;
    return this.commands < maxRequests * OWN_SHARE || Math.max(this.commands, this.requests()) < maxRequests;
  }
}
