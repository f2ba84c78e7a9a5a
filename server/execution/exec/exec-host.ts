import type { Clock } from '../../../cluster/environment.js';
import { TimeSlicedWork } from '../../../cluster/long-work.js';
import type { Node, NodeAssembly } from '../../../cluster/node/index.js';
import type { Coordinator } from '../../../cluster/replication/index.js';
import type {
  CrossShardTransactionDriver,
  TransactionStepCallback,
} from '../../../cluster/transactions/index.js';
import { LOADING_INITIAL_DATA_ERROR, type ServerContext } from '../../call/index.js';
import type { CrossShardStep } from './across-shards/shard-steps.js';
import type { CallProgressListener, CommandCall, ReplyCallback } from './command-call.js';
import { CommandRun } from './command-run.js';

/**
 * Creates and admits calls, and holds the state that all running requests share. Requests depend on this base
 * class, and not on the `Executor`, which imports every way to run a request.
 */
export abstract class ExecHost {
  readonly coordinator: Coordinator;
  readonly work: TimeSlicedWork;
  /** These three are set while the server is assembled. */
  transactions!: CrossShardTransactionDriver;
  reads!: NodeAssembly['reads'];
  sendStep!: (shard: number, step: CrossShardStep, done: TransactionStepCallback) => void;
  /** A pool of *frames*: the runs in which transactions and scripts execute their commands with keys. */
  readonly frames: CommandRun[] = [];

  constructor(
    readonly server: ServerContext,
    readonly node: Node,
    /** Returns the reason why this node has not joined a cluster yet, or null if there is none to report. */
    private readonly joinWaitsFor: () => string | null,
    /** Runs a piece of a long write, at once or after a delay if RocksDB is falling behind. */
    readonly disk: { pace(piece: () => void): void } = { pace: (piece) => piece() },
    readonly defer: Clock['defer'] = setImmediate,
  ) {
    this.coordinator = node.coordinator;
    this.work = new TimeSlicedWork({ elapsed: () => server.preciseNow(), defer });
  }

  /** See `ServerContext.soon`. A stopped node has closed its disk, so the work is dropped. */
  soon(slice: () => void): void {
    this.node.progress.made();
    this.work.soon(() => this.node.stopped || slice());
  }

  /**
   * The error for commands that arrive before this node is in a cluster. It serves nothing while seeds are
   * missing, because two halves that each formed a cluster would diverge for ever.
   */
  get formingText(): string {
    const why = this.joinWaitsFor();
    if (why !== null) return `CLUSTERDOWN This node is not a member of the cluster yet: ${why}`;
    return `CLUSTERDOWN The cluster is forming, waiting for ${this.node.missing.join(', ') || 'the other members to agree'}`;
  }

  newFrame(): CommandRun {
    return new CommandRun(this.server, this.coordinator, null);
  }

  abstract newCall(): CommandCall;
  abstract isStep(call: CommandCall): boolean;
  abstract startAdmitted(call: CommandCall): void;

  /**
   * Creates a call for a part of `whole`, with the same client, database and consistency levels. The caller
   * starts it.
   */
  partOf(
    whole: CommandCall,
    argv: readonly string[],
    done: ReplyCallback,
    row = whole.command.row,
  ): CommandCall {
    const part = this.newCall();
    part.init(argv, row, whole.command.client, commandListenerForReplyCallback(done), whole.now);
    part.command.startedAt = whole.command.startedAt;
    part.command.time = whole.command.time;
    part.isPart = true;
    part.command.db = whole.command.db;
    part.takeLevels(whole);
    return part;
  }

  /**
   * Returns the error line if this node cannot start a command with keys at the moment, and otherwise null.
   */
  objection(call: CommandCall): string | null {
    const { startedAt, client } = call.command;
    // Check for loading again: a command that waited while the cluster formed was validated before this node
    // knew that files are being loaded.
    if (this.server.origin.isLoading && !client.isLoader) return LOADING_INITIAL_DATA_ERROR;
    return this.node.ready ? this.node.refusal(startedAt) : this.formingText;
  }

  /** Starts a call. Its owner is notified when it finishes, which may be before this method returns. */
  start(call: CommandCall): void {
    this.server.crossSlot.command(call.command);
    if (call.command.row.fetchesKeys) this.admit(call);
    else call.runWithoutKeys();
  }

  /** Starts a call that has keys, or fails it if the node cannot serve keys at the moment. */
  admit(call: CommandCall): void {
    const refusal = this.objection(call);
    if (refusal === null) this.startAdmitted(call);
    else call.fail(refusal);
  }
}

/** Returns an owner that passes the final reply to `done`, and does nothing else. */
export function commandListenerForReplyCallback(done: ReplyCallback): CallProgressListener {
  return { finished: (call) => done(call.command.reply.take()) };
}

/** Returns the call of a handler's command. A command with keys inside a transaction or script has none. */
export function commandCallOf(command: CommandRun): CommandCall {
  return command.call as CommandCall;
}
