import type { LuaLimits } from './lua/state.js';
import { LuaThread, type ScriptThread } from './lua-thread.js';

/** The longest time that one run of a script may block the main thread. All other clients wait meanwhile. */
const LONGEST_TURN_MS = 500;

export const NOT_BUSY = 'NOTBUSY No scripts in execution right now.';
export const UNKILLABLE =
  'UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.';
/** The error of a killed script. As in Redis, a killed function gets the same text. */
const KILLED = 'ERR Script killed by user with SCRIPT KILL...';
const STOPPING = 'ERR the node is stopping; nothing of the script was applied';

/** A script that took too long on the main thread, and runs again in a worker thread. */
export interface LongScript {
  readonly client: { readonly id: number };
  readonly argv: readonly string[];
  readonly isFunction: boolean;
  /**
   * Runs the script. The promise never rejects, and resolves to a function that sends the reply to the
   * client.
   */
  run(): Promise<() => void>;
  /**
   * Asks the script to end with this error line. Returns null on success, or an error line if it cannot be
   * killed.
   */
  kill(line: string): string | null;
}

/** The long scripts of this node's clients. One runs at a time, and the others wait. */
export class LongScripts {
  running: LongScript | null = null;
  private readonly waiting: LongScript[] = [];
  private sinceMs = 0;
  /**
   * The total time of the running script's finished waits for records and replicas. `waitsSinceMs` is the
   * start of its current wait, if any.
   */
  private waitedMs = 0;
  private waitsSinceMs: number | undefined;
  private isStopped = false;

  constructor(
    private readonly elapsed: () => number,
    /** Returns `busy-reply-threshold` in ms. 0 means no threshold. */
    private readonly thresholdMs: () => number,
    private readonly limits: LuaLimits,
  ) {}

  /** How long a script may run on the main thread before it counts as long, in ms. 0 means no limit. */
  get turnMs(): number {
    return Math.min(this.thresholdMs(), LONGEST_TURN_MS);
  }

  /** How long the current script has been running, including `turnMs` for its attempt on the main thread. */
  get durationMs(): number {
    return Math.floor(this.elapsed() - this.sinceMs);
  }

  /**
   * Whether this node answers clients with BUSY, because a script has run past `busy-reply-threshold`. The
   * script's waits do not count, so a slow disk or a busy leader cannot cause BUSY.
   */
  get isBusy(): boolean {
    if (!this.isOverdue) return false;
    return (this.waitsSinceMs ?? this.elapsed()) - this.sinceMs - this.waitedMs >= this.thresholdMs();
  }

  /**
   * Runs `work`, which fetches the running script's keys or applies its writes. This time does not count
   * towards BUSY.
   */
  async waitFor<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.waitsSinceMs !== undefined) return work();
    const startMs = this.elapsed();
    this.waitsSinceMs = startMs;
    try {
      return await work();
    } finally {
      this.waitedMs += this.elapsed() - startMs;
      this.waitsSinceMs = undefined;
    }
  }

  /** Whether a script is running and has taken at least `busy-reply-threshold`, including its waits. */
  get isOverdue(): boolean {
    return this.running !== null && this.turnMs > 0 && this.durationMs >= this.thresholdMs();
  }

  /**
   * Whether this client must be answered with BUSY. A client whose own long script is running or queued is
   * exempt: its later commands wait for that script.
   */
  refuses(client: LongScript['client']): boolean {
    return this.isBusy && ![this.running!, ...this.waiting].some((script) => script.client === client);
  }

  /** The BUSY error line. Use it only while a script is running. */
  get busyLine(): string {
    const kill = this.running!.isFunction ? 'FUNCTION KILL' : 'SCRIPT KILL';
    return `BUSY Redis is busy running a script. You can only call ${kill} or SHUTDOWN NOSAVE.`;
  }

  startThread(): ScriptThread {
    return new LuaThread(this.limits);
  }

  add(script: LongScript): void {
    if (this.isStopped) script.kill(STOPPING);
    this.waiting.push(script);
    if (this.running === null) this.next();
  }

  /** Runs SCRIPT KILL or FUNCTION KILL on this node. Returns an error line, or null on success. */
  kill(isFunction: boolean): string | null {
    const { running } = this;
    if (running === null) return NOT_BUSY;
    return running.isFunction === isFunction ? running.kill(KILLED) : this.busyLine;
  }

  stop(): void {
    this.isStopped = true;
    for (const script of [this.running, ...this.waiting]) script?.kill(STOPPING);
  }

  private next(): void {
    this.running = this.waiting.shift() ?? null;
    this.sinceMs = this.elapsed() - this.turnMs;
    this.waitedMs = 0;
    void this.running?.run().then((answer) => {
      // Move on before replying, so that the client's next command does not get BUSY for the finished script.
      this.next();
      answer();
    });
  }
}
