import type { Clock, Log } from '../environment.js';

const LINE_EVERY_MS = 1000;

/**
 * Logs warnings that outsiders or broken connections can trigger without limit. It writes at most one line a
 * second of each kind, with the number of suppressed lines, so that they cannot fill the disk.
 */
export class RateLimitedLog {
  private readonly kinds = new Map<string, { nextAt: number; leftOut: number }>();

  constructor(
    private readonly log: Log,
    private readonly clock: Clock,
  ) {}

  /**
   * Logs a warning unless one of the same kind was logged within the last second. `kind` must come from a
   * fixed set, because each kind keeps a counter.
   */
  warn(kind: string, facts: object, text: string): void {
    const now = this.clock.elapsed();
    const state = this.kinds.get(kind) ?? { nextAt: now, leftOut: 0 };
    this.kinds.set(kind, state);
    // The second condition keeps a clock that was set back from suppressing the warning for longer.
    if (now < state.nextAt && state.nextAt - now <= LINE_EVERY_MS) {
      state.leftOut++;
      return;
    }
    const leftOut = state.leftOut > 0 ? { alike: state.leftOut } : {};
    this.log.warn({ ...facts, ...leftOut }, text);
    state.nextAt = now + LINE_EVERY_MS;
    state.leftOut = 0;
  }
}
