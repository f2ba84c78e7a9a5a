import type { Clock, Random } from '../../../cluster/environment.js';
import { type Scripts, ScriptTimeout } from '../../../server/scripts/index.js';
import type { Asked, Job, JobEnd, ScriptThread } from '../../../server/scripts/lua-thread.js';

/** Runs each argument as a command. It finds the keys that it was not told of only while it runs. */
export const SCRIPT = `
  local replies = {}
  for i, line in ipairs(ARGV) do
    local words = {}
    for word in line:gmatch('%S+') do words[#words + 1] = word end
    replies[i] = redis.call(unpack(words))
  end
  return replies`;
/** The same script, which always uses up its turn. */
export const LONG_SCRIPT = `${SCRIPT} -- takes long`;

/** A long script computes for so long at most before each command, ms. */
const COMPUTES_MS = 60;

/**
 * Simulated time stands still while Lua runs, so `LONG_SCRIPT` is declared long. From there on the server's
 * own code runs it, but for the thread.
 */
export function simulateLongScripts(scripts: Scripts, clock: Clock, random: Random): void {
  const run = scripts.run.bind(scripts);
  scripts.run = (program, ...rest) => {
    if ('body' in program.source && program.source.body === LONG_SCRIPT) throw new ScriptTimeout('');
    run(program, ...rest);
  };
  scripts.long.startThread = () => new SimThread(clock, random);
}

/** Does what `LONG_SCRIPT` says, on the simulated clock. */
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
