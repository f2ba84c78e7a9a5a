// What a replica's node asks the leader, and the answers. A leader asks itself in the same way.

import type { Feature } from '../../settings/config/index.js';

export interface FeedRequest {
  readonly id: string;
  /** The number of bytes that the replica has of the stream `id`. */
  readonly offset: number;
  readonly features: readonly Feature[];
  /** True for SYNC, which cannot resume. */
  readonly isSync?: boolean;
}

export type FeedQuestion =
  | { readonly ask: 'offset' }
  | ({ readonly ask: 'open'; readonly name: string } & FeedRequest)
  // `read` waits a moment for bytes, and `look` takes none.
  | { readonly ask: 'read' | 'look' | 'close'; readonly name: string; readonly acked: number | undefined };

export interface FeedState {
  /** An error line, after which the feed is gone. */
  readonly failure?: string;
  /** The stream's id and its end. They are missing while there is no stream. */
  readonly id?: string;
  readonly offset?: number;
  /** The age of the oldest change that the replica has not acknowledged. */
  readonly lagMs?: number;
}

/** `bytes` go to the replica as they are. */
export type FeedReply = (state: FeedState, bytes?: string) => void;

/** Returns an error line after which a Redis replica tries again, and keeps its place in the stream. */
export function passingFailure(cause: string): string {
  return `NOMASTERLINK ${cause}`;
}

export const NO_LEADER = passingFailure('no leader with a majority is reachable at present');
