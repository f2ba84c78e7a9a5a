/** The program of a `LuaThread`. */
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { ReplyWriter } from '../resp/index.js';
import { LuaEngine, ScriptTimeout } from './lua/engine.js';
import type { ScriptCalls } from './lua/redis-library.js';
import { type Asked, type Job, type JobEnd, type Shared, Signal } from './lua-thread.js';

const { signals, replies } = workerData as Shared;
let looks = 0;
/** Its clock stands still until it is interrupted, and from then on every look finds the time over. */
const engine = new LuaEngine(
  () => (Atomics.load(signals, Signal.interrupted) === 0 ? 0 : 2 * ++looks),
  () => 1,
);

function ask(question: Asked): string {
  parentPort!.postMessage(question);
  // The notice of the answer before may come only now.
  while (Atomics.exchange(signals, Signal.answered, 0) === 0) Atomics.wait(signals, Signal.answered, 0);
  return receiveMessageOnPort(replies)!.message;
}

function run({ source, input, resp }: Job): JobEnd {
  const reply = new ReplyWriter(resp);
  const calls: ScriptCalls = {
    resp: 2,
    command: (argv) => ask({ argv, resp: calls.resp }),
    isCommand: (argv) => ask({ isCommand: argv }) !== '',
    log: (level, text) => void ask({ level, text }),
  };
  try {
    engine.runSource(source, input, calls, reply);
    return { reply: reply.take() };
  } catch (thrown) {
    if (!(thrown instanceof ScriptTimeout)) throw thrown;
    const name = 'sha' in source ? source.sha : source.name;
    return { place: thrown.place === '' ? '' : ` script: ${name}, on @${thrown.place}.` };
  }
}

parentPort!.on('message', (job: Job) => parentPort!.postMessage(run(job)));
