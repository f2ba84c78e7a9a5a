import type { NodeContext, NodePart } from '../context/index.js';
import type { PeerId } from '../rpc/index.js';
import type { GossipNodeComponent } from './gossip-part.js';
import type { FullDiskState } from './member-view.js';

/**
 * A write needs this many times its size free. It is logged as a proposal and as data rows, and both may be
 * in tables before the log is emptied. The rest allows for gossip that is a moment old.
 */
const WRITE_ROOM_TIMES = 5;
/** The reserve has room for a write of this size, which may be a delete. */
const ORDINARY_WRITE_BYTES = 4 << 20;
/** With so much free space the largest write fits, and a member does not gossip the figure. */
const AMPLE_FREE_BYTES = 3 * 2 ** 30;
/** The gossiped figure has this many steps for each doubling, so that it seldom changes. */
const FREE_BYTES_STEPS = 4;

/**
 * Knows which members have reached the reserve of their disks, and so which slots take no new data.
 *
 * A full member is *needed* if one of its slots has no majority without it. Deletes in that slot depend on
 * its reserve, so none of its slots takes new data. Any other full member costs no request: it stores writes
 * until its disk refuses them, and the other replicas go on.
 */
export class FullDisks implements NodePart {
  /** The number of slots that take no new data. */
  refusedSlots = 0;
  /** True while writes must wait, because a needed member frees space more slowly than they take it. */
  holdsWrites = false;
  /** Called when the writes that were waiting may continue. */
  onRoom: () => void = () => {};
  /** How full this node's disk is; undefined if it has room. */
  own: FullDiskState | undefined;
  /** This node's free disk space, as it is gossiped. */
  ownFreeBytes: number | undefined;
  private needed: readonly PeerId[] = [];
  /** The needed members whose room is left for deletes. */
  private spent: readonly PeerId[] = [];
  private readonly heldPieces: (() => void)[] = [];
  private isFormed = false;

  constructor(
    private readonly context: Pick<NodeContext, 'topology' | 'log'>,
    private readonly gossip: Pick<GossipNodeComponent, 'factsOf' | 'spread'>,
  ) {}

  get isOwnFull(): boolean {
    return this.own !== undefined;
  }

  /** True if this node is full, and gets no new data because deletes need its reserve. */
  get isNeeded(): boolean {
    return this.isFormed && this.needed.includes(this.context.topology().self);
  }

  setOwn(fill: FullDiskState | undefined): void {
    this.own = fill;
    if (!this.isFormed) return;
    this.count();
    this.gossip.spread();
  }

  setOwnFreeBytes(bytes: number): void {
    const step = Math.floor(FREE_BYTES_STEPS * Math.log2(bytes));
    const rounded = bytes < AMPLE_FREE_BYTES ? Math.floor(2 ** (step / FREE_BYTES_STEPS)) : undefined;
    if (rounded === this.ownFreeBytes) return;
    this.ownFreeBytes = rounded;
    if (this.isFormed) this.gossip.spread();
  }

  /** False if the slot has no majority without the members that lack room for a write of this size. */
  fits(slot: number, writeBytes: number): boolean {
    if (writeBytes <= ORDINARY_WRITE_BYTES) return true;
    const topology = this.context.topology();
    const lacksRoom = (member: PeerId): boolean =>
      (this.freeBytesOf(member) ?? Number.POSITIVE_INFINITY) < WRITE_ROOM_TIMES * writeBytes;
    const lacking = topology.replicas(slot).filter(lacksRoom).length;
    return lacking === 0 || topology.liveReplicas(slot) - lacking >= topology.majorityOf(slot);
  }

  /** Lets the next piece of a write that has begun wait until `holdsWrites` is false again. */
  holdPiece(piece: () => void): void {
    this.heldPieces.push(piece);
  }

  /** Whether commands that add data to this slot are refused. Without a slot, whether that is so for any. */
  refuses(slot?: number): boolean {
    return this.concerns(this.needed, slot);
  }

  /** Like `refuses`, but true only if the room that is left must go to deletes alone. */
  isSpent(slot?: number): boolean {
    return this.concerns(this.spent, slot);
  }

  formed(): void {
    this.isFormed = true;
    this.count();
  }

  ringChanged(): void {
    this.count();
  }

  tick(): void {
    this.count();
  }

  private concerns(members: readonly PeerId[], slot: number | undefined): boolean {
    if (members.length === 0 || slot === undefined) return members.length > 0;
    const replicas = this.context.topology().replicas(slot);
    return members.some((member) => replicas.includes(member));
  }

  private fillOf(member: PeerId): FullDiskState | undefined {
    const { self, alive } = this.context.topology();
    if (member === self) return this.own;
    return alive[member] === 1 ? this.gossip.factsOf(member)?.diskFill : undefined;
  }

  private freeBytesOf(member: PeerId): number | undefined {
    const { self, alive } = this.context.topology();
    if (member === self) return this.ownFreeBytes;
    return alive[member] === 1 ? this.gossip.factsOf(member)?.diskFreeBytes : undefined;
  }

  private count(): void {
    const topology = this.context.topology();
    const full = [topology.self, ...topology.peers].filter((member) => this.fillOf(member) !== undefined);
    if (full.length === 0 && this.needed.length === 0) return;
    const [hasRefused, hasHeld] = [this.refusedSlots > 0, this.holdsWrites];
    const needed = new Set<PeerId>();
    for (const { slot } of topology.samples) {
      const ofSlot = full.filter((member) => topology.replicas(slot).includes(member));
      if (topology.liveReplicas(slot) - ofSlot.length < topology.majorityOf(slot))
        for (const member of ofSlot) needed.add(member);
    }
    this.needed = [...needed];
    this.spent = this.needed.filter((member) => this.fillOf(member) === 'spent');
    this.holdsWrites = this.needed.some((member) => this.fillOf(member) === 'behind');
    this.refusedSlots = 0;
    for (const { slot, count } of topology.samples) if (this.refuses(slot)) this.refusedSlots += count;
    if (hasRefused !== this.refusedSlots > 0) this.report();
    if (!hasHeld || this.holdsWrites) return;
    this.onRoom();
    for (const piece of this.heldPieces.splice(0)) piece();
  }

  private report(): void {
    const { log } = this.context;
    if (this.refusedSlots === 0)
      log.info({}, 'enough disks have room again for new data; no action is needed');
    else
      log.warn(
        { slots: this.refusedSlots },
        'too few disks have room, so commands that add data are refused; reads and deletes work: delete keys, or add disk space',
      );
  }
}
