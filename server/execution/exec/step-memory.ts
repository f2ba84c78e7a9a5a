// Estimates the memory that a step needs for its keys. The figures are for the leader, which needs the most.

import { ClusterLevel } from '../../../cluster/ring/index.js';
import { type KeyRecord, LargeVersion, SingleRecord } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { hasPeers, type ServerContext } from '../../services/call/index.js';
import { COPIES, commandBytes, requestBytes, SMALL_STEP_KEYS } from '../../settings/config/index.js';
import { limitText } from './request-memory.js';

/**
 * Memory per key in addition to its name and value: its command, cache entry, records, reply and share of the
 * proposal.
 */
const KEY_BYTES = 1500;
/** The same for a key that is not proposed: its cache entry, and its place in the run. */
const READ_KEY_BYTES = 500;
/**
 * A large collection or a string stored in chunks counts as a value of this many bytes. `WorkingSet` counts
 * its contents when they are used.
 */
const LARGE_COLLECTION_BYTES = 1024;

/** The bytes of values that a loaded record keeps in memory. */
export function loadedBytes(record: KeyRecord | null | undefined): number {
  if (record instanceof SingleRecord) return record.payload.length;
  let bytes = 0;
  for (const version of record?.siblings ?? [])
    bytes += version instanceof LargeVersion ? LARGE_COLLECTION_BYTES : version.payload.length;
  return bytes;
}

/** Keeps a running total of the value bytes of a list of keys that grows while a request runs. */
export class LoadedValues {
  private bytes = 0;
  private counted = 0;

  sumOf(keys: readonly { readonly record: KeyRecord | null | undefined }[]): number {
    for (; this.counted < keys.length; this.counted++) this.bytes += loadedBytes(keys[this.counted].record);
    return this.bytes;
  }
}

/**
 * Returns a refusal if values or replies of this length exceed the memory limit of one request, and otherwise
 * null.
 */
export function valuesRefusal(
  server: ServerContext,
  valueBytes: number,
  needed = valueBytes * COPIES.value,
): Refusal | null {
  if (needed <= requestBytes(server.settings.values)) return null;
  return new Refusal(
    `ERR this needs at least ${needed} bytes of memory for ${valueBytes} bytes of values, and ${limitText(server)}: use fewer keys at once`,
  );
}

/**
 * The memory of a step that counts against `max-command-memory`, or 0 if it has at most `SMALL_STEP_KEYS`
 * keys. `textBytes` is the size of its arguments and stored values. Only `proposed` of the keys go to the
 * other replicas.
 */
export function stepBytes(keys: number, textBytes: number, proposed = keys): number {
  if (keys <= SMALL_STEP_KEYS) return 0;
  return Math.ceil(proposed * KEY_BYTES + (keys - proposed) * READ_KEY_BYTES + textBytes * COPIES.value);
}

/**
 * Whether a member runs an older version, which would declare a node dead while that node works on a large
 * step.
 */
export function hasOlderPeers(server: ServerContext): boolean {
  return hasPeers(server) && server.topology()!.clusterLevel < ClusterLevel.LargeSteps;
}

/**
 * Returns a refusal if a request has more than `SMALL_STEP_KEYS` keys and exceeds `max-command-memory`, and
 * otherwise null.
 */
export function sizeRefusal(
  server: ServerContext,
  keys: number,
  textBytes: number,
  proposed = keys,
): Refusal | null {
  if (keys <= SMALL_STEP_KEYS) return null;
  const needed = stepBytes(keys, textBytes, proposed);
  const most = commandBytes(server.settings.values);
  if (needed <= most) return null;
  return new Refusal(
    `ERR this needs at least ${needed} bytes of memory for ${keys} keys, and max-command-memory is ${most}: use fewer keys at once`,
  );
}

/**
 * Like `sizeRefusal`, for a request that goes through a register. It also refuses large steps while a member
 * is too old for them.
 */
export function registerRefusal(
  server: ServerContext,
  keys: number,
  textBytes: number,
  proposed = keys,
): Refusal | null {
  if (keys <= SMALL_STEP_KEYS || !hasOlderPeers(server))
    return sizeRefusal(server, keys, textBytes, proposed);
  return new Refusal(
    `ERR more than ${SMALL_STEP_KEYS} keys in one linearizable operation are not allowed until all nodes are upgraded`,
  );
}
