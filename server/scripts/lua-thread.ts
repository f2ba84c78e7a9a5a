import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import type { ReplyBytes } from '../connections/resp/index.js';
import type { ScriptInput, Source } from './lua/engine.js';
import type { LuaLimits } from './lua/state.js';

/**
 * Places in the memory that both threads share: 1 while a command's reply waits to be taken, and 1 once the
 * script is to end.
 */
export const Signal = { answered: 0, interrupted: 1 } as const;

/** What the thread is started with. */
export interface Shared {
  readonly signals: Int32Array;
  /** The replies of commands come through it. */
  readonly replies: MessagePort;
  readonly limits: LuaLimits;
}

export interface Job {
  readonly source: Source;
  readonly input: ScriptInput;
  readonly resp: 2 | 3;
  /**
   * Whether calls whose results it does not look at may come in batches. Their errors cannot be raised where
   * they belong.
   */
  readonly mayBatch: boolean;
}

/** The script's reply; or where it was interrupted, as the end of an error line. */
export type JobEnd = { readonly reply: ReplyBytes } | { readonly place: string };

/** What a script asks of the server; it waits for the answer. */
export type Asked =
  | { readonly argv: string[]; readonly resp: 2 | 3 }
  | { readonly batch: readonly string[][] }
  | { readonly check: string[] }
  | { readonly level: number; readonly text: string };

/** What runs a long script. */
export type ScriptThread = Pick<LuaThread, 'run' | 'interrupt' | 'close'>;

/** Lua in a thread of its own (`lua-worker.ts`). The commands of its scripts run in this one. */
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

  /** After a rejection, of `serve` too, the thread can only be closed. */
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
