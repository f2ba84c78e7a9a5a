/**
 * The number of hash slots, as in Redis Cluster. It has its own file because the ring's code also runs in
 * browsers.
 */
export const SLOTS = 16384;
