/** The entry point of the worker thread that `LuaThread` starts. */
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { ReplyWriter } from '../connections/resp/index.js';
import { LuaEngine, ScriptTimeout } from './lua/engine.js';
import type { ScriptCalls } from './lua/redis-library.js';
import { type Asked, type Job, type JobEnd, type Shared, Signal } from './lua-thread.js';

/** A batch is sent to the main thread once it reaches this many commands, or `BATCH_BYTES`. */
const BATCH_COMMANDS = 16_384;
const BATCH_BYTES = 1 << 20;
/**
 * A batch is also sent after this many timeout checks, because an error in the batch may be what ends the
 * script's loop.
 */
const BATCH_LOOKS = 200;

const { signals, replies, limits } = workerData as Shared;
/** Buffered commands whose replies the script ignores. A thread switch costs more than most commands. */
let batch = { commands: [] as string[][], bytes: 0, looks: 0 };
let lateLooks = 0;
const engine = new LuaEngine(elapsed, () => 1, limits);

/**
 * The clock for the engine's timeout checks. It stays at 0 until the script is interrupted, and then makes
 * every check time out. It also sends a batch that has waited too long.
 */
function elapsed(): number {
  if (Atomics.load(signals, Signal.interrupted) !== 0) return 2 * ++lateLooks;
  if (batch.commands.length > 0 && ++batch.looks >= BATCH_LOOKS) sendBatch();
  return 0;
}

function addToBatch(argv: string[]): void {
  batch.commands.push(argv);
  for (const { length } of argv) batch.bytes += length;
  if (batch.commands.length >= BATCH_COMMANDS || batch.bytes >= BATCH_BYTES) sendBatch();
}

function sendBatch(): void {
  const { commands } = batch;
  if (commands.length === 0) return;
  batch = { commands: [], bytes: 0, looks: 0 };
  ask({ batch: commands });
}

function ask(question: Asked): string {
  sendBatch();
  parentPort!.postMessage(question);
  // Wait in a loop, because a late notification of the previous answer may wake this thread.
  while (Atomics.exchange(signals, Signal.answered, 0) === 0) Atomics.wait(signals, Signal.answered, 0);
  return receiveMessageOnPort(replies)!.message;
}

function run({ source, input, resp, mayBatch }: Job): JobEnd {
  const reply = new ReplyWriter(resp);
  const calls: ScriptCalls = {
    resp: 2,
    command: (argv) => ask({ argv, resp: calls.resp }),
    send: mayBatch ? addToBatch : undefined,
    check: (argv) => ask({ check: argv }),
    log: (level, text) => void ask({ level, text }),
  };
  try {
    engine.runSource(source, input, calls, reply);
    sendBatch();
    return { reply: reply.take() };
  } catch (thrown) {
    if (!(thrown instanceof ScriptTimeout)) throw thrown;
    const name = 'sha' in source ? source.sha : source.name;
    return { place: thrown.place === '' ? '' : ` script: ${name}, on @${thrown.place}.` };
  }
}

parentPort!.on('message', (job: Job) => parentPort!.postMessage(run(job)));
