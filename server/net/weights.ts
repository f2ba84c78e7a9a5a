import type { ServerContext } from '../call/index.js';
import { requestBytes, unmeasuredKeys } from '../config/index.js';
import { type CommandCall, RequestMemory, takesAnySize } from '../exec/index.js';

/** Roughly what a running command allocates for itself, and for each argument, which may be a key or an element. */
const COMMAND_BYTES = 2048;
const ARGUMENT_BYTES = 256;
/** What an argument takes beside its bytes while it waits. */
const STRING_BYTES = 32;
/** A heavier command weighs with all the copies that are made of it. */
const HEAVY_BYTES = 1024 * 1024;
/** Reads of a pipeline that start before any reply has shown how long the values are. */
const TRUSTED_READS = 16;

/** Estimates the memory of a session's commands, for `Admission`. */
export class Weights {
  /** The command that was read last, as it lies in memory until it starts. */
  heldBytes = 0;
  /** The same while it runs. An EXEC stands for its transaction. */
  private runningBytes = 0;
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
    if (row.alone && row.spec.name === 'exec') this.runningBytes += client.transaction.memory.needed;
    else if (this.runningBytes > HEAVY_BYTES && !client.transaction.active) {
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
    const isGuess = this.isBlind && underWay > TRUSTED_READS && row.isRead;
    return this.runningBytes + Math.max(this.replyBytes, isGuess ? unknownReplyBytes(server) : 0);
  }
}

/** With this weight, the reads that a node admits fit into its memory even if each finds a long record. */
function unknownReplyBytes({ settings: { values } }: ServerContext): number {
  return Math.floor(values.maxPendingWriteBytes / unmeasuredKeys(values));
}

/** How many KEYS may run at once. Each reply may grow to `client-output-buffer-limit`. */
export function mostListings({ settings: { values } }: ServerContext): number {
  const { hard } = values.clientOutputBufferLimit.normal;
  return hard === 0 ? 1 : Math.max(1, Math.floor(requestBytes(values) / (2 * hard)));
}
