import { slotOf } from '../../cluster/ring/index.js';
import type { ServerContext } from '../call/index.js';
import type { ClientState } from '../client/index.js';
import type { CommandRow, KeyRef } from '../table/index.js';

export const NO_REPLICAS = 'NOREPLICAS Not enough good replicas to write.';

/**
 * `min-replicas-to-write`: whether the command may write a key that has too few live replicas beside the first, which stands for Redis's
 * primary. A script is judged before it runs, so that none is refused half-way.
 */
export function lacksReplicas(
  row: CommandRow,
  argv: readonly string[],
  client: ClientState,
  server: ServerContext,
): boolean {
  const { minReplicasToWrite, minReplicasMaxLag } = server.settings.values;
  if (minReplicasToWrite === 0 || minReplicasMaxLag === 0) return false;
  const topology = server.topology();
  const keys = writtenKeys(row, argv, client, server);
  if (topology === null || keys === null) return false;
  const isShort = (members: Iterable<number>): boolean => {
    const live = [...members].filter((member) => topology.alive[member] === 1);
    return Math.min(live.length, topology.n) <= minReplicasToWrite;
  };
  if (keys.length === 0) return isShort([topology.self, ...topology.peers]);
  const slots = new Set(keys.map(({ key }) => slotOf(key)));
  return [...slots].some((slot) => isShort(topology.sources(slot)));
}

/** null: it is no write. */
function writtenKeys(
  row: CommandRow,
  argv: readonly string[],
  client: ClientState,
  server: ServerContext,
): readonly KeyRef[] | null {
  const { transaction, db } = client;
  if (row.spec.name === 'exec') return transaction.writes ? transaction.keys : null;
  const inner = row.spec.name === 'kv.at' ? argv.slice(2) : argv;
  const target = inner === argv ? row : server.table.find(inner);
  if (!target?.isWrite || !target.arityFits(inner.length)) return null;
  return target.hasKeys ? target.keysOf(inner, db) : [];
}
