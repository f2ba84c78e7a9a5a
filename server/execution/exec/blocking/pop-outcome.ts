import { Failure, type ForwardedRequest } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../connections/resp/index.js';
import type { CommandCall } from '../command-call.js';

/** Errors of the cluster. Unlike a command's own error, they say nothing about earlier tries. */
const CLUSTER_CODES = ['NOQUORUM', 'OVERLOADED', 'CLUSTERDOWN', 'MISCONF'];
const REPLY_LOST = '-ERR the command was run';

/**
 * Follows a call that may take an element for a blocking command. If the call is linearizable, the forwarder asks for
 * its outcome until that is known, also while there is no majority.
 */
export class PopOutcome {
  private forwarded: ForwardedRequest | undefined;

  constructor(call: CommandCall) {
    call.onForward = (forwarded) => {
      // A joint write has to stay free to go on as a plain one.
      forwarded.awaitsOutcome = call.isWrite && call.serial && !call.isJoint;
      forwarded.client = call.client;
      this.forwarded = forwarded;
    };
  }

  /** Whether the reply may come from a run on another node than the slot's coordinator. */
  get isRerouted(): boolean {
    return this.forwarded !== undefined && (this.forwarded.doubtful || this.forwarded.passedBy !== undefined);
  }

  /** Whether a linearizable call may have taken an element that is missing from this reply. */
  isLost(reply: ReplyBytes): boolean {
    if (!this.forwarded?.awaitsOutcome || typeof reply !== 'string') return false;
    const failure = Failure.inReply(reply);
    if (failure === undefined || !CLUSTER_CODES.includes(failure.code)) return reply.startsWith(REPLY_LOST);
    return this.forwarded.doubtful || failure.isInDoubt;
  }
}
