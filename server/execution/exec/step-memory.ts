// Estimates the memory that a step needs for its keys. The leader needs the most, so the figures are the leader's.

import { ClusterLevel } from '../../../cluster/ring/index.js';
import { type KeyRecord, LargeVersion, SingleRecord } from '../../../storage/values/index.js';
import { Refusal } from '../../connections/resp/index.js';
import { commandBytes, requestBytes, SMALL_STEP_KEYS } from '../../settings/config/index.js';
import { hasPeers, type ServerContext } from '../call/index.js';
import { limitText } from './request-memory.js';

/** A key takes this much beside its texts: its command, cache entry, records, reply and part of the proposal. */
const KEY_BYTES = 1500;
/** A text is in the request or reply, in the message that carries it, and in the record. */
const TEXT_COPIES = 3;
/** A long value that travels between nodes is also joined with the others, and copied into a frame for each peer. */
const SENT_VALUE_COPIES = 6;
/** An argument counts as this much longer, for the header of its string. */
const ARGUMENT_BYTES = 16;
/** A large collection counts as a text of this length. `WorkingSet` counts its elements when they are used. */
const LARGE_COLLECTION_BYTES = 1024;

export function argumentBytes(argv: readonly string[]): number {
  return argv.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, 0);
}

/** The bytes that are in memory while the record is. */
export function loadedBytes(record: KeyRecord | null | undefined): number {
  if (record instanceof SingleRecord) return record.payload.length;
  let bytes = 0;
  for (const version of record?.siblings ?? [])
    bytes += version instanceof LargeVersion ? LARGE_COLLECTION_BYTES : version.payload.length;
  return bytes;
}

/** Sums the values of a list of keys that grows while a request runs. */
export class LoadedValues {
  private bytes = 0;
  private counted = 0;

  sumOf(keys: readonly { readonly record: KeyRecord | null | undefined }[]): number {
    for (; this.counted < keys.length; this.counted++) this.bytes += loadedBytes(keys[this.counted].record);
    return this.bytes;
  }
}

/** The memory of stored values or replies of this length, with their copies. */
export function valueMemory(server: ServerContext, valueBytes: number): number {
  return valueBytes * (hasPeers(server) ? SENT_VALUE_COPIES : TEXT_COPIES);
}

/** Why a request may not hold stored values or replies of this length at once; null: it may. */
export function valuesRefusal(
  server: ServerContext,
  valueBytes: number,
  needed = valueMemory(server, valueBytes),
): Refusal | null {
  if (needed <= requestBytes(server.settings.values)) return null;
  return new Refusal(
    `ERR this needs at least ${needed} bytes of memory for ${valueBytes} bytes of values, and ${limitText(server)}: use fewer keys at once`,
  );
}

/** The memory that counts against `max-command-memory`. `textBytes`: of the arguments and the stored values. */
export function stepBytes(keys: number, textBytes: number): number {
  return keys <= SMALL_STEP_KEYS ? 0 : Math.ceil(keys * KEY_BYTES + textBytes * TEXT_COPIES);
}

/** Whether some member's version would take a node for dead while that node works on a large step. */
export function hasOlderPeers(server: ServerContext): boolean {
  return hasPeers(server) && server.topology()!.clusterLevel < ClusterLevel.LargeSteps;
}

/** Why a step of this size may not run; null: it may. */
export function sizeRefusal(server: ServerContext, keys: number, textBytes: number): Refusal | null {
  if (keys <= SMALL_STEP_KEYS) return null;
  const needed = stepBytes(keys, textBytes);
  const most = commandBytes(server.settings.values);
  if (needed <= most) return null;
  return new Refusal(
    `ERR this needs at least ${needed} bytes of memory for ${keys} keys, and max-command-memory is ${most}: use fewer keys at once`,
  );
}

/** The same for a step that goes through a register. */
export function registerRefusal(server: ServerContext, keys: number, textBytes: number): Refusal | null {
  if (keys <= SMALL_STEP_KEYS || !hasOlderPeers(server)) return sizeRefusal(server, keys, textBytes);
  return new Refusal(
    `ERR more than ${SMALL_STEP_KEYS} keys in one linearizable operation, before all nodes are upgraded`,
  );
}
