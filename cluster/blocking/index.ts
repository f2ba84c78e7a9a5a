// Blocking commands: queues the clients of all nodes that wait for an element, and wakes them in order.

export type { BlockedClient, Ending, Visit } from './blocked-client.js';
export { OUTCOME_LOST, VISIT_AGAIN } from './blocked-client.js';
export { Blocking } from './blocking.js';
export { type AwaitedKey, nameOfWaiter } from './wait-queues.js';
