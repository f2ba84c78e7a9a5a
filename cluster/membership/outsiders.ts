import { Message } from '../rpc/index.js';

// These sets decide which messages are accepted from nodes outside the ring (see `Members.mayAsk`).

/** The messages that a node sends on behalf of its clients. */
export const OF_CLIENTS: ReadonlySet<number> = new Set([Message.Forward, Message.Query, Message.Read]);
/**
 * Messages that only members may send, because they carry records without a ring epoch. A removed node may
 * hold records that were since deleted and forgotten.
 */
export const OF_MEMBERS: ReadonlySet<number> = new Set([Message.Hint, Message.HintOffer, Message.Repair]);
