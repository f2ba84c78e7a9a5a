import { SLOTS } from '../../storage/values/slots.js';
import { NEWEST_CLUSTER_LEVEL } from './cluster-level.js';
import { ONLY_GROUP } from './groups.js';
import { type Level, replicasNeeded } from './levels.js';
import { inLine } from './line.js';
import type { Member } from './member.js';
import {
  joined,
  meeting,
  onBothSides,
  type Placement,
  placed,
  type ReplicaList,
  samePlaces,
  slotsIn,
} from './placement.js';
import { type Fallback, type ReplicaSet, ReplicaSets } from './replica-sets.js';
import { everybody, firstRing, isJoint, type RingState, replicasOf, staying } from './ring-state.js';

export type { Fallback, Member, ReplicaSet };

/** No live replica. */
export const NOBODY = 0xffff;
const NO_MEMBERS: ReadonlySet<number> = new Set();

/**
 * Who holds what, seen from this node, for one state of the ring; and who of them is alive. Everything a request asks is one
 * array access: the tables are made anew when a member comes or goes, and all of it when the ring changes.
 *
 * While slots move from members A to members B (`ring/ring-state.ts`), the replicas of a slot are those of A, then of both, then of B. A quorum
 * of both together is so large that it holds one of A's replicas and one of B's.
 */
export class Topology {
  /** The most replicas that any key has: N, or the number of members when there are fewer; more while slots move. */
  readonly n: number;
  /** N of the ring's `current` and `other` members. */
  readonly factors: readonly [current: number, other: number];
  /**
   * Who coordinates the writes of each slot: the first live replica, those that are preferred first, those that are slow last; in a sloppy
   * cluster, when all of them are down, the first of the other live nodes; NOBODY when there is none.
   */
  readonly firstLive = new Uint16Array(SLOTS);
  /** The same if nobody were preferred. Cluster clients are told these: led to a preferred node, they would keep it so for ever. */
  readonly masters = new Uint16Array(SLOTS);
  /** By number: 1 for members at which most writes come in (`cluster/handover`). */
  readonly preferred: Uint8Array;
  /** The members that the line of succession names, in its order: see `line.ts`. */
  line: readonly number[] = [];
  private lined: Uint16Array | undefined;
  /** 1 where this node is a replica. */
  readonly isReplica: Uint8Array;
  /** 1 where this node keeps a copy: as a replica, or since it is to become one, or was one before the present change. */
  readonly keeps: Uint8Array;
  /** By number: 1 for members of the ring. Others may be known, and even connected, but are asked nothing. */
  readonly inRing: Uint8Array;
  /** Members that are lost for good: who is at their address again has nothing. */
  readonly gone: ReadonlySet<number>;
  /** The other members of the ring. */
  readonly peers: readonly number[];
  /** There is no other node. */
  readonly alone: boolean;
  /** All slots are one group: see `groups.ts`. */
  readonly unsharded: boolean;
  readonly alive: Uint8Array;
  /** By number: 1 for members that keep others waiting, or cannot write (`slow-members.ts`). They are asked last, and coordinate nothing that another replica can. */
  readonly slow: Uint8Array;
  anySlow = false;
  /** Live members whose disks refuse writes. `SlowMembers` keeps it current. */
  failingDisks = 0;
  /** The slow ones that say so themselves. Commands would fail there, not merely wait. */
  unable: readonly number[] = [];
  /** The epoch of trust in which that last changed; 0: it never did. */
  slowSince = 0;
  /** By number: 1 for members whose disk is new, and has yet to get what is theirs: see `filling.ts`. */
  readonly filling: Uint8Array;
  /** The members that have yet to recover their votes, and those that lack their data too: see `Availability`. */
  voteless = NO_MEMBERS;
  empty = NO_MEMBERS;
  /**
   * Goes up whenever a member comes or goes, and with every state of the ring. What this node knew to be the newest before, it must verify
   * again: somebody else may have coordinated in between.
   */
  membershipVersion = 1;
  /** What all members can take: see `cluster-level.ts`. `Members` keeps it current. */
  clusterLevel = NEWEST_CLUSTER_LEVEL;
  /** The others coordinate in this node's place, and write without it: it is about to stop. */
  private retired = false;
  private readonly current: Placement;
  private readonly other: Placement | null;
  private readonly placement: Placement;
  private readonly sets: ReplicaSets;
  /** By number: 1 for those who may stand in for a replica. */
  private readonly standing: Uint8Array;
  private readonly numbers: ReadonlyMap<string, number>;

  constructor(
    /** Everybody this node knows of, by number. */
    readonly members: readonly Member[],
    readonly self: number,
    /** N, unless the ring names its own. */
    founded: number,
    vnodes: number,
    /** Whether nodes beyond the replicas stand in for dead ones (Dynamo 4.6). */
    readonly sloppy = false,
    readonly ring: RingState = firstRing(members),
    before?: Topology,
  ) {
    const numbers = new Map(members.map(({ name }, number) => [name, number]));
    this.numbers = numbers;
    this.unsharded = ring.unsharded === true;
    this.factors = replicasOf(ring, founded);
    const place = (list: readonly Member[], replicas: number): Placement =>
      (before?.unsharded === this.unsharded ? before.placementOf(list, replicas) : null) ??
      placed(list, replicas, vnodes, ({ name }) => numbers.get(name)!, this.unsharded);
    this.current = place(ring.current, this.factors[0]);
    this.other = ring.other === null ? null : place(ring.other, this.factors[1]);
    this.gone = new Set(ring.gone.map((name) => numbers.get(name)!));
    this.placement = isJoint(ring) ? joined(this.current, this.other!, this.gone) : this.current;
    this.n = Math.max(...this.placement.lists.map(({ replicas }) => replicas.length));
    this.inRing = new Uint8Array(members.length);
    for (const { name } of everybody(ring)) this.inRing[numbers.get(name)!] = 1;
    this.peers = [...members.keys()].filter((member) => member !== self && this.inRing[member] === 1);
    this.alone = this.peers.length === 0;
    this.alive = new Uint8Array(members.length);
    this.slow = new Uint8Array(members.length);
    this.preferred = Uint8Array.from(this.inRing, (is, member) => is & (before?.preferred[member] ?? 0));
    this.filling = new Uint8Array(members.length);
    if (before !== undefined) {
      this.alive.set(before.alive.map((alive, member) => alive & this.inRing[member]));
      this.slow.set(before.slow.map((slow, member) => slow & this.inRing[member]));
      this.filling.set(before.filling);
      this.membershipVersion = before.membershipVersion + 1;
      [this.slowSince, this.unable, this.voteless] = [before.slowSince, before.unable, before.voteless];
      [this.retired, this.line, this.empty] = [before.retired, before.line, before.empty];
    }
    this.anySlow = this.slow.includes(1);
    this.alive[self] = 1;
    this.standing = new Uint8Array(members.length);
    if (sloppy) for (const { name } of staying(ring)) this.standing[numbers.get(name)!] = 1;
    this.sets = new ReplicaSets(this.placement, self, this.standing);
    this.isReplica = this.slotsOf(self);
    this.keeps = this.keptBy(self);
    this.refresh();
  }

  /** This state of the ring. Requests between nodes carry it. */
  get epoch(): number {
    return this.ring.epoch;
  }

  /** Requests from two or more epochs ago are refused, because their quorums may not overlap today's. */
  isPast(epoch: number): boolean {
    return epoch + 1 < this.ring.epoch;
  }

  /** This node is a member no longer than until its slots are cleared. */
  get isLeaving(): boolean {
    const { phase, current } = this.ring;
    return phase === 'clearing' && !current.some(({ name }) => name === this.members[this.self].name);
  }

  /** The number of the member of that name. */
  numberOf(name: string): number | undefined {
    return this.numbers.get(name);
  }

  groupOf(slot: number): number {
    return this.unsharded ? ONLY_GROUP : slot;
  }

  /** Whether all writes of a majority go through the one register, as steps (`rpc/steps.ts`). With one replica too, for a newcomer's clients. */
  get hasSteps(): boolean {
    return this.unsharded && !this.alone;
  }

  /** The slot's replicas, best first. */
  replicas(slot: number): Uint16Array {
    return this.listOf(slot).replicas;
  }

  /** So many replicas the slot has. */
  sizeOf(slot: number): number {
    return this.listOf(slot).replicas.length;
  }

  majorityOf(slot: number): number {
    return this.listOf(slot).majority;
  }

  /** How many replicas of the slot a request must reach. */
  needed(slot: number, level: Level, byDefault: Level): number {
    const list = this.listOf(slot);
    const [a, b] = list.sides;
    if (a === b && list.held[0] === list.replicas.length) return replicasNeeded(level, a, byDefault);
    return onBothSides(list, replicasNeeded(level, a, byDefault), replicasNeeded(level, b, byDefault));
  }

  /** So many replicas that every `needed` of them, now or in a neighbouring state of the ring, are met. */
  meeting(slot: number, needed: number): number {
    return meeting(this.listOf(slot), needed);
  }

  /** 1 where the member is a replica. */
  slotsOf(member: number): Uint8Array {
    return slotsIn(this.placement, member);
  }

  /** 1 where the member keeps a copy: see `keeps`. */
  keptBy(member: number): Uint8Array {
    const slots = this.slotsOf(member);
    if (this.other === null) return slots;
    const now = slotsIn(this.current, member);
    const then = slotsIn(this.other, member);
    return slots.map((is, slot) => is | now[slot] | then[slot]);
  }

  /** Whether rows of the slot are this node's own to keep: it is a replica, or is to become one. Others have to be on their way to one. */
  ownsRows(slot: number): boolean {
    return this.isReplica[slot] === 1 || (this.keeps[slot] === 1 && this.ring.phase !== 'clearing');
  }

  /** 1 where this change of the ring, unless it is decided already, makes the member a replica that it was not. */
  gainedBy(member: number): Uint8Array {
    if (this.other === null || this.ring.phase === 'clearing') return new Uint8Array(SLOTS);
    return this.onlyOnOther(this.other, member);
  }

  /** 1 where the member was a replica before this change of the ring, or was to become one, and is none. */
  lostBy(member: number): Uint8Array {
    if (this.other === null || this.ring.phase !== 'clearing') return new Uint8Array(SLOTS);
    return this.onlyOnOther(this.other, member);
  }

  private onlyOnOther(other: Placement, member: number): Uint8Array {
    const now = slotsIn(this.current, member);
    return slotsIn(other, member).map((is, slot) => is & ~now[slot]);
  }

  /** While slots move: the replicas on the old side, who have everything. Otherwise: the replicas. */
  sources(slot: number): Uint16Array {
    return this.current.lists[this.current.listOf[slot]].replicas;
  }

  /** While slots move: the replicas on the new side. Otherwise: the replicas. */
  targets(slot: number): Uint16Array {
    const side = this.other === null || this.ring.phase === 'clearing' ? this.current : this.other;
    return side.lists[side.listOf[slot]].replicas;
  }

  /**
   * Who has all of the slot, as far as any live replica has: a replica that is only becoming one has not, nor one that is filling. NOBODY when
   * all are down.
   */
  firstLiveSource(slot: number): number {
    const sources = this.sources(slot);
    const full = sources.filter((member) => this.isFull(member));
    return this.firstLiveOf(full.length > 0 ? full : sources);
  }

  /** Whether this node has all of the slot, as far as any live replica has. */
  isSource(slot: number): boolean {
    return this.sources(slot).includes(this.self) && !this.lacksOf(this.sources(slot));
  }

  /** Whether this node may answer a read of one replica by itself: not while it is filling and another has more. */
  answersAlone(slot: number): boolean {
    return this.isReplica[slot] === 1 && !this.lacksOf(this.replicas(slot));
  }

  private lacksOf(members: Uint16Array): boolean {
    return !this.isFull(this.self) && members.some((member) => this.isFull(member));
  }

  private isFull(member: number): boolean {
    if (this.retired && member === this.self) return false;
    return this.alive[member] === 1 && this.filling[member] === 0;
  }

  /** Who takes the slot's writes now. The same object for slots that have the same, until somebody comes or goes. */
  setOf(slot: number): ReplicaSet {
    return this.sets.of(slot);
  }

  /** Whether this node may coordinate the slot: as a replica, or in the place of one. */
  holds(slot: number): boolean {
    return this.isReplica[slot] === 1 || this.setOf(slot).fallbackFor !== -1;
  }

  /** Who is no member of the ring is never alive. */
  setAlive(member: number, alive: boolean): void {
    if (member === this.self || this.inRing[member] !== 1 || this.alive[member] === (alive ? 1 : 0)) return;
    this.alive[member] = alive ? 1 : 0;
    this.membershipVersion++;
    this.refresh();
  }

  /**
   * These members of the ring are slow, all others are not. They keep their part in every quorum, so nothing is refused that they are needed for.
   * False: it was known.
   */
  setSlow(members: ReadonlySet<number>, unable: readonly number[] = []): boolean {
    const slow = this.slow.map((_, member) => (members.has(member) ? this.inRing[member] : 0));
    const isSame = (member: number): boolean => unable.includes(member) === this.unable.includes(member);
    if (slow.every((isSlow, member) => isSlow === this.slow[member] && isSame(member))) return false;
    this.unable = unable;
    this.slow.set(slow);
    this.anySlow = slow.includes(1);
    this.membershipVersion++;
    this.slowSince = this.membershipVersion;
    this.refresh();
    return true;
  }

  /** False: it was known. */
  setPreferred(member: number, isPreferred: boolean): boolean {
    if (this.inRing[member] !== 1 || this.preferred[member] === (isPreferred ? 1 : 0)) return false;
    this.preferred[member] = isPreferred ? 1 : 0;
    this.membershipVersion++;
    this.refresh();
    return true;
  }

  setLine(line: readonly number[]): void {
    if (line.join() === this.line.join()) return;
    const leader = this.firstLive[ONLY_GROUP];
    this.line = line;
    this.refresh();
    if (this.firstLive[ONLY_GROUP] !== leader) this.membershipVersion++;
  }

  /** The slot's replicas, in the order in which they would coordinate it. */
  successors(slot: number): Uint16Array {
    return this.lined ?? this.replicas(slot);
  }

  /** What `firstLive` would be. */
  coordinatorsIf(member: number, isPreferred: boolean): Uint16Array {
    const preferred = this.preferred.slice();
    preferred[member] = isPreferred ? 1 : 0;
    return this.fillWithFirst(new Uint16Array(SLOTS), preferred);
  }

  /**
   * The others have been told to ask this node nothing more: from now on they hold it for dead. What its own clients still ask goes to whom the
   * others take for the coordinator; two, each sure of its copy, would hide each other's writes.
   */
  retire(): void {
    this.retired = true;
    this.membershipVersion++;
    this.refresh();
  }

  /** Whether this node's copy, once it was verified, stays the newest until somebody comes or goes. */
  coordinates(slot: number): boolean {
    return this.firstLive[slot] === this.self && !this.retired;
  }

  setFilling(member: number, filling: boolean): void {
    this.filling[member] = filling ? 1 : 0;
  }

  /** Mostly there is none. */
  get anyFilling(): boolean {
    return this.filling.includes(1);
  }

  liveReplicas(slot: number): number {
    let live = 0;
    for (const member of this.replicas(slot)) live += this.alive[member];
    return live;
  }

  /** Whether one is taken for dead: it may be cut off, and serve clients of its own. */
  missesReplica(slot: number): boolean {
    return this.liveReplicas(slot) < this.sizeOf(slot);
  }

  /** The first live replica but for `except`; NOBODY when all are down. Who stands in for them knows only part of the data. */
  firstLiveReplica(slot: number, except: ReadonlySet<number> = NO_MEMBERS): number {
    const list = this.listOf(slot);
    const replicas = this.successors(slot);
    if (this.retired && except.size === 0 && this.isNeeded(replicas, [], list.majority)) return this.self;
    const preferred = this.firstPreferred(list, this.preferred);
    if (preferred !== NOBODY && !except.has(preferred)) return preferred;
    return this.firstLiveOf(except.size > 0 ? replicas.filter((replica) => !except.has(replica)) : replicas);
  }

  /** Of those that are well, and are replicas on both sides of a change. */
  private firstPreferred({ replicas, shared }: ReplicaList, preferred: Uint8Array): number {
    for (let i = 0; i < shared; i++) {
      const member = replicas[i];
      if (preferred[member] !== 1 || (this.retired && member === this.self)) continue;
      if (this.alive[member] === 1 && this.slow[member] === 0) return member;
    }
    return NOBODY;
  }

  /** This node is about to stop, and the others are too few without it: they would only refuse. `order`: who may stand in for replicas. */
  private isNeeded(replicas: Uint16Array, order: readonly number[] | Uint16Array, majority: number): boolean {
    if (!this.retired || !replicas.includes(this.self)) return false;
    const others = new Set([...replicas, ...order.filter((member) => this.standing[member] === 1)]);
    others.delete(this.self);
    return [...others].filter((member) => this.alive[member] === 1).length < majority;
  }

  /** Who is slow last but for this node, when it is about to stop. */
  firstLiveOf(members: Uint16Array): number {
    const isAlive = (member: number): boolean => this.alive[member] === 1;
    const isWell = (member: number): boolean => isAlive(member) && this.slow[member] === 0;
    const isAble = (member: number): boolean => isAlive(member) && !this.unable.includes(member);
    const others = this.retired ? members.filter((member) => member !== this.self) : members;
    return (
      others.find(isWell) ?? others.find(isAble) ?? others.find(isAlive) ?? members.find(isAlive) ?? NOBODY
    );
  }

  /** Whether the slot has the same replicas, in the same order and with the same quorums, in both. */
  sameReplicas(slot: number, than: Topology): boolean {
    const a = this.listOf(slot);
    const b = than.listOf(slot);
    return a === b || (a.majority === b.majority && a.replicas.join() === b.replicas.join());
  }

  private listOf(slot: number): ReplicaList {
    return this.placement.lists[this.placement.listOf[slot]];
  }

  /** The placement of these members with this N, if it is known from this state of the ring. */
  private placementOf(members: readonly Member[], replicas: number): Placement | null {
    const { ring, current, other, factors } = this;
    if (replicas === factors[0] && samePlaces(members, ring.current)) return current;
    return replicas === factors[1] && samePlaces(members, ring.other ?? []) ? other : null;
  }

  private refresh(): void {
    this.sets.refresh(this.alive);
    if (this.unsharded) this.lined = inLine(this.listOf(ONLY_GROUP), this.line);
    this.fillWithFirst(this.firstLive, this.preferred);
    if (this.preferred.includes(1)) this.fillWithFirst(this.masters, new Uint8Array(this.members.length));
    else this.masters.set(this.firstLive);
  }

  private fillWithFirst(bySlot: Uint16Array, preferred: Uint8Array): Uint16Array {
    const first = this.placement.lists.map((list) => {
      const { order, replicas, majority } = list;
      if (this.isNeeded(replicas, order, majority)) return this.self;
      const chosen = this.firstPreferred(list, preferred);
      if (chosen !== NOBODY) return chosen;
      const replica = this.firstLiveOf(this.lined ?? replicas);
      return replica !== NOBODY
        ? replica
        : this.firstLiveOf(order.filter((member) => this.standing[member] === 1));
    });
    const { listOf } = this.placement;
    for (let slot = 0; slot < listOf.length; slot++) bySlot[slot] = first[listOf[slot]];
    return bySlot;
  }
}
