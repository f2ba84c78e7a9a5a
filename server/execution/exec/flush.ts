// FLUSHDB, FLUSHALL and SWAPDB as writes of a transaction or script. A flush that stands alone runs as a
// transaction of one command. Where no register orders all keys, its handler makes a cut (`cluster/flush`).

import type { Operation } from '../../../cluster/replication/index.js';
import { flushesInStep, type Level, ONLY_SHARD, QUORUM } from '../../../cluster/ring/index.js';
import { parseInt32 } from '../../protocol/formats/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { type ServerCall, slotsToFlush } from '../../services/call/index.js';
import type { QueuedCommand } from '../../services/client/index.js';
import type { Queue } from './call-codec.js';
import type { ExecHost } from './exec-host.js';

export const NO_FLUSH_STEP =
  'ERR FLUSHALL and FLUSHDB can run with other commands only in an unsharded cluster whose nodes all run 0.33 or later: send the flush separately';
export const SWAP_IN_CLUSTER = 'ERR SWAPDB is not allowed in cluster mode';
const STORED_AHEAD =
  'NOQUORUM a stored timestamp is more than max-clock-drift ahead of the clock: check time synchronisation; nothing was flushed';

/** Whether the command is a flush with valid arguments. */
export function erases({ row, argv }: QueuedCommand): boolean {
  return row.isFlush && row.spec.erases?.(argv) !== undefined;
}

export function isSwap({ row }: QueuedCommand): boolean {
  return row.name === 'swapdb';
}

/** Returns the stored databases that a SWAPDB leaves. They stay the same if its arguments are wrong. */
export function swapped(physical: readonly number[], { argv }: QueuedCommand): readonly number[] {
  const [a, b] = argv.slice(1).map((text) => parseInt32(text) ?? -1);
  if (physical[a] === undefined || physical[b] === undefined) return physical;
  return physical.with(a, physical[b]).with(b, physical[a]);
}

/** Whether the flushes of a client's transaction run atomically with its other writes. */
export function flushesInside(call: ServerCall, queued: Queue): boolean {
  const topology = call.server.topology();
  if (!queued.some(erases) || topology === null || !flushesInStep(topology)) return false;
  return !call.client.isOnClusterPort || !slotsToFlush(call).includes(0);
}

/** A request that writes nothing but its flushes needs no node that is down, whatever the client's level. */
export function levelOfFlush({ server }: ServerCall, queued: Queue, asked: Level): Level {
  const topology = server.topology()!;
  const isWhole = topology.liveReplicas(ONLY_SHARD) === topology.sizeOf(ONLY_SHARD);
  return isWhole || queued.some(({ row }) => row.hasKeys) ? asked : QUORUM;
}

/** Throws a `Refusal` if a flush cannot be a step here. The cluster may have changed since it was sent. */
export function expectFlushStep({ node }: ExecHost, operation: Operation): void {
  const isPlainInCluster = operation.isBegun && !operation.mayWait && !node.topology.alone;
  if (!flushesInStep(node.topology) || isPlainInCluster) throw new Refusal(NO_FLUSH_STEP);
}

/** Runs a flush on the operation, whose `index`th key is the flush key. */
export function runFlush(
  { server, coordinator }: ExecHost,
  operation: Operation,
  index: number,
  physical: readonly number[],
  { row, argv, db }: QueuedCommand,
): void {
  const dbs = row.spec.erases!(argv) === 'all' ? server.physicalDatabases() : [physical[db]];
  if (!coordinator.flush(operation, index, dbs)) throw new Refusal(STORED_AHEAD);
}
