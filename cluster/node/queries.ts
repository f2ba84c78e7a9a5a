import { CLOCK_QUERY, FOLLOWS_QUERY, LEADER_READ_QUERY, type LeaderReads } from '../consensus/index.js';
import type { Clock } from '../environment.js';
import { EVICT_QUERY, type Eviction } from '../eviction/index.js';
import { SEARCH_INDEXES, USERS, type VotedFact } from '../facts/index.js';
import { type Flushing, isFlushQuery } from '../flush/index.js';
import { type FollowTraffic, HANDOVER_QUERY } from '../handover/index.js';
import { type ClusterKeyspace, LOAD_QUERY, type Loads } from '../keyspace/index.js';
import { CATCH_UP_QUERY, type UrgentCopies } from '../replication/index.js';
import type { CallHandlers, PeerId } from '../rpc/index.js';
import { SNAPSHOT_QUERY, type Snapshots } from '../snapshot/index.js';
import { DELIVERIES_QUERY, type Deliveries } from './deliveries.js';

interface Parts {
  readonly context: { readonly clock: Pick<Clock, 'now'> };
  readonly loads: Loads;
  readonly users: VotedFact;
  readonly searchIndexes: VotedFact;
  readonly leaderReads: LeaderReads;
  readonly eviction: Eviction;
  readonly deliveries: Deliveries;
  readonly followTraffic: FollowTraffic;
  readonly urgentCopies: UrgentCopies;
  readonly snapshots: Snapshots;
  readonly flushing: Flushing;
  readonly keyspace: ClusterKeyspace;
}

/** Passes a peer's query to the part of the node that answers it. */
export function answerQuery(
  parts: Parts,
  kind: number,
  payload: string,
  reply: Parameters<CallHandlers['query']>[2],
  from: PeerId,
): void {
  if (kind === LOAD_QUERY) parts.loads.answer(reply);
  else if (kind === USERS.query) parts.users.answer(payload, reply);
  else if (kind === SEARCH_INDEXES.query) parts.searchIndexes.answer(payload, reply);
  else if (kind === FOLLOWS_QUERY) reply(parts.leaderReads.jobs.barrier.answer(payload));
  else if (kind === CLOCK_QUERY) reply(String(parts.context.clock.now()));
  else if (kind === LEADER_READ_QUERY) parts.leaderReads.jobs.answer(payload, reply);
  else if (kind === EVICT_QUERY) parts.eviction.deletes.answer(payload, reply);
  else if (kind === DELIVERIES_QUERY) reply(parts.deliveries.answer(payload));
  else if (kind === HANDOVER_QUERY) parts.followTraffic.answer(from, payload, reply);
  else if (kind === CATCH_UP_QUERY) parts.urgentCopies.answer(from, payload, reply);
  else if (kind === SNAPSHOT_QUERY) parts.snapshots.answer(from, payload, reply);
  else if (isFlushQuery(kind)) parts.flushing.answer(from, kind, payload, reply);
  else parts.keyspace.answer(kind, payload, reply);
}
