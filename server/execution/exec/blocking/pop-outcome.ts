import { Failure, type ForwardedRequest } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type { CommandCall } from '../command-call.js';

/**
 * Error codes that come from the cluster. Unlike a command's own error, they do not show whether an earlier
 * attempt took an element.
 */
const CLUSTER_CODES = ['NOQUORUM', 'OVERLOADED', 'CLUSTERDOWN', 'MISCONF'];
const REPLY_LOST = '-ERR the command was run';

/**
 * Tracks the outcome of a call that may take an element for a blocking command. If the call is linearizable,
 * the forwarder keeps asking until the outcome is known, even while there is no majority.
 */
export class PopOutcome {
  private forwarded: ForwardedRequest | undefined;

  constructor(call: CommandCall) {
    call.onForward = (forwarded) => {
      // A joint write uses the register only to change its keys at one moment (see `joint.ts`). The forwarder
      // does not keep asking for its outcome, so that it can fall back to a plain write.
      forwarded.awaitsOutcome = call.isWrite && call.serial && !call.isJoint;
      forwarded.client = call.client;
      this.forwarded = forwarded;
    };
  }

  /** Whether the call may have run on a node other than the slot's coordinator. */
  get isRerouted(): boolean {
    return this.forwarded !== undefined && (this.forwarded.doubtful || this.forwarded.passedBy !== undefined);
  }

  /** Whether a linearizable call may have taken an element that this reply does not contain. */
  isLost(reply: ReplyBytes): boolean {
    if (!this.forwarded?.awaitsOutcome || typeof reply !== 'string') return false;
    const failure = Failure.inReply(reply);
    if (failure === undefined || !CLUSTER_CODES.includes(failure.code)) return reply.startsWith(REPLY_LOST);
    return this.forwarded.doubtful || failure.isInDoubt;
  }
}
