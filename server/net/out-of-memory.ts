import type { ServerContext } from '../call/index.js';
import type { ClientState } from '../client/index.js';
import { needsMemory } from '../scripts/index.js';
import type { CommandRow } from '../table/index.js';

interface Command {
  readonly row: CommandRow;
  readonly argv: readonly string[];
}

/**
 * Whether the command gets Redis's `OOM` error. The client's node alone decides that, before anything has begun, so no command, transaction or script
 * is refused half-way. Any full member counts: a script, or a transaction over several slots, may write to each of them.
 */
export function isOutOfMemory(command: Command, client: ClientState, server: ServerContext): boolean {
  if (!server.memory.isOverBound || client.isLoader) return false;
  const { name } = command.row.spec;
  if (name === 'exec') return client.transaction.commands.some((queued) => mayGrow(queued, server));
  if (name !== 'kv.at') return mayGrow(command, server);
  const argv = command.argv.slice(2);
  const row = server.table.find(argv);
  return row?.arityFits(argv.length) === true && mayGrow({ row, argv }, server);
}

function mayGrow({ row, argv }: Command, { scripts }: ServerContext): boolean {
  return row.isScript
    ? needsMemory(scripts.flagsOf(row.spec.name, argv[1]))
    : row.spec.flags.includes('denyoom');
}
