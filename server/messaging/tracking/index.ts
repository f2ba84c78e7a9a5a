// Client-side caching: remembers who has read which key, and tells them when it changes.

export { DraftReads } from './draft-reads.js';
export { Tracking } from './tracking.js';
