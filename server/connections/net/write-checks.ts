// Decides which commands `maxmemory`, `min-replicas-to-write` and CLIENT PAUSE WRITE apply to. The client's
// node checks this once, before the command begins, so a change of these conditions does not stop a command,
// transaction or script half-way.
import { ClusterLevel } from '../../../cluster/ring/index.js';
import {
  asksForReplicas,
  hasPeers,
  haveTooFewReplicas,
  type ServerContext,
} from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import { needsMemory } from '../../services/scripts/index.js';
import type { CommandRow } from '../../services/table/index.js';

interface Command {
  readonly row: CommandRow;
  readonly argv: readonly string[];
}

/**
 * Whether `maxmemory` refuses the command. It does so as soon as any one node of the cluster is full, because
 * a script or a cross-slot transaction may write to any node.
 */
export function isOutOfMemory(command: Command, client: ClientState, server: ServerContext): boolean {
  if (!server.memory.isOverBound || client.isLoader) return false;
  return carriedBy(command, client, server).some((one) =>
    one.row.isScript ? needsMemory(flagsOf(one, server)) : one.row.spec.flags.includes('denyoom'),
  );
}

/**
 * Whether `min-replicas-to-write` refuses the command. A script without flags may start, and its writes are
 * refused one by one (`ScriptCaller`), unless a member is too old for that.
 */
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
    (one) => mayWrite(one, server) || one.row.spec.publishes || one.row.spec.pausesAsWrite,
  );
}

/** Returns the commands inside an EXEC or KV.AT, or else the command itself. */
export function carriedBy(
  command: Command,
  client: ClientState,
  { table }: ServerContext,
): readonly Command[] {
  const { carries } = command.row.spec;
  if (carries === 'queue') return client.transaction.commands;
  if (carries === undefined) return [command];
  const argv = command.argv.slice(2);
  const row = table.find(argv);
  return row?.arityFits(argv.length) ? [{ row, argv }] : [];
}

function mayWrite(command: Command, server: ServerContext): boolean {
  return command.row.isWrite && !(command.row.isScript && flagsOf(command, server)?.has('no-writes'));
}

function flagsOf({ row, argv }: Command, { scripts }: ServerContext): ReadonlySet<string> | null {
  return scripts.flagsOf(row.spec.name, argv[1]);
}
