import type { Socket } from 'node:net';
import type { Stats } from '../../monitoring/observe/index.js';
import type { OutputLimit, OutputLimits } from '../../settings/config/index.js';
import type { ClientState } from '../client/index.js';
import type { ReplyBytes, RequestDecoder } from '../resp/index.js';
import { Outbox } from './outbox.js';
import type { Session } from './session.js';
import { BEHIND_BYTES, type Reader, type SlowReaders } from './slow-readers.js';
import { UnreadOutput } from './unread-output.js';
import type { Uploader, Uploads } from './uploads.js';

/** A session that is blocked stops being read from once so many unparsed bytes wait. */
const PAUSE_BYTES = 64 * 1024;

/** Node.js reads so much at once where it is there. */
const WHOLE_CHUNK_BYTES = 64 * 1024;
/** Some milliseconds' work. */
const CHUNKS_IN_A_TURN = 4;

/** A client that takes nothing of a long reply for so long is closed: it keeps the disk from freeing the pages of an old version. */
const STALL_MS = 600_000;

/** Who has not said the password gets no more than errors, and may leave so many bytes of them unread (as in Redis since 7.4.3). */
const OF_STRANGERS: OutputLimit = { hard: 1024, soft: 0, seconds: 0 };

export interface ConnectionLimits {
  /** What a client may leave unread before it is closed. */
  readonly output: () => OutputLimits;
  readonly elapsedMs: () => number;
  readonly uploads: Uploads;
  readonly readers: SlowReaders;
}

/** Is told of a connection's traffic, and may end it. */
export interface ConnectionWatcher {
  /** Bytes have come. */
  heard(): void;
  /** Replies have been written. */
  answered(): void;
}

/** One client's socket: bytes in to the session, replies out, once per turn. */
export class Connection implements Uploader, Reader {
  private paused = false;
  /** Its end is on its way. */
  ended = false;
  /** Only while the node stops. */
  watcher: ConnectionWatcher | null = null;
  private wholeChunks = 0;
  /** Whether more commands are taken from the socket. */
  private takesMore = true;
  private readonly output = new UnreadOutput();
  private readonly outbox: Outbox;
  /** The client sends no more; it may still read. */
  private inputOver = false;
  /** Goes on with a long reply that waits for the client. */
  private goOn: (() => void) | null = null;

  constructor(
    private readonly socket: Socket,
    readonly client: ClientState,
    private readonly decoder: RequestDecoder,
    readonly session: Session,
    private readonly stats: Stats,
    private readonly limits: ConnectionLimits,
  ) {
    this.outbox = new Outbox(socket);
  }

  /** A chunk from the socket. */
  take(chunk: Buffer): void {
    if (!this.takesMore) return;
    this.watcher?.heard();
    this.client.bytesIn += chunk.length;
    this.stats.netIn += chunk.length;
    this.stats.socketReads++;
    this.decoder.push(chunk);
    this.session.pump();
    this.answer();
    this.session.tidy();
    if (chunk.length >= WHOLE_CHUNK_BYTES && ++this.wholeChunks % CHUNKS_IN_A_TURN === 0) this.giveWay();
    const { buffered } = this.decoder;
    const { uploads } = this.limits;
    uploads.note(this, this.session.unstartedBytes);
    if (buffered === 0 && !this.session.blocked) return;
    this.session.beginsLater();
    if ((this.session.blocked && buffered > PAUSE_BYTES) || !uploads.mayRead(this)) this.pause();
  }

  get waitsForNode(): boolean {
    return this.session.blocked && !this.session.isBehindOpenWait;
  }

  wake(): void {
    this.session.wake();
  }

  closeStalled(): void {
    this.stats.inputLimitCloses++;
    this.destroy();
  }

  closeUnread(): void {
    this.stats.outputLimitCloses++;
    this.destroy();
  }

  /** The socket has written all that it was given. */
  drained(): void {
    this.noteUnread(true);
    if (!this.session.isAheadOfClient) this.session.wake();
  }

  private noteUnread(hasRead: boolean): void {
    const { readers } = this.limits;
    readers.note(this, this.unread, hasRead);
    this.session.isAheadOfClient = readers.holds(this);
  }

  private pause(): void {
    if (this.paused) return;
    this.paused = true;
    this.socket.pause();
    if (this.goOn !== null && this.hasRoomForPart) this.goOn();
  }

  /** There is more to read, and Node.js would read on and on: others have their turn first. */
  private giveWay(): void {
    if (this.paused) return;
    this.pause();
    this.session.wake();
  }

  /**
   * What was answered without waiting for anything goes out at once, so that the client works while we go on; else all of it
   * goes at the end of the turn.
   */
  private answer(): void {
    const { session } = this;
    if (session.settled && !session.full && !this.client.closeAfterReply && this.watcher === null) {
      if (session.hasReplies) this.write(session.takeReplies());
    } else if (session.hasReplies || this.client.closeAfterReply) {
      session.wake();
    }
  }

  /** The client has closed its side (`printf 'PING\r\n' | nc`): it still gets what it asked for, as from Redis. */
  inputEnded(): void {
    this.inputOver = true;
    this.client.hasLeft = true;
    this.session.wake();
  }

  /** Ends it once all that it has taken is answered. */
  finish(): void {
    this.takesMore = false;
    this.session.wake();
  }

  /** The end of a turn: writes what is due, goes on reading if it may, ends if it must. */
  endOfTurn(): void {
    const { session, inputOver } = this;
    const isHeld = session.full || session.isAheadOfClient;
    if (session.isAheadOfClient) this.noteUnread(false);
    const isLast = inputOver || !this.takesMore;
    const { hasReplies } = session;
    if (hasReplies) this.write(session.takeReplies());
    // It may be idle between two parts of a long pipeline: all of that comes before the end.
    if (isHeld || isLast) {
      session.pump();
      if (session.hasReplies) session.wake();
    }
    session.tidy();
    this.limits.uploads.update(this, session.unstartedBytes);
    if (this.goOn !== null && this.hasRoomForPart) this.goOn();
    if ((this.client.closeAfterReply || (isLast && !session.isAheadOfClient)) && session.idle) this.end();
    // Its client has given up, as far as Redis is concerned, and may have tried again since.
    else if (inputOver && (session.heldByPause || this.client.blocked?.isBlocked)) this.end();
    else if (this.paused && !session.blocked && this.limits.uploads.mayRead(this)) {
      this.paused = false;
      this.socket.resume();
    }
    if (hasReplies && !this.ended) this.watcher?.answered();
  }

  /** See `ClientState.transfer`. Its caller waits for each part, so the limit of unread output does not apply. */
  transfer(bytes: Buffer, done: (error?: Error | null) => void): void {
    if (this.session.hasReplies) this.write(this.session.takeReplies());
    this.outbox.flush();
    this.client.bytesOut += bytes.length;
    this.stats.netOut += bytes.length;
    this.socket.write(bytes, done);
  }

  /** See `SendPart`. */
  sendPart(bytes: ReplyBytes, next: () => void): void {
    const { session, socket } = this;
    if (session.hasReplies) this.write(session.takeReplies());
    this.write(bytes);
    if (this.hasRoomForPart || !socket.writableNeedDrain) return next();
    const timer = setTimeout(() => this.destroy(), STALL_MS).unref();
    const goOn = (): void => {
      this.goOn = null;
      clearTimeout(timer);
      socket.off('drain', goOn).off('close', goOn);
      next();
    };
    this.goOn = goOn;
    socket.on('drain', goOn).on('close', goOn);
  }

  private get hasRoomForPart(): boolean {
    const limit = this.limits.output().normal.hard || Number.POSITIVE_INFINITY;
    // A client that is not read from may be stuck in the writing of its pipeline, and reads only after that.
    const mayBeStuck = this.paused && !this.session.isAheadOfClient;
    return this.unread < (mayBeStuck ? limit : Math.min(limit, BEHIND_BYTES));
  }

  /** Closes once everything written has left. */
  end(): void {
    if (this.ended) return;
    this.ended = true;
    this.takesMore = false;
    this.session.close();
    this.outbox.flush();
    endSoon(this.socket);
  }

  destroy(): void {
    this.ended = true;
    this.takesMore = false;
    this.session.close();
    this.socket.destroy();
  }

  /** No command, reply or transaction is half-done, and nothing was left in the socket on purpose. */
  get atRest(): boolean {
    const { session, client } = this;
    if (!session.idle || this.paused || this.decoder.buffered > 0 || this.unread > 0) return false;
    return client.queued < 0 && client.watching === 0;
  }

  /** Bytes written and not yet taken by the kernel. */
  get unread(): number {
    return this.socket.writableLength + this.outbox.bytes;
  }

  private write(bytes: ReplyBytes): void {
    const { socket, client, outbox, unread } = this;
    let written: number;
    if (typeof bytes === 'string' && outbox.bytes === 0) {
      written = bytes.length;
      socket.write(bytes, 'latin1');
    } else {
      written = outbox.write(typeof bytes === 'string' ? [bytes] : bytes);
    }
    client.bytesOut += written;
    this.stats.netOut += written;
    this.stats.socketWrites++;
    if (unread + written >= BEHIND_BYTES) this.noteUnread(false);
    const { output, elapsedMs } = this.limits;
    const own = client.subscribed ? output().pubsub : output().normal;
    const limit = client.authenticated ? own : OF_STRANGERS;
    if (!this.output.exceeds(limit, unread, written, elapsedMs())) return;
    if (!socket.destroyed) this.stats.outputLimitCloses++;
    this.destroy();
  }
}

const LINGER_MS = 5000;

/** Closes once everything written has left: a client that never reads, never closes or never stops sending would keep a half-closed socket for ever. */
export function endSoon(socket: Socket): void {
  const destroy = (): void => void socket.destroy();
  socket.end(() => setTimeout(destroy, LINGER_MS).unref());
  socket.setTimeout(LINGER_MS, destroy);
}
