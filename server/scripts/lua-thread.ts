import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import type { ReplyBytes } from '../connections/resp/index.js';
import type { ScriptInput, Source } from './lua/engine.js';
import type { LuaLimits } from './lua/state.js';

/**
 * Indexes of the flags that both threads share. `answered` is 1 while a reply waits for the worker to take
 * it. `interrupted` is 1 once the script must stop.
 */
export const Signal = { answered: 0, interrupted: 1 } as const;

/** The `workerData` of the worker thread. */
export interface Shared {
  readonly signals: Int32Array;
  /** The port on which the worker receives the main thread's replies. */
  readonly replies: MessagePort;
  readonly limits: LuaLimits;
}

export interface Job {
  readonly source: Source;
  readonly input: ScriptInput;
  readonly resp: 2 | 3;
  /**
   * Whether `redis.call`s whose results the script ignores may be sent in batches. An error in a batch cannot
   * be raised at the call that caused it.
   */
  readonly mayBatch: boolean;
}

/**
 * The outcome of a job: the script's reply or, if it was interrupted, its source location as the suffix of an
 * error line.
 */
export type JobEnd = { readonly reply: ReplyBytes } | { readonly place: string };

/**
 * A request from the script's thread to the main thread: a command, a batch, an ACL check or a log line. The
 * script blocks until the answer arrives.
 */
export type Asked =
  | { readonly argv: string[]; readonly resp: 2 | 3 }
  | { readonly batch: readonly string[][] }
  | { readonly check: string[] }
  | { readonly level: number; readonly text: string };

/** The interface of the thread that runs a long script. */
export type ScriptThread = Pick<LuaThread, 'run' | 'interrupt' | 'close'>;

/**
 * Runs Lua in a worker thread (`lua-worker.ts`). The commands that its scripts call run on the main thread.
 */
export class LuaThread {
  private readonly signals = new Int32Array(new SharedArrayBuffer(8));
  private readonly channel = new MessageChannel();
  private readonly worker: Worker;

  constructor(limits: LuaLimits) {
    const workerData: Shared = { signals: this.signals, replies: this.channel.port2, limits };
    this.worker = new Worker(new URL('./lua-worker.js', import.meta.url), {
      workerData,
      execArgv: [],
      transferList: [workerData.replies],
    });
  }

  /**
   * Runs a job, and answers its requests with `serve`. Rejects if the worker or `serve` fails. After that,
   * the thread can only be closed.
   */
  run(job: Job, serve: (asked: Asked) => Promise<string>): Promise<JobEnd> {
    const { worker } = this;
    return new Promise((resolve, reject) => {
      worker.removeAllListeners('message').removeAllListeners('error').on('error', reject);
      worker.on('message', (said: JobEnd | Asked) => {
        if ('reply' in said || 'place' in said) resolve(said);
        else serve(said).then((reply) => this.answer(reply), reject);
      });
      worker.postMessage(job);
    });
  }

  interrupt(): void {
    Atomics.store(this.signals, Signal.interrupted, 1);
  }

  async close(): Promise<void> {
    await this.worker.terminate();
    this.channel.port1.close();
  }

  private answer(reply: string): void {
    this.channel.port1.postMessage(reply);
    Atomics.store(this.signals, Signal.answered, 1);
    Atomics.notify(this.signals, Signal.answered);
  }
}
