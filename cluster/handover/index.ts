// Makes the node that receives most writes the coordinator of all slots that it replicates, so that fewer
// writes are forwarded. Also hands the lead over when an operator asks for a failover.

export type { ManualFailover } from './failover.js';
export { TrafficHandoverPolicy } from './follow-traffic.js';
export { type CoordinatorHandover, HANDOVER_QUERY } from './handover.js';
export { SlotRequestCounts } from './traffic.js';
