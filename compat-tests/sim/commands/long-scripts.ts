import type { Clock, Random } from '../../../cluster/environment.js';
import { type Scripts, ScriptTimeout } from '../../../server/scripts/index.js';
import type { Asked, Job, JobEnd, ScriptThread } from '../../../server/scripts/lua-thread.js';

/**
 * A Lua script that runs each argument as a command. The server learns of undeclared keys only while it runs.
 */
export const SCRIPT = `
  local replies = {}
  for i, line in ipairs(ARGV) do
    local words = {}
    for word in line:gmatch('%S+') do words[#words + 1] = word end
    replies[i] = redis.call(unpack(words))
  end
  return replies`;
/** A variant of `SCRIPT` that the simulator always treats as exceeding the main thread's time limit. */
export const LONG_SCRIPT = `${SCRIPT} -- takes long`;

/** Longest time that a long script computes before each command, in ms. */
const COMPUTES_MS = 60;

/**
 * Makes `LONG_SCRIPT` time out on the main thread, which no script does by itself because simulated time
 * stands still while Lua runs. The server's real code then runs it as a long script, on a simulated thread.
 */
export function simulateLongScripts(scripts: Scripts, clock: Clock, random: Random): void {
  const run = scripts.run.bind(scripts);
  scripts.run = (program, ...rest) => {
    if ('body' in program.source && program.source.body === LONG_SCRIPT) throw new ScriptTimeout('');
    run(program, ...rest);
  };
  scripts.long.startThread = () => new SimThread(clock, random);
}

/**
 * A stand-in for the Lua thread. It runs the commands of `LONG_SCRIPT` with random delays on the simulated
 * clock.
 */
class SimThread implements ScriptThread {
  constructor(
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  async run({ input }: Job, serve: (asked: Asked) => Promise<string>): Promise<JobEnd> {
    let replies = `*${input.args.length}\r\n`;
    for (const line of input.args) {
      await new Promise<void>((resolve) =>
        this.clock.setTimer(COMPUTES_MS * this.random.next() ** 2, resolve),
      );
      const reply = await serve({ argv: line.split(' '), resp: 2 });
      if (reply.startsWith('-')) return { reply };
      replies += reply;
    }
    return { reply: replies };
  }

  // No simulated client kills a script.
  interrupt(): void {}
  async close(): Promise<void> {}
}
