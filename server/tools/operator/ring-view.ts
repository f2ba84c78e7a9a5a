import type { Reply } from '../../protocol/link/index.js';

/** Redis Cluster fixes the number of slots. Operator commands load no code of the cluster to learn it. */
export const SLOTS = 16384;

/** A member in the reply of KV.RING. */
export interface MemberRow {
  readonly id: string;
  readonly address: string;
  readonly bus: string;
  readonly rack: string;
  readonly weight: string;
  /** `up`, `suspect` or `down`, as seen by the queried node. */
  readonly state: string;
  /**
   * The offset of the member's clock in ms. It is 0 unless the clock is judged to be beyond the allowed
   * drift.
   */
  readonly clockOffBy: number;
  /** True if the member has a new disk and is still copying its data from other nodes. */
  readonly filling: boolean;
  /** Set while the member copies table files. `secondsLeft` is -1 if there is no estimate. */
  readonly copy?: { readonly bytes: number; readonly total: number; readonly secondsLeft: number };
  /** False if the member cannot vote in Paxos, as when its new or restored disk has not caught up. */
  readonly votes?: boolean;
  /** The number of shards that the member leads. Undefined if the queried node is too old to report it. */
  readonly shardsLed?: number;
  readonly role: string;
  readonly slots: number;
  /** The member's share of all slot replicas in the cluster, in percent. */
  readonly percent: string;
  readonly slotsToGet: number;
  readonly slotsToClear: number;
  /** The number of keys on the member, or -1 if it did not report one. */
  readonly keys: number;
  readonly diskBytes: number;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  readonly bytes: number;
  readonly done: boolean;
  /** True for the member that answered the query. */
  readonly self: boolean;
  /** The member's RingKV version, or an empty string if it is not known yet. */
  readonly version: string;
}

/** The reply of KV.RING. */
export interface RingView {
  readonly epoch: number;
  readonly phase: string;
  /** `sharded` or `unsharded`. */
  readonly mode: string;
  /** Set if the cluster has shards or has sharded itself, and keeps its promises within each slot. */
  readonly serialWrites?: true;
  /**
   * The number of replicas of each key (N). A new value appears when its ring change enters the `clearing`
   * phase. Undefined if the node is too old to report it.
   */
  readonly replicas?: number;
  /** A description of the ring change in progress, or an empty string if there is none. */
  readonly change: string;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** The estimated time until the current phase ends, or null if there is no estimate. */
  readonly secondsLeft: number | null;
  readonly waitingFor: readonly string[];
  /** The reason why no node can join, with advice. Undefined if nodes can join. */
  readonly joinObjection?: string;
  /** Set if the cluster is in Dynamo mode, and the queried node's `sharding` does not ask for that. */
  readonly dynamoWarning?: string;
  /** Set if the loss of one rack would leave some keys without a majority. */
  readonly rackWarning?: string;
  /**
   * The leader's address, or an empty string if the cluster is sharded or has no majority. Only
   * `KV.RING VOTES` reports this field, `canLose` and `votingTrouble`.
   */
  readonly leader?: string;
  /**
   * How many more nodes can fail without losing a majority. If negative, that many voters are missing for a
   * majority.
   */
  readonly canLose?: number;
  /**
   * The fraction of slots, from 0 to 1, that have no majority of voters. Undefined if the node is too old to
   * report it.
   */
  readonly withoutMajority?: number;
  /** A message that names the nodes that cannot vote, with advice. It is empty if all can vote. */
  readonly votingTrouble?: string;
  /**
   * The number of shards: 1 if the cluster is unsharded, and 0 if each slot has its own leader. Undefined if
   * the node is too old to report it.
   */
  readonly shards?: number;
  /** The number of shards that the cluster is heading for. */
  readonly shardsToBe?: number;
  readonly members: readonly MemberRow[];
}

export function ringView(reply: Reply): RingView {
  const fields = fieldsOf(reply);
  const number = (name: string): number => Number(fields.get(name));
  const seconds = number('seconds-left');
  const voteless = (fields.get('cannot-vote') as readonly string[]) ?? [];
  const led = fieldsOf(fields.get('shards-led') ?? []);
  return {
    epoch: number('epoch'),
    phase: String(fields.get('phase')),
    mode: String(fields.get('mode') ?? 'sharded'),
    ...(fields.has('serial-writes') && { serialWrites: true }),
    ...(fields.has('replicas') && { replicas: number('replicas') }),
    change: String(fields.get('change')),
    slotsLeft: number('slots-left'),
    slotsTotal: number('slots-total'),
    bytes: number('bytes'),
    bytesPerSecond: number('bytes-per-second'),
    secondsLeft: seconds < 0 ? null : seconds,
    waitingFor: (fields.get('waiting-for') as readonly string[]) ?? [],
    ...(fields.has('join-objection') && { joinObjection: String(fields.get('join-objection')) }),
    ...(fields.has('dynamo-warning') && { dynamoWarning: String(fields.get('dynamo-warning')) }),
    ...(fields.has('rack-warning') && { rackWarning: String(fields.get('rack-warning')) }),
    ...(fields.has('leader') && {
      leader: String(fields.get('leader')),
      canLose: number('can-lose'),
      votingTrouble: String(fields.get('voting-trouble')),
    }),
    ...(fields.has('slots-without-majority') && {
      withoutMajority: number('slots-without-majority') / SLOTS,
    }),
    ...(fields.has('shards') && { shards: number('shards'), shardsToBe: number('shards-to-be') }),
    members: ((fields.get('members') as readonly Reply[]) ?? []).map((row) => memberRow(row, voteless, led)),
  };
}

/** Whether the cluster is cut into several shards, each with one leader. */
export function hasShards({ shards = 0 }: RingView): boolean {
  return shards > 1;
}

export function isDynamo({ mode, serialWrites }: Pick<RingView, 'mode' | 'serialWrites'>): boolean {
  return mode === 'sharded' && !serialWrites;
}

function memberRow(reply: Reply, voteless: readonly string[], led: ReadonlyMap<string, Reply>): MemberRow {
  const fields = fieldsOf(reply);
  const number = (name: string): number => Number(fields.get(name));
  const text = (name: string): string => String(fields.get(name));
  return {
    id: text('id'),
    address: text('address'),
    bus: text('bus'),
    rack: text('rack'),
    weight: text('weight'),
    state: text('state'),
    clockOffBy: Number(fields.get('clock-off-by') ?? 0),
    filling: number('filling') === 1,
    ...(fields.has('copy-total') && {
      copy: {
        bytes: number('copy-bytes'),
        total: number('copy-total'),
        secondsLeft: number('copy-seconds-left'),
      },
    }),
    votes: !voteless.includes(text('bus')),
    ...(led.has(text('bus')) && { shardsLed: Number(led.get(text('bus'))) }),
    role: text('role'),
    slots: number('slots'),
    percent: text('percent'),
    slotsToGet: number('slots-to-get'),
    slotsToClear: number('slots-to-clear'),
    keys: number('keys'),
    diskBytes: number('disk-bytes'),
    slotsLeft: number('slots-left'),
    slotsTotal: number('slots-total'),
    bytes: number('bytes'),
    done: number('done') === 1,
    self: number('self') === 1,
    version: String(fields.get('ringkv-version') ?? ''),
  };
}

/** Converts a RESP2 map reply, a flat list of alternating names and values, to a `Map`. */
export function fieldsOf(reply: Reply): ReadonlyMap<string, Reply> {
  const list = reply as readonly Reply[];
  return new Map(
    Array.from({ length: list.length / 2 }, (_, i) => [String(list[2 * i]), list[2 * i + 1]] as const),
  );
}
