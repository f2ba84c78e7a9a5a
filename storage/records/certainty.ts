import type { KeyRecord } from '../values/index.js';

/**
 * How much a reader has to know about the pending proposals of a key (`cluster/consensus`).
 *
 * - `stored`: each one is merged into the key's record, or dropped.
 * - `final`: the outcome of each one is known.
 * - `acknowledged`: the outcome of each one that this node has voted for is known.
 */
export type Certainty = 'stored' | 'final' | 'acknowledged';

/** `isCertain` is false if the wait took too long. `unwritten`: chosen versions that the key's record lacks. */
export type WhenCertain = (isCertain: boolean, unwritten?: KeyRecord | null) => void;
