/** The clock and timers of the commit log and its backlog. The simulator provides its own. */
export interface LogClock {
  /** Returns monotonic time in fractional ms since an arbitrary start. */
  elapsed(): number;
  /** Calls `run` as soon as the current synchronous code has returned. */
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
