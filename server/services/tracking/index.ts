// Client-side caching: records which clients have read each key, and notifies them when the key changes.

export { DraftReads } from './draft-reads.js';
export { Tracking } from './tracking.js';
