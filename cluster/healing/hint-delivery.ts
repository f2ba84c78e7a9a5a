import type { Hint, HintStore } from '../../storage/indexes/index.js';

/** Hints under way to one member at once, whatever their size. */
const MAX_UNDER_WAY = 256;
/** Bytes under way to one member at once; a record that is still being loaded counts as one of the usual size of the last. */
const MAX_BYTES_UNDER_WAY = 1024 * 1024;
/** Records being loaded at once: after many small ones the next may all be large. */
const MAX_LOADING = 16;
/** The first guess at a record's size: a few at once until more is known. */
const FIRST_GUESS = 64 * 1024;
/** After a hint that was not taken: the first pause, and the longest after more in a row. */
const PAUSE_MS = 100;
const MAX_PAUSE_MS = 30_000;
/** Between a round in which hints were put off and the next. */
const ROUND_PAUSE_MS = 2000;

/**
 * The walk along the hints for one member, oldest first, again and again until none is left: what was not taken stays in its
 * place for the next round.
 */
export class HintDelivery {
  underWay = 0;
  /** How many of these are being loaded, and how long the others are together. */
  loading = 0;
  bytes = 0;
  /** What was dropped in this absence of the member has been logged. */
  logged = false;
  /** Replicas still keep what is for the member: by this the hints were gone through last. */
  mayKeep = true;
  /** A whole round has found nothing to be done: what is left waits for the member, until something changes. */
  settled = false;
  /** Something could not be handed on in this round, and is to be tried in another. */
  private again = false;
  private walk: IterableIterator<Hint> | undefined;
  private usualBytes = FIRST_GUESS;
  private failures = 0;
  private pausedUntil = 0;
  private nextRoundAt = 0;

  constructor(
    private readonly hints: HintStore,
    readonly target: string,
  ) {}

  get hasRoom(): boolean {
    if (this.underWay === 0) return true;
    if (this.underWay >= MAX_UNDER_WAY || this.loading >= MAX_LOADING) return false;
    return this.bytes + this.loading * this.usualBytes < MAX_BYTES_UNDER_WAY;
  }

  mayGo(elapsedMs: number): boolean {
    return elapsedMs >= this.pausedUntil;
  }

  /** The next hint to be seen to; undefined: none now. After a round another one begins once all are answered, if it is time. */
  next(elapsedMs: number): Hint | undefined {
    if (this.walk === undefined) {
      if (this.underWay > 0 || elapsedMs < this.nextRoundAt) return undefined;
      this.walk = this.hints.hintsOf(this.target);
      this.again = false;
    }
    const step = this.walk.next();
    if (step.done !== true) return step.value;
    this.walk = undefined;
    this.settled = this.underWay === 0 && !this.again;
    return undefined;
  }

  sent(bytes: number): void {
    this.bytes += bytes;
    this.usualBytes += (bytes - this.usualBytes) / 8;
  }

  succeeded(): void {
    this.failures = 0;
    this.pausedUntil = 0;
  }

  /** Not taken: the walk goes on after a pause, longer with each failure in a row. */
  failed(elapsedMs: number): void {
    this.again = true;
    this.pausedUntil = elapsedMs + Math.min(MAX_PAUSE_MS, PAUSE_MS * 2 ** Math.min(this.failures++, 20));
  }

  /** Not taken for a reason of its own: the others go on, and it has its turn again in the next round. */
  putOff(elapsedMs: number): void {
    this.again = true;
    this.nextRoundAt = elapsedMs + ROUND_PAUSE_MS;
  }

  /** The member has come or gone, or other rules hold for what is kept for it: from the oldest on, at once. */
  restart(): void {
    this.walk = undefined;
    this.nextRoundAt = 0;
    this.succeeded();
    this.logged = false;
    this.settled = false;
  }
}
