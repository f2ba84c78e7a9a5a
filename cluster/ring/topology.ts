import { SLOTS } from '../../storage/values/slots.js';
import { NEWEST_CLUSTER_LEVEL } from './cluster-level.js';
import { firstPreferredReplica, healthiestLiveMember, NO_MEMBER } from './coordinator-choice.js';
import { type ConsistencyLevel, replicasNeeded } from './levels.js';
import { replicasInSuccessionOrder } from './line.js';
import type { Member } from './member.js';
import {
  fillSlotRange,
  fillSlotsByPreferenceList,
  haveSamePlacement,
  jointPlacement,
  jointQuorumSize,
  overlappingQuorumSize,
  type PreferenceList,
  type PreferenceListSlotGroup,
  placeSlotsByShardTable,
  placeSlotsByTokens,
  replicaSlotFlagsOf,
  type SlotPlacement,
} from './placement.js';
import { MemberCoordinatorPriorities } from './priorities.js';
import { type FallbackNode, type ReplicaSet, ReplicaSets } from './replica-sets.js';
import {
  firstRing,
  isJointPhase,
  membersEligibleAsFallbacks,
  oldAndNewMembers,
  type RingState,
  replicaCountsOfRing,
} from './ring-state.js';
import type { ShardTable } from './shard-table.js';
import { isUnchangedShard } from './unchanged-shard.js';

export type { FallbackNode, Member, ReplicaSet };

const NO_MEMBERS: ReadonlySet<number> = new Set();

/**
 * This node's view of one ring epoch: which members hold each slot, and which are alive. Requests look these
 * up in precomputed tables. The tables are refreshed when a member comes or goes, and a ring change creates a
 * new `Topology`.
 *
 * While slots move from members A to members B (`ring/ring-state.ts`), a slot has A's replicas in `copying`,
 * both A's and B's in `joint` and `sealed`, and B's in `clearing`. While both serve, a quorum is large enough
 * to include a quorum of A and a quorum of B.
 */
export class Topology {
  /**
   * The highest number of replicas of any slot. It is N, or the number of members if that is lower. It can
   * exceed N while slots move.
   */
  readonly n: number;
  /** The configured number of replicas for the ring's `current` and `other` members. */
  readonly factors: readonly [current: number, other: number];
  /**
   * The coordinator of each slot's writes. It is the first live replica, with preferred members first and
   * slow ones last. If all replicas are down, it is the first live fallback in a sloppy cluster, or else
   * `NO_MEMBER`.
   */
  readonly firstLive = new Uint16Array(SLOTS);
  /**
   * The coordinator that each slot would have if no member were preferred. Cluster clients are told these:
   * sending them to a preferred node would keep that node preferred forever.
   */
  readonly masters = new Uint16Array(SLOTS);
  /**
   * By member number, 1 if the member is preferred as coordinator because most writes arrive there
   * (`cluster/handover`).
   */
  readonly preferred: Uint8Array;
  /** The member numbers of the line of succession, in order (see `line.ts`). */
  line: readonly number[] = [];
  priorities = MemberCoordinatorPriorities.EQUAL;
  /** The `successors` of each list of the placement. */
  private lined: readonly Uint16Array[] = [];
  /** By slot, 1 if this node is a replica. */
  readonly isReplica: Uint8Array;
  /** By slot, 1 if this node is a replica before, during or after the current ring change. */
  readonly keeps: Uint8Array;
  /**
   * By member number, 1 if the node is in the ring. Other nodes may be known and even connected, but get no
   * requests.
   */
  readonly inRing: Uint8Array;
  /**
   * Members that are permanently lost. A node that appears at such a member's address has none of its data.
   */
  readonly gone: ReadonlySet<number>;
  /** The numbers of the ring's members other than this node. */
  readonly peers: readonly number[];
  /** True if this node is the ring's only member. */
  readonly alone: boolean;
  /** True if all slots form one shard (see `shards.ts`). */
  readonly unsharded: boolean;
  /** True if one atomic request may use keys of several slots. */
  readonly allowsCrossSlot: boolean;
  /** The number of shards: 1 if the cluster is unsharded, and 0 if each slot has a register of its own. */
  readonly shards: number;
  /** The number of slots in a shard. Without shards it is 1, so `shardOf` gives the slot's own register. */
  readonly shardWidth: number;
  /** Whether fallbacks take the writes of replicas that are down (Dynamo 4.6). */
  readonly sloppy: boolean;
  /**
   * Whether fallbacks also count at a level of a majority or more. In a cluster that has sharded itself they
   * do so only if the operator has set `sloppy`.
   */
  readonly hasSloppyMajorities: boolean;
  readonly alive: Uint8Array;
  /**
   * By member number, 1 if the member answers slowly or cannot write (`slow-members.ts`). Such members are
   * asked last, and coordinate only if no other replica can.
   */
  readonly slow: Uint8Array;
  anySlow = false;
  /** The live members whose disks refuse writes. `FailingDisks` keeps the list current. */
  failingDisks: readonly number[] = [];
  /** The live members that could not build their Merkle trees, so that no leader can catch up with them. */
  failedRecounts: readonly number[] = [];
  /**
   * The slow members that have themselves reported that they cannot work. They are chosen as coordinators
   * only after all other slow members.
   */
  unable: readonly number[] = [];
  /** The `membershipVersion` at which the set of slow members last changed, or 0 if it never did. */
  slowSince = 0;
  /**
   * By member number, 1 if the member may lack data, for example while it fills a new disk from its peers
   * (see `filling.ts`). A peer outside the ring is never marked, because nothing would clear its flag.
   */
  readonly filling: Uint8Array;
  /**
   * The members that cannot vote in Paxos until they have recovered their earlier votes from peers, as after
   * a start with a new disk. `empty` has those that also lack their data (see `NodeAvailability`).
   */
  voteless = NO_MEMBERS;
  empty = NO_MEMBERS;
  /**
   * A counter that rises whenever a slot's coordinator may have changed, for example when a member comes,
   * goes or becomes slow, and with every ring epoch. Keys that were verified under an older value must be
   * verified again, because another node may have coordinated them meanwhile.
   */
  membershipVersion = 1;
  /** For each list of the placement, how often `membershipVersion` rose for a change that left it alone. */
  private readonly unconcerned: number[];
  /**
   * The cluster level, which says which features all members support (`cluster-level.ts`).
   * `MemberConnections` keeps it current.
   */
  clusterLevel = NEWEST_CLUSTER_LEVEL;
  /**
   * True once this node is about to stop. The other members then coordinate its slots, except where they have
   * no majority without it.
   */
  retired = false;
  readonly current: SlotPlacement;
  private readonly other: SlotPlacement | null;
  private readonly placement: SlotPlacement;
  private readonly sets: ReplicaSets;
  /** By member number, 1 if the member may be a fallback. */
  private readonly standing: Uint8Array;
  private readonly numbers: ReadonlyMap<string, number>;

  constructor(
    /** All nodes that this node knows of, indexed by member number. */
    readonly members: readonly Member[],
    readonly self: number,
    /** The setting `replicas`. It applies unless the ring has its own number of replicas. */
    founded: number,
    vnodes: number,
    sloppy: boolean | 'default' = false,
    readonly ring: RingState = firstRing(members),
    before?: Topology,
  ) {
    const numbers = new Map(members.map(({ name }, number) => [name, number]));
    this.numbers = numbers;
    this.unsharded = ring.unsharded === true;
    this.factors = replicaCountsOfRing(ring, founded);
    this.shards = this.unsharded ? 1 : (ring.shards ?? 0);
    this.shardWidth = this.shards === 0 ? 1 : SLOTS / this.shards;
    const numberOf = ({ name }: Member): number => numbers.get(name)!;
    const place = (list: readonly Member[], replicas: number, table?: ShardTable): SlotPlacement =>
      (table && placeSlotsByShardTable(table, list.map(numberOf))) ??
      (before?.unsharded === this.unsharded ? before.placementOf(list, replicas) : null) ??
      placeSlotsByTokens(list, replicas, vnodes, numberOf, this.unsharded);
    this.current = place(ring.current, this.factors[0], ring.table);
    this.other = ring.other === null ? null : place(ring.other, this.factors[1], ring.otherTable);
    this.gone = new Set(ring.gone.map((name) => numbers.get(name)!));
    this.placement = isJointPhase(ring) ? jointPlacement(this.current, this.other!, this.gone) : this.current;
    this.unconcerned = this.placement.lists.map(() => 0);
    this.n = Math.max(...this.placement.lists.map(({ replicas }) => replicas.length));
    this.inRing = new Uint8Array(members.length);
    for (const { name } of oldAndNewMembers(ring)) this.inRing[numbers.get(name)!] = 1;
    this.peers = [...members.keys()].filter((member) => member !== self && this.inRing[member] === 1);
    this.alone = this.peers.length === 0;
    this.allowsCrossSlot = this.alone || this.unsharded;
    this.sloppy = sloppy !== false;
    this.hasSloppyMajorities = sloppy === 'default' ? !this.hasSerialWrites : sloppy;
    this.alive = new Uint8Array(members.length);
    this.slow = new Uint8Array(members.length);
    this.preferred = Uint8Array.from(this.inRing, (is, member) => is & (before?.preferred[member] ?? 0));
    this.filling = new Uint8Array(members.length);
    if (before !== undefined) {
      this.alive.set(before.alive.map((alive, member) => alive & this.inRing[member]));
      this.slow.set(before.slow.map((slow, member) => slow & this.inRing[member]));
      for (const [member, is] of before.filling.entries()) this.setFilling(member, is === 1);
      [this.failingDisks, this.failedRecounts] = [before.failingDisks, before.failedRecounts];
      this.priorities = before.priorities;
      this.membershipVersion = before.membershipVersion + 1;
      [this.slowSince, this.unable, this.voteless] = [before.slowSince, before.unable, before.voteless];
      [this.retired, this.line, this.empty] = [before.retired, before.line, before.empty];
    }
    this.anySlow = this.slow.includes(1);
    this.alive[self] = 1;
    this.standing = new Uint8Array(members.length);
    if (sloppy)
      for (const { name } of membersEligibleAsFallbacks(ring)) this.standing[numbers.get(name)!] = 1;
    this.sets = new ReplicaSets(this.placement, self, this.standing);
    this.isReplica = this.slotsOf(self);
    this.keeps = this.keptBy(self);
    this.refresh();
    if (before !== undefined) this.keepVersions(before);
  }

  /** Without this, every leader would compare all its rows again in every phase of a ring change. */
  private keepVersions(before: Topology): void {
    for (const [index, sample] of this.samples.entries())
      if (isUnchangedShard(sample, this, before))
        this.unconcerned[index] = this.membershipVersion - before.versionOf(sample.slot);
  }

  /** The ring's epoch, which requests between nodes carry. */
  get epoch(): number {
    return this.ring.epoch;
  }

  /**
   * Whether a request's epoch is two or more behind. Such requests are refused, because their quorums may not
   * overlap with the current ones.
   */
  isPast(epoch: number): boolean {
    return epoch + 1 < this.ring.epoch;
  }

  /**
   * Whether the ring change is in its last phase (`clearing`), and this node will not be a member afterwards.
   */
  get isLeaving(): boolean {
    const { phase, current } = this.ring;
    return phase === 'clearing' && !current.some(({ name }) => name === this.members[this.self].name);
  }

  /** Returns the number of the named member, or undefined if the name is unknown. */
  numberOf(name: string): number | undefined {
    return this.numbers.get(name);
  }

  shardOf(slot: number): number {
    return slot & -this.shardWidth;
  }

  /**
   * Whether the cluster has shards and several members. Writes that need at least a majority then go
   * through their shard's register as steps: requests that can be resent and are still applied only
   * once (`rpc/steps.ts`). This holds even with one replica, for the clients of a joining node.
   */
  get hasSteps(): boolean {
    return this.shards > 0 && !this.alone;
  }

  /** Whether the cluster is sharded, and keeps the promises of `RingState.serialWrites`. */
  get hasSerialWrites(): boolean {
    return this.ring.serialWrites === true && !this.unsharded && !this.alone;
  }

  /** One slot for each preference list. A check of all slots' replicas need only look at these. */
  get samples(): readonly PreferenceListSlotGroup[] {
    return this.placement.samples;
  }

  /** Returns the slot's replicas, in order of preference. */
  replicas(slot: number): Uint16Array {
    return this.listOf(slot).replicas;
  }

  /** Returns the number of the slot's replicas. */
  sizeOf(slot: number): number {
    return this.listOf(slot).replicas.length;
  }

  majorityOf(slot: number): number {
    return this.listOf(slot).majority;
  }

  /** Returns how many of the slot's replicas a request at this level must reach. */
  needed(slot: number, level: ConsistencyLevel, byDefault: ConsistencyLevel): number {
    const list = this.listOf(slot);
    const [a, b] = list.sides;
    if (a === b && list.held[0] === list.replicas.length) return replicasNeeded(level, a, byDefault);
    return jointQuorumSize(list, replicasNeeded(level, a, byDefault), replicasNeeded(level, b, byDefault));
  }

  /**
   * Returns how many replicas are certain to overlap with any quorum of `needed` replicas, in this or a
   * neighbouring ring epoch.
   */
  meeting(slot: number, needed: number): number {
    return overlappingQuorumSize(this.listOf(slot), needed);
  }

  /** Returns an array by slot, with 1 where the member is a replica. */
  slotsOf(member: number): Uint8Array {
    return replicaSlotFlagsOf(this.placement, member);
  }

  /**
   * Returns an array by slot, with 1 where the member is a replica before, during or after the current ring
   * change.
   */
  keptBy(member: number): Uint8Array {
    const { current, other } = this;
    if (other === null) return this.slotsOf(member);
    const [now, then] = [replicaSlotFlagsOf(current, member), replicaSlotFlagsOf(other, member)];
    return this.slotsWhere((slot) => now[slot] === 1 || then[slot] === 1);
  }

  /** The slots come in ranges of this many, whose replicas are the same on each side of a ring change. */
  get rangeWidth(): number {
    return Math.min(this.current.width, this.other?.width ?? SLOTS);
  }

  /** Returns an array by slot, with 1 where a test of the replicas holds. It is run once for each range. */
  slotsWhere(test: (slot: number) => boolean): Uint8Array {
    const slots = new Uint8Array(SLOTS);
    const width = this.rangeWidth;
    for (let slot = 0; slot < SLOTS; slot += width) if (test(slot)) fillSlotRange(slots, slot, width, 1);
    return slots;
  }

  /**
   * Whether this node is or is becoming a replica of the slot. Rows of other slots must be passed on to a
   * replica.
   */
  ownsRows(slot: number): boolean {
    return this.isReplica[slot] === 1 || (this.keeps[slot] === 1 && this.ring.phase !== 'clearing');
  }

  /**
   * Returns an array by slot, with 1 where the current ring change will make the member a new replica. From
   * `clearing` on, all are 0.
   */
  gainedBy(member: number): Uint8Array {
    if (this.other === null || this.ring.phase === 'clearing') return new Uint8Array(SLOTS);
    return this.onlyOnOther(this.other, member);
  }

  /**
   * Returns an array by slot, with 1 where the member must drop its data in `clearing`. It was a replica
   * before the change, or was to become one before a rollback.
   */
  lostBy(member: number): Uint8Array {
    if (this.other === null || this.ring.phase !== 'clearing') return new Uint8Array(SLOTS);
    return this.onlyOnOther(this.other, member);
  }

  private onlyOnOther(other: SlotPlacement, member: number): Uint8Array {
    const [now, then] = [replicaSlotFlagsOf(this.current, member), replicaSlotFlagsOf(other, member)];
    return this.slotsWhere((slot) => now[slot] === 0 && then[slot] === 1);
  }

  /**
   * Returns the slot's replicas among the ring's `current` members. During a ring change these are the old
   * replicas, which have all its data, until `clearing` begins.
   */
  sources(slot: number): Uint16Array {
    return this.current.lists[this.current.listOf[slot]].replicas;
  }

  /** Returns the slot's replicas. While the slot moves, returns only the new ones. */
  targets(slot: number): Uint16Array {
    const side = this.other === null || this.ring.phase === 'clearing' ? this.current : this.other;
    return side.lists[side.listOf[slot]].replicas;
  }

  /**
   * Returns a live member of `sources(slot)`, or `NO_MEMBER` if all are down. Members that are filling a new
   * disk are chosen only as a last resort.
   */
  firstLiveSource(slot: number): number {
    const sources = this.sources(slot);
    const full = sources.filter((member) => this.isFull(member));
    return this.firstLiveOf(full.length > 0 ? full : sources);
  }

  /**
   * Whether this node can supply the slot's data: it is one of `sources(slot)`. If it is filling a new disk
   * or about to stop, it counts only if no other live source has the complete data.
   */
  isSource(slot: number): boolean {
    return this.sources(slot).includes(this.self) && !this.lacksOf(this.sources(slot));
  }

  /**
   * Whether this node may answer a read at level ONE from its own data. It must be a replica. If it is
   * filling a new disk or about to stop, it may answer only if no other live replica has the complete data.
   */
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

  /**
   * Returns the nodes that currently receive the slot's writes. Slots with the same nodes get the same
   * object, until a member comes or goes.
   */
  setOf(slot: number): ReplicaSet {
    return this.sets.of(slot);
  }

  /** Whether fallbacks count towards a quorum of `needed` of the slot's replicas. */
  countsFallbacks(slot: number, needed: number): boolean {
    return this.hasSloppyMajorities || needed < this.majorityOf(slot);
  }

  /** Returns the number of live nodes that count towards a quorum of `needed` of the slot's replicas. */
  reachable(slot: number, needed: number): number {
    const { reachable, fallbacks } = this.setOf(slot);
    return this.countsFallbacks(slot, needed) ? reachable : reachable - fallbacks.length;
  }

  /** Whether this node may coordinate the slot, as a replica or as a fallback. */
  holds(slot: number): boolean {
    return this.isReplica[slot] === 1 || this.setOf(slot).fallbackFor !== -1;
  }

  /** Marks a member as up or down. Nodes outside the ring always count as down. */
  setAlive(member: number, alive: boolean): void {
    if (member === this.self || this.inRing[member] !== 1 || this.alive[member] === (alive ? 1 : 0)) return;
    this.alive[member] = alive ? 1 : 0;
    this.membersChanged([member]);
  }

  private membersChanged(members: readonly number[]): void {
    this.membershipVersion++;
    if (this.shards > 1)
      for (const [index, { replicas }] of this.placement.lists.entries())
        if (!members.some((member) => replicas.includes(member))) this.unconcerned[index]++;
    this.refresh();
  }

  /** Like `membershipVersion`, but it rises only for changes that concern the slot's shard. */
  versionOf(slot: number): number {
    return this.membershipVersion - this.unconcerned[this.placement.listOf[slot]];
  }

  /**
   * Replaces the set of slow members, and returns false if nothing changed. Slow members still count in
   * quorums, so requests that need them are not refused.
   */
  setSlow(members: ReadonlySet<number>, unable: readonly number[] = []): boolean {
    if (!this.anySlow && members.size + unable.length + this.unable.length === 0) return false;
    const slow = this.slow.map((_, member) => (members.has(member) ? this.inRing[member] : 0));
    const isSame = (member: number): boolean => unable.includes(member) === this.unable.includes(member);
    const changed = [...slow.keys()].filter((one) => slow[one] !== this.slow[one] || !isSame(one));
    if (changed.length === 0) return false;
    this.unable = unable;
    this.slow.set(slow);
    this.anySlow = slow.includes(1);
    this.membersChanged(changed);
    this.slowSince = this.membershipVersion;
    return true;
  }

  /** Marks a member as a preferred coordinator, or clears the flag. Returns false if nothing changed. */
  setPreferred(member: number, isPreferred: boolean): boolean {
    if (this.inRing[member] !== 1 || this.preferred[member] === (isPreferred ? 1 : 0)) return false;
    this.preferred[member] = isPreferred ? 1 : 0;
    this.membershipVersion++;
    this.refresh();
    return true;
  }

  setLine(line: readonly number[], priorities = this.priorities): void {
    if (line.join() === this.line.join() && priorities.equals(this.priorities)) return;
    const before = this.firstLive.slice();
    [this.line, this.priorities] = [line, priorities];
    this.refresh();
    if (this.firstLive.some((member, slot) => member !== before[slot])) this.membershipVersion++;
  }

  /**
   * Returns the slot's replicas in the order in which they would coordinate it, if no member were preferred
   * or slow.
   */
  successors(slot: number): Uint16Array {
    return this.lined[this.placement.listOf[slot]];
  }

  /** Returns the coordinator that each slot would have if the member's preferred flag were `isPreferred`. */
  coordinatorsIf(member: number, isPreferred: boolean): Uint16Array {
    const preferred = this.preferred.slice();
    preferred[member] = isPreferred ? 1 : 0;
    return this.fillWithFirst(new Uint16Array(SLOTS), preferred);
  }

  /**
   * Stops coordinating before a shutdown, after the other members were told to treat this node as down. Its
   * own clients' requests then go to the coordinator that the others use. Two coordinators that each trusted
   * their own records would hide each other's writes.
   */
  retire(): void {
    this.retired = true;
    this.membershipVersion++;
    this.refresh();
  }

  /**
   * Whether this node is the slot's coordinator and is not about to stop. If so, it treats a record that it
   * has verified as the newest until `membershipVersion` changes.
   */
  coordinates(slot: number): boolean {
    return this.firstLive[slot] === this.self && !this.retired;
  }

  setFilling(member: number, filling: boolean): void {
    this.filling[member] = filling && (member === this.self || this.inRing[member] === 1) ? 1 : 0;
  }

  /** Whether any member is still filling a new disk, which is rare. */
  get anyFilling(): boolean {
    return this.filling.includes(1);
  }

  liveReplicas(slot: number): number {
    let live = 0;
    for (const member of this.replicas(slot)) live += this.alive[member];
    return live;
  }

  /**
   * Whether any replica of the slot counts as down. That replica may only be cut off, and still be serving
   * its own clients.
   */
  missesReplica(slot: number): boolean {
    return this.liveReplicas(slot) < this.sizeOf(slot);
  }

  /**
   * Returns the first live replica that is not in `except`, or `NO_MEMBER` if there is none. Preferred
   * members come first and slow ones last. Fallbacks are never chosen, because they have only some of the
   * data.
   */
  firstLiveReplica(slot: number, except: ReadonlySet<number> = NO_MEMBERS): number {
    const list = this.listOf(slot);
    const replicas = this.successors(slot);
    if (this.retired && except.size === 0 && this.isNeeded(replicas, [], list.majority)) return this.self;
    const preferred = firstPreferredReplica(this, list, this.preferred);
    if (preferred !== NO_MEMBER && !except.has(preferred)) return preferred;
    return this.firstLiveOf(except.size > 0 ? replicas.filter((replica) => !except.has(replica)) : replicas);
  }

  /**
   * Whether this node must keep coordinating although it is about to stop, because the other live replicas
   * and fallbacks are fewer than `majority`. `order` lists the possible fallbacks.
   */
  private isNeeded(replicas: Uint16Array, order: readonly number[] | Uint16Array, majority: number): boolean {
    if (!this.retired || !replicas.includes(this.self)) return false;
    const others = new Set([...replicas, ...order.filter((member) => this.standing[member] === 1)]);
    others.delete(this.self);
    return [...others].filter((member) => this.alive[member] === 1).length < majority;
  }

  /**
   * Returns the first live member of the list, or `NO_MEMBER`. Slow members are chosen only if there is no
   * other, and this node last of all if it is about to stop.
   */
  firstLiveOf(members: Uint16Array): number {
    return healthiestLiveMember(this, members);
  }

  /**
   * Whether the slot has the same replicas, in the same order and with the same majority, in this topology
   * and in `than`.
   */
  sameReplicas(slot: number, than: Topology): boolean {
    const a = this.listOf(slot);
    const b = than.listOf(slot);
    return a === b || (a.majority === b.majority && a.replicas.join() === b.replicas.join());
  }

  private listOf(slot: number): PreferenceList {
    return this.placement.lists[this.placement.listOf[slot]];
  }

  /**
   * Returns this topology's placement for these members and this number of replicas, for reuse by the next
   * topology. Returns null if it has none.
   */
  private placementOf(members: readonly Member[], replicas: number): SlotPlacement | null {
    const { ring, current, other, factors } = this;
    if (!ring.table && replicas === factors[0] && haveSamePlacement(members, ring.current)) return current;
    return !ring.otherTable && replicas === factors[1] && haveSamePlacement(members, ring.other ?? [])
      ? other
      : null;
  }

  private refresh(): void {
    this.sets.refresh(this.alive);
    const line = this.unsharded ? this.line : null;
    this.lined = this.placement.lists.map((list) => replicasInSuccessionOrder(list, line, this.priorities));
    this.fillWithFirst(this.firstLive, this.preferred);
    if (this.preferred.includes(1)) this.fillWithFirst(this.masters, new Uint8Array(this.members.length));
    else this.masters.set(this.firstLive);
  }

  private fillWithFirst(bySlot: Uint16Array, preferred: Uint8Array): Uint16Array {
    const first = this.placement.lists.map((list, index) => {
      const { order, replicas, majority } = list;
      if (this.isNeeded(replicas, order, majority)) return this.self;
      const chosen = firstPreferredReplica(this, list, preferred);
      if (chosen !== NO_MEMBER) return chosen;
      const replica = this.firstLiveOf(this.lined[index]);
      return replica !== NO_MEMBER
        ? replica
        : this.firstLiveOf(order.filter((member) => this.standing[member] === 1));
    });
    return fillSlotsByPreferenceList(bySlot, this.placement, first);
  }
}
