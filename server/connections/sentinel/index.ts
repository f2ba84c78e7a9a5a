// The cluster as one master with replicas: on a port that answers like a Redis Sentinel, and in the roles of
// `single-master`. Both report the cluster's membership, and hold no elections of their own.

export { Monitor } from './monitor.js';
export { SentinelPort } from './port.js';
export { SingleMaster } from './single-master.js';
