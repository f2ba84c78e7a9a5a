// A port that answers as a Redis Sentinel. It shows the membership, and has no election of its own.

export { SentinelPort } from './port.js';
