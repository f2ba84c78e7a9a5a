import { largeOf } from '../../../storage/records/index.js';
import {
  type CommandCall,
  type Executor,
  mayReplyAtLength,
  RequestMemory,
  takesAnySize,
} from '../../execution/exec/index.js';
import type { ServerContext } from '../../services/call/index.js';
import { requestBytes, unmeasuredKeys } from '../../settings/config/index.js';
import { SHORT_READ_KEYS } from './admission.js';

/**
 * Approximate memory that a running command allocates. `ARGUMENT_BYTES` is added for each argument, which may
 * be a key or an element.
 */
const COMMAND_BYTES = 2048;
const ARGUMENT_BYTES = 256;
/** Memory overhead of one argument while its command waits to start. */
const STRING_BYTES = 32;
/**
 * Outside transactions, a command whose rough estimate exceeds this many bytes gets a full estimate, which
 * includes all copies of its data.
 */
const HEAVY_BYTES = 1024 * 1024;
/** The assumed size of a KEYS reply if no output limit is set. */
const UNLIMITED_LISTING_BYTES = 256 << 20;
/** The commands that can reply with the whole of a string. */
const WHOLE_STRINGS = new Set(['get', 'mget', 'getdel', 'getex', 'getset', 'set']);

/** Estimates the memory of a session's commands, for `Admission`. */
export class Weights {
  /** The memory of the most recently read command while it waits to start. */
  heldBytes = 0;
  /** The number of keys that the most recently read command reads. */
  readKeys = 0;
  /**
   * The memory of the most recently read command while it runs. For EXEC it includes the whole transaction.
   */
  private runningBytes = 0;
  /** The length of the last reply, which is the estimate for the next one. */
  private replyBytes = 0;

  /**
   * Estimates the memory of a newly read command. Returns an error line if a command above `HEAVY_BYTES`,
   * outside a transaction, needs more memory than one request may use. Otherwise returns null, as it always
   * does for a client that `takesAnySize` exempts.
   */
  take(call: CommandCall): string | null {
    const { row, argv, client, server } = call;
    this.heldBytes = 0;
    for (let i = 0; i < argv.length; i++) this.heldBytes += argv[i].length;
    this.runningBytes = COMMAND_BYTES + argv.length * ARGUMENT_BYTES + this.heldBytes;
    this.heldBytes += argv.length * STRING_BYTES;
    this.readKeys = keysReadBy(call);
    if (row.alone && row.spec.name === 'exec') {
      this.runningBytes += client.transaction.memory.needed;
      for (const queued of client.transaction.commands) this.readKeys += keysReadBy(queued);
    } else if (this.runningBytes > HEAVY_BYTES && !client.transaction.active) {
      const memory = new RequestMemory(server, false).add(row, argv);
      if (!memory.fits && !takesAnySize(client)) return memory.refusal;
      this.runningBytes = Math.max(this.runningBytes, memory.needed);
    }
    return null;
  }

  /**
   * Makes the most recently read command count as a read of very many keys, which run one at a time, if a
   * register or another node may have to build its reply whole from a long string. `ReplyRoom` cannot make
   * those wait. Only strings whose records this node has cached are noticed.
   */
  noticeLongStrings(call: CommandCall, executor: Executor): void {
    const { row, client, server } = call;
    const { node } = executor;
    if (!node.ready || node.topology.alone) return;
    const isLong =
      row.alone && row.spec.name === 'exec'
        ? client.transaction.commands.some((queued) => returnsLongString(queued, call.physical, executor))
        : (!row.oneKey || row.isWrite || call.serial) && returnsLongString(call, call.physical, executor);
    if (isLong) this.readKeys = Math.max(this.readKeys, unmeasuredKeys(server.settings.values) + 1);
  }

  answered(replyBytes: number): void {
    this.replyBytes = replyBytes;
  }

  /** Returns the estimated memory of the most recently read command, including its reply. */
  of({ server }: CommandCall): number {
    const unknown = this.readKeys > SHORT_READ_KEYS ? unknownReplyBytes(server, this.readKeys) : 0;
    return this.runningBytes + Math.max(this.replyBytes, unknown);
  }
}

/**
 * Whether the command is a GET of a long string in an unsharded cluster. It must not run as a step, even in a
 * pipeline, because a step's reply cannot be sent in slices.
 */
export function isLongGet(call: CommandCall, executor: Executor): boolean {
  const { node } = executor;
  if (call.row.spec.name !== 'get' || !node.ready || !node.topology.hasSteps) return false;
  return returnsLongString(call, call.physical, executor);
}

function returnsLongString(
  { row, argv, db }: Pick<CommandCall, 'row' | 'argv' | 'db'>,
  physical: readonly number[],
  executor: Executor,
): boolean {
  if (!WHOLE_STRINGS.has(row.spec.name) || !mayReplyAtLength(row, argv)) return false;
  const { store } = executor.coordinator;
  let bytes = 0;
  for (let i = row.oneKey ? 1 : argv.length - 1; i > 0; i--)
    bytes += largeOf(store.peek(physical[db], argv[i])?.record ?? null)?.chunks?.length ?? 0;
  return bytes > HEAVY_BYTES;
}

function keysReadBy({ row, argv }: Pick<CommandCall, 'row' | 'argv'>): number {
  if (!row.isRead) return 0;
  return row.spec.keys.last < 0 ? argv.length - 1 : 1;
}

/**
 * The memory to charge for a read whose values are of unknown length, so that all admitted reads fit even if
 * every value is long. Reads of very many keys take turns and are measured instead.
 */
function unknownReplyBytes({ settings: { values } }: ServerContext, keys: number): number {
  const most = unmeasuredKeys(values);
  return keys > most ? 0 : Math.floor((values.maxPendingWriteBytes * keys) / most);
}

/** How many KEYS may run at once. Each reply may grow to `client-output-buffer-limit`. */
export function mostListings({ settings: { values } }: ServerContext): number {
  const longest = values.clientOutputBufferLimit.normal.hard || UNLIMITED_LISTING_BYTES;
  return Math.max(1, Math.floor(requestBytes(values) / (2 * longest)));
}
