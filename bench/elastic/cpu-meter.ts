import { cpuSeconds } from '../measure.js';

const LOOK_EVERY_MS = 250;

/**
 * CPU time of processes that come and go, and of this one: what all of it together costs, also on a machine
 * that does other things.
 */
export class CpuMeter {
  private readonly seen = new Map<number, number>();
  private seconds = 0;
  private readonly timer: NodeJS.Timeout;

  constructor(private readonly pids: () => readonly number[]) {
    this.look();
    this.seconds = 0;
    this.timer = setInterval(() => this.look(), LOOK_EVERY_MS);
  }

  /** Since it was made. */
  end(): number {
    clearInterval(this.timer);
    this.look();
    return this.seconds;
  }

  private look(): void {
    for (const pid of [process.pid, ...this.pids()]) {
      let now: number;
      try {
        now = cpuSeconds([pid]);
      } catch {
        continue; // It has just ended.
      }
      this.seconds += now - (this.seen.get(pid) ?? 0);
      this.seen.set(pid, now);
    }
  }
}
