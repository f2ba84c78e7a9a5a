import type { Clock } from '../../../cluster/environment.js';

/** Commands (or writes only) wait until a moment: CLIENT PAUSE, and by itself DEBUG SLEEP. */
export class Pause {
  /** By `Clock.elapsed`: a clock that is set back must not make it longer. 0: none. */
  private end = 0;
  private writesOnly = false;

  constructor(
    private readonly clock: Clock,
    private readonly resumed: () => void,
  ) {}

  /**
   * `untilMs` is Unix ms. Of two pauses at once the later end and the stricter mode count, as in Redis: whoever has asked for one relies
   * on it.
   */
  until(untilMs: number, writesOnly: boolean): void {
    const now = this.clock.elapsed();
    this.writesOnly = writesOnly && (this.writesOnly || now >= this.end);
    this.end = Math.max(this.end, now + untilMs - this.clock.now());
    this.clock.setTimer(Math.max(0, this.end - now) + 1, this.resumed);
  }

  /** Ends before its time. */
  lift(): void {
    this.end = 0;
    this.resumed();
  }

  holds(isWrite: boolean): boolean {
    return this.end > 0 && !(this.writesOnly && !isWrite) && this.clock.elapsed() < this.end;
  }
}
