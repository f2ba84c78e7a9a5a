import type { RingShape } from '../../../cluster/ring/ring-replicas.js';
import type { RingMember } from '../../../cluster/ring/ring-tokens.js';
import { deal, fittingShards, type ShardTable, shardsFor } from '../../../cluster/ring/shard-table.js';
import type { ClusterView } from './cluster-view.js';

/** The members of a real or simulated ring, and which of them hold which slots. */
export interface Layout {
  readonly members: readonly RingMember[];
  /** An unsharded ring has one row. Without a table, the members' tokens decide. */
  readonly table: ShardTable | undefined;
}

export function layoutOf({ ring: { current, mode, table, leader }, members }: ClusterView): Layout {
  if (mode !== 'unsharded') return { members: current, table };
  return unsharded(current, members.find(({ address }) => address === leader)?.bus);
}

/** Returns the layout at which a cluster arrives by itself after one node has joined or left. */
export function withMembers(before: Layout, next: readonly RingMember[], { replicas }: RingShape): Layout {
  if (before.table === undefined) return { members: next, table: undefined };
  const members = next.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const isUnsharded = before.table.length === 1;
  if (isUnsharded && members.length <= replicas)
    return unsharded(members, before.members[before.table[0][0]].name);
  // Shards split before a node joins, but split or merge only after one has left.
  const least = Math.max(2, before.table.length);
  const count = members.length > before.members.length ? shardsFor(members, least) : least;
  const old = isUnsharded ? deal(before.members, replicas, count) : before.table;
  const table = deal(members, replicas, count, { members: before.members, table: old });
  return {
    members,
    table: deal(members, replicas, fittingShards(members, replicas, count), { members, table }),
  };
}

function unsharded(members: readonly RingMember[], leader: string | undefined): Layout {
  const rank = (member: number): number => (members[member].name === leader ? 0 : 1);
  return { members, table: [[...members.keys()].sort((a, b) => rank(a) - rank(b))] };
}
