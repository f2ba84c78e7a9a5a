import { Message } from '../rpc/index.js';

// Which messages are taken from nodes that are not in the ring: see `Members.mayAsk`.

/** What nodes ask for their clients. */
export const OF_CLIENTS: ReadonlySet<number> = new Set([Message.Forward, Message.Query, Message.Read]);
/** Records that name no ring. A removed node that returns may hold some that were deleted and forgotten since. */
export const OF_MEMBERS: ReadonlySet<number> = new Set([Message.Hint, Message.HintOffer, Message.Repair]);
