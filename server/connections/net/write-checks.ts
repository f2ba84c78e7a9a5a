// Which commands `maxmemory`, `min-replicas-to-write` and CLIENT PAUSE WRITE apply to. The client's node alone decides
// that, before anything has begun, so no command, transaction or script is refused half-way.
import { ClusterLevel } from '../../../cluster/ring/index.js';
import {
  asksForReplicas,
  hasPeers,
  haveTooFewReplicas,
  type ServerContext,
} from '../../execution/call/index.js';
import type { CommandRow } from '../../execution/table/index.js';
import { needsMemory } from '../../scripts/index.js';
import type { ClientState } from '../client/index.js';

interface Command {
  readonly row: CommandRow;
  readonly argv: readonly string[];
}

/** Redis sends these to its replicas, though they are no writes. */
const REPLICATED: ReadonlySet<string> = new Set(['publish', 'spublish', 'pfcount']);

/** Any full member counts: a script, or a transaction over several slots, may write to each of them. */
export function isOutOfMemory(command: Command, client: ClientState, server: ServerContext): boolean {
  if (!server.memory.isOverBound || client.isLoader) return false;
  return carriedBy(command, client, server).some((one) =>
    one.row.isScript ? needsMemory(flagsOf(one, server)) : one.row.spec.flags.includes('denyoom'),
  );
}

/** A script without flags may begin, and each of its writes is refused (`ScriptCaller`). Older nodes cannot do that. */
export function lacksReplicas(command: Command, client: ClientState, server: ServerContext): boolean {
  if (!asksForReplicas(server)) return false;
  const hasOlderNodes = hasPeers(server) && server.topology()!.clusterLevel < ClusterLevel.Progress;
  const commands = carriedBy(command, client, server);
  const isWrite = (one: Command): boolean =>
    mayWrite(one, server) && (!one.row.isScript || hasOlderNodes || flagsOf(one, server) !== null);
  if (!commands.some(isWrite)) return false;
  return haveTooFewReplicas(
    commands.flatMap(({ row, argv }) => (row.hasKeys ? row.keysOf(argv, client.db) : [])),
    server,
  );
}

/** Whether CLIENT PAUSE WRITE holds the command. */
export function mayReplicate(command: Command, client: ClientState, server: ServerContext): boolean {
  return carriedBy(command, client, server).some(
    (one) => mayWrite(one, server) || REPLICATED.has(one.row.spec.name),
  );
}

/** The command itself, or the commands inside EXEC or KV.AT. */
function carriedBy(command: Command, client: ClientState, { table }: ServerContext): readonly Command[] {
  const { name } = command.row.spec;
  if (name === 'exec') return client.transaction.commands;
  if (name !== 'kv.at') return [command];
  const argv = command.argv.slice(2);
  const row = table.find(argv);
  return row?.arityFits(argv.length) ? [{ row, argv }] : [];
}

function mayWrite(command: Command, server: ServerContext): boolean {
  const { isWrite, isScript, spec } = command.row;
  return isScript
    ? isWrite && !flagsOf(command, server)?.has('no-writes')
    : isWrite || spec.flags.includes('write');
}

function flagsOf({ row, argv }: Command, { scripts }: ServerContext): ReadonlySet<string> | null {
  return scripts.flagsOf(row.spec.name, argv[1]);
}
