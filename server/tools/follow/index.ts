// Imports from a running Redis or RingKV by acting as its replica: `ringkv import redis://host`, `--follow`
// and `ringkv switch`. Start at `follow.ts`.

export type { SwitchGiven } from './run.js';
export type { SourceGiven } from './source-address.js';
