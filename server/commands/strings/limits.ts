import { constants } from 'node:buffer';
import type { ServerCall } from '../../execution/call/index.js';
import type { Call } from '../../execution/table/index.js';

const REDIS_DEFAULT = 512 * 1024 * 1024;

/** `proto-max-bulk-len`; Redis's default where a call has no server behind it. */
export function maxBulkBytes(call: Call): number {
  return (call as Partial<ServerCall>).server?.settings.values.protoMaxBulkLen ?? REDIS_DEFAULT;
}

/** How long a value may be: V8's longest string is 24 bytes short of Redis's default limit. */
export function maxValueBytes(call: Call): number {
  return Math.min(constants.MAX_STRING_LENGTH, maxBulkBytes(call));
}

export function isTooLong(call: Call, length: number): boolean {
  return length > maxValueBytes(call);
}

export const TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';
