import type { LuaLimits } from './lua/state.js';
import { LuaThread, type ScriptThread } from './lua-thread.js';

/** A script keeps its node's thread for so long at most, ms: all other clients wait meanwhile. */
const LONGEST_TURN_MS = 500;

export const NOT_BUSY = 'NOTBUSY No scripts in execution right now.';
export const UNKILLABLE =
  'UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.';
/** For functions too, as in Redis. */
const KILLED = 'ERR Script killed by user with SCRIPT KILL...';
const STOPPING = 'ERR the node is stopping; nothing of the script was applied';

/** A script that has taken too long for the node's own thread. */
export interface LongScript {
  readonly client: { readonly id: number };
  readonly argv: readonly string[];
  readonly isFunction: boolean;
  /** Never rejects. The result answers its client. */
  run(): Promise<() => void>;
  /** It is to end with this error line. Why it cannot, or null. */
  kill(line: string): string | null;
}

/** The long scripts of this node's clients. One runs at a time, and the others wait. */
export class LongScripts {
  running: LongScript | null = null;
  private readonly waiting: LongScript[] = [];
  private sinceMs = 0;
  /** How long the running script has waited for records and replicas, and since when it waits again. */
  private waitedMs = 0;
  private waitsSinceMs: number | undefined;
  private isStopped = false;

  constructor(
    private readonly elapsed: () => number,
    /** `busy-reply-threshold`, ms; 0: none */
    private readonly thresholdMs: () => number,
    private readonly limits: LuaLimits,
  ) {}

  /** How long a script may run before it counts as long, ms; 0: for ever. */
  get turnMs(): number {
    return Math.min(this.thresholdMs(), LONGEST_TURN_MS);
  }

  /** Of the one that runs, with its first turn. */
  get durationMs(): number {
    return Math.floor(this.elapsed() - this.sinceMs);
  }

  /** Whether this node's clients are answered BUSY. A slow disk or a busy leader must not cause that. */
  get isBusy(): boolean {
    if (!this.isOverdue) return false;
    return (this.waitsSinceMs ?? this.elapsed()) - this.sinceMs - this.waitedMs >= this.thresholdMs();
  }

  /** The running script fetches keys or applies its writes. That time does not count towards BUSY. */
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

  /** Whether the running script has begun longer ago than `busy-reply-threshold`. */
  get isOverdue(): boolean {
    return this.running !== null && this.turnMs > 0 && this.durationMs >= this.thresholdMs();
  }

  /** Not who waits for a long script: what it has sent behind that has its turn afterwards. */
  refuses(client: LongScript['client']): boolean {
    return this.isBusy && ![this.running!, ...this.waiting].some((script) => script.client === client);
  }

  /** While a script runs. */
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

  /** SCRIPT KILL or FUNCTION KILL: an error line, or null. */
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
      // First: what its client sends next must not be answered BUSY because of it.
      this.next();
      answer();
    });
  }
}
