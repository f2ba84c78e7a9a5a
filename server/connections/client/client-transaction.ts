import type { Failure } from '../../../cluster/rpc/index.js';
import type { Call, CommandRow, KeyRef } from '../../execution/table/index.js';
import type { Denial } from '../../settings/acl/index.js';
import type { ReplyBytes } from '../resp/index.js';

export interface QueuedCommand {
  readonly argv: readonly string[];
  readonly row: CommandRow;
  readonly db: number;
  /** A script calls it, or it repeats what a long script has done. */
  readonly isOfScript?: true;
}

export interface WatchedKey extends KeyRef {
  /** `fingerprint` when it was watched. */
  readonly state: string;
}

/** A failure, null when a watched key had changed, or a reply per command. */
export type ExecOutcome = Failure | null | readonly ReplyBytes[];
/** `reports`: one for each script, if it has run for a caller who needs them. */
export type ExecDone = (outcome: ExecOutcome, reports?: readonly ScriptReport[]) => void;

/** What the client's node learns of a script beside its reply. */
export interface ScriptReport {
  /** Its calls, for MONITOR. */
  readonly shown: readonly string[];
  /** The keys that it has read, for CLIENT TRACKING. */
  readonly reads: readonly string[];
  /** The calls that its user had no right to, for ACL LOG. */
  readonly denials: readonly Denial[];
}

/** The memory that a command or transaction needs. A `row` is undefined for an unknown command. */
export interface RequestSize {
  readonly needed: number;
  /** The error line for a request that does not fit. */
  readonly refusal: string;
  /** Its figures with one more command, of `count` arguments with `bytes` in all. */
  with(row: CommandRow | undefined, count: number, bytes: number): RequestSize;
  /** The bytes that one more command of `count` arguments may have; below 0: the arguments are too many. */
  bytesLeft(row: CommandRow | undefined, count: number): number;
}

/**
 * MULTI and WATCH of one client. The executor carries them out, and takes only calls that it has made itself.
 */
export interface ClientTransaction {
  readonly active: boolean;
  /** Those that are queued. */
  readonly commands: readonly QueuedCommand[];
  /** Whether a queued command is a write. */
  readonly writes: boolean;
  /** About what the queued commands take in memory. */
  readonly bytes: number;
  /** Of the request that the client's next command belongs to: the transaction, or an empty one. */
  readonly memory: RequestSize;
  readonly watched: readonly KeyRef[];
  /** Of all queued commands. */
  readonly keys: readonly KeyRef[];
  /** False inside a transaction already begun. */
  begin(): boolean;
  /** Whether the command is to be queued instead of run. */
  takes(row: CommandRow): boolean;
  /** Returns an error line if the transaction no longer fits into `memory-limit`. */
  queue(argv: readonly string[], row: CommandRow): string | null;
  /**
   * Drops what is queued, since it does not fit into memory. EXEC will give this reason, which is returned.
   */
  refuse(reason: string): string;
  /** An error while queueing: EXEC will refuse. */
  spoil(): void;
  /** An EXEC that is not even run ends the transaction; the error it is answered with. */
  abort(objection: string): string;
  /** Forgets queued commands and watched keys. */
  discard(): void;
  /** `call` is the WATCH and is answered now or later. */
  watch(call: Call): void;
  unwatch(): void;
  readsWatchedKey(row: CommandRow, argv: readonly string[]): boolean;
  /** Runs what was queued; `call` is the EXEC and is answered now or later. */
  exec(call: Call): void;
  /** Runs other commands than the queued ones as a transaction. */
  place(call: Call, queued: readonly QueuedCommand[], watches: readonly WatchedKey[], done: ExecDone): void;
}
