import {
  type CommandHandlerContext,
  type MemoryMeter,
  ONE_KEY,
  sliceableTextOfStringValue,
} from '../../command-table/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import type { PausableSteps } from '../../values/data-types/index.js';
import { type MergedTDigest, T_DIGEST_TYPE_ID, TDigest } from './digest.js';

export const T_DIGEST_COMMAND_DEFAULTS = { keys: ONE_KEY, since: '8.0.0', group: 'tdigest' } as const;

/** The memory for merging a digest's buffer, in multiples of the stored length. */
const COPIES_TO_MERGE = 6;

export function failTDigest(text: string): never {
  throw new CommandError(`ERR T-Digest: ${text}`);
}

export function findTDigest(call: CommandHandlerContext, key: string): TDigest | undefined {
  const value = call.readKind(key, T_DIGEST_TYPE_ID);
  return value && new TDigest(sliceableTextOfStringValue(value));
}

export function requireTDigest(call: CommandHandlerContext, key = call.argv[1]): TDigest {
  return findTDigest(call, key) ?? failTDigest('key does not exist');
}

/** Merges the buffer for this command alone. The stored value stays as it is. */
export function tDigestWithBufferMerged(meter: MemoryMeter, digest: TDigest): PausableSteps<MergedTDigest> {
  meter.expect(COPIES_TO_MERGE * digest.payload.length);
  return digest.merging();
}
