// Imports from a running Redis or RingKV by acting as its replica: `ringkv import redis://host`, `--follow`
// and `ringkv switch`. Start at `follow.ts`.

export { type Granted, PsyncLink, type StreamPlace } from './psync.js';
export type { SwitchGiven } from './run.js';
export { nameOf, type SourceGiven } from './source-address.js';
