// Decides whether the arguments of a command or transaction are too large.

import { Refusal } from '../../protocol/resp/index.js';
import { hasPeers, type ServerContext } from '../../services/call/index.js';
import type { ClientState, RequestSize } from '../../services/client/index.js';
import type { CommandRow } from '../../services/table/index.js';
import { COPIES, heapRoomBytes, memoryLimitOf, requestBytes } from '../../settings/config/index.js';

/** The heap bytes for a key, and for an element or score. A cluster also encodes, sends and decodes each. */
const ON_ONE_NODE = { key: 650, element: 300 };
const IN_A_CLUSTER = { key: 1500, element: 500 };
/** The heap bytes for an argument that is only held or passed on. */
const HELD_ARGUMENT = 100;
/** A command's name, one key and one value are charged only for their bytes. */
const FREE_ARGUMENTS = 3;
/** A loaded file or a followed Redis cannot send less at once, so it may use the node's reserves. */
const IMPORT_FACTOR = 2;

export const NO_SIZE: RequestSize = { bytes: 0, objects: 0, needed: 0 };

/** The memory of arguments that are only held: their bytes, a string's header and a pointer for each. */
export function argumentBytes(argv: readonly string[], overhead = 24): number {
  let bytes = 0;
  for (let i = 0; i < argv.length; i++) bytes += argv[i].length + overhead;
  return bytes;
}

/** Returns the size of a command, added to that of the commands `before` it in its transaction. */
export function commandMemory(
  server: ServerContext,
  row: CommandRow,
  argv: readonly string[],
  isQueued: boolean,
  before = NO_SIZE,
): RequestSize {
  const bytes = argumentBytes(argv, 0);
  const staged = isQueued || row.spec.valueAt === undefined ? 0 : argv[row.spec.valueAt].length;
  // If the keys go up to the last arguments, as in MGET, `objectsOf` has charged for them.
  const keys = row.hasKeys && !row.oneKey && row.spec.keys.last >= 0 ? row.keysOf(argv, 0).length : 0;
  const objects = objectsOf(server, row, argv.length, isQueued, keys);
  return sum(before, row, objects, bytes, staged);
}

/** Like `commandMemory`, for a command of which only the name and the sizes are known. */
export function unreadMemory(
  server: ServerContext,
  { transaction }: ClientState,
  name: string,
  count: number,
  bytes: number,
): RequestSize {
  const row = server.table.names.find([name]) ?? server.table.none;
  const staged = transaction.active || row.spec.valueAt === undefined ? 0 : bytes;
  return sum(transaction.memory, row, objectsOf(server, row, count, transaction.active), bytes, staged);
}

/**
 * Returns a length above which the client's next command is certainly refused, and need not be kept, or -1 if
 * it has too many arguments.
 */
export function mostArgumentBytes(
  server: ServerContext,
  client: ClientState,
  name: string,
  count: number,
): number {
  const [empty, long] = [0, 2 ** 30].map((bytes) => unreadMemory(server, client, name, count, bytes));
  if (argumentsRefusal(server, client, empty) !== null) return -1;
  return Math.ceil((2 ** 30 * (mostBytes(server, client) - empty.needed)) / (long.needed - empty.needed));
}

/** Returns the error line if arguments of this size do not fit into memory, and otherwise null. */
export function argumentsRefusal(
  server: ServerContext,
  client: ClientState,
  size: RequestSize,
): string | null {
  const heap = heapRoomBytes(server.settings.values) * factorOf(client);
  return size.needed <= mostBytes(server, client) && size.objects <= heap
    ? null
    : tooLargeLine(server, client, size);
}

export function tooLargeLine(
  server: ServerContext,
  client: ClientState,
  { bytes, needed }: RequestSize,
): string {
  const most = mostBytes(server, client);
  const heap = `the heap of Node.js (--max-old-space-size) has only ${heapRoomBytes(server.settings.values)} bytes for it`;
  return new Refusal(
    `ERR this ${client.transaction.active ? 'transaction' : 'command'} of ${bytes} bytes needs about ${Math.ceil(needed)} bytes of memory, and ${needed > most ? limitText(server, most) : heap}: send less at once`,
  ).message;
}

/** The part of an error message that says how much memory `memory-limit` leaves for one request. */
export function limitText({ settings: { values } }: ServerContext, most = requestBytes(values)): string {
  return `memory-limit ${memoryLimitOf(values)} leaves ${most} for one request`;
}

const factorOf = ({ isLoader, followRun }: ClientState): number =>
  isLoader || followRun !== 0 ? IMPORT_FACTOR : 1;

const mostBytes = ({ settings }: ServerContext, client: ClientState): number =>
  requestBytes(settings.values) * factorOf(client);

function sum(
  before: RequestSize,
  row: CommandRow,
  objects: number,
  bytes: number,
  staged: number,
): RequestSize {
  const each = carriesKeys(row) ? COPIES.argument : COPIES.value;
  const copies = (bytes - staged) * each + staged * COPIES.staged;
  return {
    bytes: before.bytes + bytes,
    objects: before.objects + objects,
    needed: before.needed + objects + copies,
  };
}

function objectsOf(
  server: ServerContext,
  row: CommandRow,
  count: number,
  isQueued: boolean,
  keys = 0,
): number {
  const { key, element } = hasPeers(server) ? IN_A_CLUSTER : ON_ONE_NODE;
  const { last, step } = row.spec.keys;
  // In a cluster, MSET and the like run in pieces if they do not fit into one step.
  const isOnlyHeld = !carriesKeys(row) || (!isQueued && hasPeers(server) && row.joinsBy !== undefined);
  const each = isOnlyHeld ? HELD_ARGUMENT : last < 0 ? key / step : element;
  return (keys + Number(isQueued)) * key + Math.max(0, count - FREE_ARGUMENTS) * each;
}

/** Whether the command may have keys, either itself or through a subcommand or the command inside KV.AT. */
function carriesKeys({ hasKeys, subcommands, spec }: CommandRow): boolean {
  return hasKeys || subcommands.length > 0 || spec.carries === 'arguments';
}
