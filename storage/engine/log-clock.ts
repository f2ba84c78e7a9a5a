/** The time that the commit log and the rows behind it go by. The simulator hands in its own. */
export interface LogClock {
  /** ms since some moment, with fractions. */
  elapsed(): number;
  /** Runs as soon as what runs now has returned. */
  defer(run: () => void): void;
  setTimer(ms: number, run: () => void): unknown;
  clearTimer(timer: unknown): void;
}

export const SYSTEM_CLOCK: LogClock = {
  elapsed: () => performance.now(),
  defer: (run) => process.nextTick(run),
  setTimer: (ms, run) => setTimeout(run, ms),
  clearTimer: (timer) => clearTimeout(timer as NodeJS.Timeout),
};
