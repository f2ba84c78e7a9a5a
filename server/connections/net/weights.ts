import type { ServerContext } from '../../execution/call/index.js';
import { type CommandCall, RequestMemory, takesAnySize } from '../../execution/exec/index.js';
import { requestBytes, unmeasuredKeys } from '../../settings/config/index.js';

/** Roughly what a running command allocates for itself, and for each argument, which may be a key or an element. */
const COMMAND_BYTES = 2048;
const ARGUMENT_BYTES = 256;
/** What an argument takes beside its bytes while it waits. */
const STRING_BYTES = 32;
/** A heavier command weighs with all the copies that are made of it. */
const HEAVY_BYTES = 1024 * 1024;
/** A session may read so many keys at once without a sign of how long their values are. */
const TRUSTED_READS = 16;
/** The reply to KEYS is taken to be this long where nothing limits it. */
const UNLIMITED_LISTING_BYTES = 256 << 20;

/** Estimates the memory of a session's commands, for `Admission`. */
export class Weights {
  /** The command that was read last, as it lies in memory until it starts. */
  heldBytes = 0;
  /** The same while it runs. An EXEC stands for its transaction. */
  private runningBytes = 0;
  private readKeys = 0;
  /** The next reply is taken to be as long as the last. */
  private replyBytes = 0;
  /** No command has ended since the session was last at rest. */
  private isBlind = true;

  /** Weighs a command that has been read. Returns an error line if it does not fit into `memory-limit`. */
  take(call: CommandCall, underWay: number): string | null {
    const { row, argv, client, server } = call;
    if (underWay === 1) this.isBlind = true;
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

  answered(replyBytes: number): void {
    this.replyBytes = replyBytes;
    this.isBlind = false;
  }

  /** Of the command that was read last, with its reply. */
  of({ row, server }: CommandCall, underWay: number): number {
    const isBlindRead = this.isBlind && underWay > TRUSTED_READS && row.isRead;
    const unknown =
      this.readKeys > TRUSTED_READS || isBlindRead ? unknownReplyBytes(server, this.readKeys) : 0;
    return this.runningBytes + Math.max(this.replyBytes, unknown);
  }
}

function keysReadBy({ row, argv }: Pick<CommandCall, 'row' | 'argv'>): number {
  if (!row.isRead) return 0;
  return row.spec.keys.last < 0 ? argv.length - 1 : 1;
}

/** With this weight, the reads that a node admits fit into its memory even if each key has a long record. More keys are measured. */
function unknownReplyBytes({ settings: { values } }: ServerContext, keys: number): number {
  const most = unmeasuredKeys(values);
  return keys > most ? 0 : Math.floor((values.maxPendingWriteBytes * keys) / most);
}

/** How many KEYS may run at once. Each reply may grow to `client-output-buffer-limit`. */
export function mostListings({ settings: { values } }: ServerContext): number {
  const longest = values.clientOutputBufferLimit.normal.hard || UNLIMITED_LISTING_BYTES;
  return Math.max(1, Math.floor(requestBytes(values) / (2 * longest)));
}
