// A port that answers like a Redis Sentinel. It reports the cluster's membership, and holds no elections of
// its own.

export { SentinelPort } from './port.js';
