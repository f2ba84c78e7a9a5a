import {
  type CommandHandlerContext,
  ONE_KEY,
  sliceableTextOfStringValue,
} from '../../command-table/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import { CuckooFilter } from './filter.js';
import { CUCKOO_FILTER, type CuckooHeader } from './layout.js';

const ROW = { keys: ONE_KEY, since: '8.0.0', group: 'cf' } as const;
export const CUCKOO_WRITE_SPEC = { ...ROW, flags: ['write', 'denyoom', 'module'] } as const;
export const CUCKOO_DELETE_SPEC = {
  ...ROW,
  flags: ['write', 'module', 'fast'],
  mayPause: () => true,
} as const;
export const CUCKOO_READ_SPEC = {
  ...ROW,
  flags: ['readonly', 'module', 'fast'],
  hasShortReply: true,
} as const;

export const CUCKOO_EXISTS_ERROR = 'ERR item exists';

/** Opens the filter of the command's key. Returns undefined if the key is missing. */
export function openCuckooFilter(call: CommandHandlerContext): CuckooFilter | undefined {
  const value = call.readKind(call.argv[1], CUCKOO_FILTER);
  return value && new CuckooFilter(sliceableTextOfStringValue(value), call.meterOf(call.argv[1]));
}

/** Like `openCuckooFilter`, for the commands that in Redis take a key of another type for a missing one. */
export function openCuckooIgnoringWrongType(call: CommandHandlerContext): CuckooFilter | undefined {
  const value = call.readAny(call.argv[1]);
  if (value?.type !== CUCKOO_FILTER) return undefined;
  return new CuckooFilter(sliceableTextOfStringValue(value), call.meterOf(call.argv[1]));
}

export function failCuckooNotFound(): never {
  throw new CommandError('ERR not found');
}

export function createCuckooFilter(call: CommandHandlerContext, header: CuckooHeader): CuckooFilter {
  return new CuckooFilter('', call.meterOf(call.argv[1]), header);
}

export function storeCuckooFilterInKey(
  call: CommandHandlerContext,
  filter: CuckooFilter,
  patches = filter.patches(),
): void {
  if (patches.length > 0) call.patchKind(call.argv[1], CUCKOO_FILTER, patches, filter.length);
}
