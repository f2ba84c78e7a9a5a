import type { Clock, TimerHandle } from '../environment.js';
import type { Progress } from '../rpc/index.js';

/** Asks the node that wanted a pause whether it still needs it. No answer counts as no. */
export type AskOwner = (done: (isNeeded: boolean) => void) => void;

/**
 * Writes wait here while a FLUSHALL is on its way to this node. Otherwise a command such as EXPIRE or COPY, or a script, would write anew what is
 * flushed elsewhere already, and so bring it back.
 */
export class WritePause {
  /** Some FLUSHALL is on its way. */
  isOn = false;
  /** What ends it, by the name of the FLUSHALL. */
  private readonly timers = new Map<string, TimerHandle>();
  private readonly waiting = new Map<object, () => void>();

  constructor(
    private readonly clock: Clock,
    private readonly progress: Progress,
  ) {}

  /**
   * Pauses until `end`, or for `ms`, because the pause's owner may be gone. While members are busy, the pause is
   * renewed as long as `askOwner` confirms it.
   */
  begin(name: string, ms: number, askOwner?: AskOwner): void {
    const timer = this.clock.setTimer(ms, () => {
      if (askOwner === undefined || this.progress.quietMs >= ms) return this.end(name);
      askOwner((isNeeded) => (isNeeded && this.has(name) ? this.begin(name, ms, askOwner) : this.end(name)));
    });
    this.clock.clearTimer(this.timers.get(name));
    this.timers.set(name, timer);
    this.isOn = true;
  }

  /** False: it is over, so there may have been writes since. */
  has(name: string): boolean {
    return this.timers.has(name);
  }

  end(name: string): void {
    this.clock.clearTimer(this.timers.get(name));
    this.timers.delete(name);
    if (this.timers.size > 0) return;
    this.isOn = false;
    const runs = [...this.waiting.values()];
    this.waiting.clear();
    for (const run of runs) run();
  }

  /** True: `who` waits, and `run` is called when there is no pause any more. */
  delays(who: object, run: () => void): boolean {
    if (this.isOn) this.waiting.set(who, run);
    return this.isOn;
  }
}
