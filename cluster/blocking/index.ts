// Whose turn it is among the clients, on all nodes, that wait for an element.

export type { BlockedClient, BlockingCommand, Ending, Visit, VisitDone } from './blocked-client.js';
export { OUTCOME_LOST } from './blocked-client.js';
export { Blocking } from './blocking.js';
export type { AwaitedKey } from './wait-queues.js';
