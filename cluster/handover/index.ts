// Lets the node at which most writes come in coordinate the slots that it is a replica of.

export { FollowTraffic } from './follow-traffic.js';
export { HANDOVER_QUERY, type Handover } from './handover.js';
export { Traffic } from './traffic.js';
