import type { Reply } from './node-link.js';

/** A member in the reply of KV.RING. */
export interface MemberRow {
  readonly id: string;
  readonly address: string;
  readonly bus: string;
  readonly rack: string;
  readonly weight: string;
  /** `up`, `suspect` or `down`, as the node sees it that was asked. */
  readonly state: string;
  /** By how much its clock is off, ms, if it is more than allowed. */
  readonly clockOffBy: number;
  /** Its disk is new, and has yet to get what is the node's. */
  readonly filling: boolean;
  /** False while a new or restored disk has yet to catch up. */
  readonly votes?: boolean;
  readonly role: string;
  readonly slots: number;
  /** Of all copies of slots. */
  readonly percent: string;
  readonly slotsToGet: number;
  readonly slotsToClear: number;
  /** -1: it did not say. */
  readonly keys: number;
  readonly diskBytes: number;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  readonly bytes: number;
  readonly done: boolean;
  /** It is the node that was asked. */
  readonly self: boolean;
  /** Of RingKV; '': it has yet to say. */
  readonly version: string;
}

/** The reply of KV.RING. */
export interface RingView {
  readonly epoch: number;
  readonly phase: string;
  /** `sharded` or `unsharded`. */
  readonly mode: string;
  /** N, which changes on entering `clearing`; undefined: the node is of a version that does not tell. */
  readonly replicas?: number;
  /** In words; empty: no change is under way. */
  readonly change: string;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** null: nobody can say. */
  readonly secondsLeft: number | null;
  readonly waitingFor: readonly string[];
  /** Why no node can join, and what to do; undefined: one can. */
  readonly joinObjection?: string;
  /**
   * The leader's address; empty if the cluster is sharded, or has no majority. Only `KV.RING VOTES` tells
   * these three.
   */
  readonly leader?: string;
  /** How many more nodes may fail; negative if too many have. */
  readonly canLose?: number;
  /** Which nodes cannot vote, and what to do; empty if all can. */
  readonly votingTrouble?: string;
  readonly members: readonly MemberRow[];
}

export function ringView(reply: Reply): RingView {
  const fields = fieldsOf(reply);
  const number = (name: string): number => Number(fields.get(name));
  const seconds = number('seconds-left');
  const voteless = (fields.get('cannot-vote') as readonly string[]) ?? [];
  return {
    epoch: number('epoch'),
    phase: String(fields.get('phase')),
    mode: String(fields.get('mode') ?? 'sharded'),
    ...(fields.has('replicas') && { replicas: number('replicas') }),
    change: String(fields.get('change')),
    slotsLeft: number('slots-left'),
    slotsTotal: number('slots-total'),
    bytes: number('bytes'),
    bytesPerSecond: number('bytes-per-second'),
    secondsLeft: seconds < 0 ? null : seconds,
    waitingFor: (fields.get('waiting-for') as readonly string[]) ?? [],
    ...(fields.has('join-objection') && { joinObjection: String(fields.get('join-objection')) }),
    ...(fields.has('leader') && {
      leader: String(fields.get('leader')),
      canLose: number('can-lose'),
      votingTrouble: String(fields.get('voting-trouble')),
    }),
    members: ((fields.get('members') as readonly Reply[]) ?? []).map((row) => memberRow(row, voteless)),
  };
}

function memberRow(reply: Reply, voteless: readonly string[]): MemberRow {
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
    votes: !voteless.includes(text('bus')),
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

/** A map is a flat list of names and values in RESP2. */
export function fieldsOf(reply: Reply): ReadonlyMap<string, Reply> {
  const list = reply as readonly Reply[];
  return new Map(
    Array.from({ length: list.length / 2 }, (_, i) => [String(list[2 * i]), list[2 * i + 1]] as const),
  );
}
