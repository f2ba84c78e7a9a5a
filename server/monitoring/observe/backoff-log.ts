import type { Clock, Log } from '../../../cluster/environment.js';

/**
 * Between a line and the same again: at first, and at most. Who looks at the end of the log is to find what
 * is wrong today.
 */
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 600_000;
/** After so long without it a line is news again, ms. */
const FORGOTTEN_MS = 3_600_000;
/** Lines remembered; beyond it the one that was new first is forgotten. */
const MAX_LINES = 1000;

/** A line that was written, and may come again. */
interface Said {
  lastMs: number;
  nextMs: number;
  pauseMs: number;
  leftOut: number;
}

/**
 * What goes wrong for weeks is said for weeks, but not each second: a member that is away is dialled every
 * other second, and a record from a clock that was ahead is refused with each repair. The same line comes
 * again after pauses that double, with the number of those left out.
 *
 * What strangers can cause at will is bounded by its kind before it comes here
 * (`cluster/transport/rate-limited-log.ts`): they could make each line another one.
 *
 * Lines are the same if their text is, and the facts that are texts or errors: numbers, and the one example
 * of many, differ with each.
 */
export class BackoffLog implements Log {
  private readonly said = new Map<string, Said>();

  constructor(
    private readonly log: Log,
    private readonly clock: Pick<Clock, 'elapsed'>,
  ) {}

  info(facts: object, text: string): void {
    this.log.info(facts, text);
  }

  warn(facts: object, text: string): void {
    const due = this.due(facts, text);
    if (due !== null) this.log.warn(due, text);
  }

  error(facts: object, text: string): void {
    const due = this.due(facts, text);
    if (due !== null) this.log.error(due, text);
  }

  /** The facts to be written now; null: not yet. */
  private due(facts: object, text: string): object | null {
    const now = this.clock.elapsed();
    const line = nameOf(facts, text);
    const known = this.said.get(line);
    if (known === undefined || now - known.lastMs > FORGOTTEN_MS) {
      this.said.delete(line);
      if (this.said.size === MAX_LINES) this.said.delete(this.said.keys().next().value!);
      this.said.set(line, {
        lastMs: now,
        nextMs: now + FIRST_PAUSE_MS,
        pauseMs: FIRST_PAUSE_MS,
        leftOut: 0,
      });
      return facts;
    }
    known.lastMs = now;
    // The line may itself stand for others that were left out (`RateLimitedLog`).
    const { alike = 0 } = facts as { alike?: number };
    if (now < known.nextMs) {
      known.leftOut += 1 + alike;
      return null;
    }
    const leftOut = known.leftOut + alike;
    known.leftOut = 0;
    known.pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * known.pauseMs);
    known.nextMs = now + known.pauseMs;
    return leftOut === 0 ? facts : { ...facts, alike: leftOut };
  }
}

function nameOf(facts: object, text: string): string {
  const words = Object.values(facts).map((fact) => {
    if (fact instanceof Error) return fact.message;
    return typeof fact === 'string' ? fact : '';
  });
  return [text, ...words].join('\n').replace(/-?\d+ ms\b/g, 'ms');
}
