import type { LongWork } from '../../../cluster/long-work.js';
import type { Node } from '../../../cluster/node/index.js';
import type { Coordinator } from '../../../cluster/replication/index.js';
import type { ServerContext } from '../../services/call/index.js';
import type { CommandRow } from '../../services/table/index.js';
import type { CommandCall, ReplyDone } from './command-call.js';

/** The part of the `Executor` that running commands use. */
export interface ExecHost {
  readonly server: ServerContext;
  readonly node: Node;
  readonly coordinator: Coordinator;
  readonly work: LongWork;
  readonly writeWork: Pick<LongWork, 'soon'>;
  /** A pool of *frames*: the calls in which transactions and scripts run their commands with keys. */
  readonly frames: CommandCall[];
  readonly defer: (run: () => void) => void;
  /** Makes this node the leader of an unsharded cluster. */
  takeLead(): void;
  newCall(): CommandCall;
  /**
   * Creates a call for a part of `whole`, with the same client, database and consistency levels. The caller
   * starts it.
   */
  partOf(whole: CommandCall, argv: readonly string[], done: ReplyDone, row?: CommandRow): CommandCall;
  isStep(call: CommandCall): boolean;
  objection(call: CommandCall): string | null;
  start(call: CommandCall): void;
  admit(call: CommandCall): void;
  startAdmitted(call: CommandCall): void;
}
