import type { LongWork } from '../../../cluster/long-work.js';
import type { Node } from '../../../cluster/node/index.js';
import type { Coordinator } from '../../../cluster/replication/index.js';
import type { ReplyBytes } from '../../connections/resp/index.js';
import type { ServerContext } from '../call/index.js';
import type { CommandRow } from '../table/index.js';
import type { CommandCall } from './command-call.js';
import type { CommandFrame } from './command-frame.js';
import type { LargeSteps } from './large-steps.js';

/** What a command under way asks of the `Executor` that has started it. */
export interface ExecHost {
  readonly server: ServerContext;
  readonly node: Node;
  readonly coordinator: Coordinator;
  readonly work: LongWork;
  readonly writeWork: Pick<LongWork, 'soon'>;
  readonly largeSteps: LargeSteps;
  /** Frames that steps have used, and may use again. */
  readonly frames: CommandFrame[];
  newCall(): CommandCall;
  /** A call that does a part of `whole`, for its client, in its database and at its levels. It is not started. */
  partOf(
    whole: CommandCall,
    argv: readonly string[],
    done: (reply: ReplyBytes) => void,
    row?: CommandRow,
  ): CommandCall;
  isStep(call: CommandCall): boolean;
  admit(call: CommandCall): void;
  startAdmitted(call: CommandCall): void;
}
